package main

import "testing"

// As in flock(1), a number is always decimal.
func TestIntegerForms(t *testing.T) {
	const rejected = 0
	for text, want := range map[string]int{
		"255": 255, "010": 10, "09": 9, "+7": 7,
		"256": rejected, "-1": rejected, "0x10": rejected, "0o17": rejected, "1_0": rejected,
	} {
		var got int
		if err := (&integer{&got, 0, 255}).Set(text); got != want || (err != nil) != (want == rejected) {
			t.Errorf("%s: got %d, %v, want %d", text, got, err, want)
		}
	}
}
