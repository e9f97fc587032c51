package protocol

import (
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/proof/texts"
)

// slotOf returns the slot of a key in a Redis Cluster. The slot is the CRC16 of the text in the
// first braces. If the braces are missing or empty, the slot is the CRC16 of the whole key.
func slotOf(key string) uint16 {
	if _, after, ok := strings.Cut(key, "{"); ok {
		if tag, _, ok := strings.Cut(after, "}"); ok && tag != "" {
			key = tag
		}
	}
	var crc uint16
	for _, b := range []byte(key) {
		crc ^= uint16(b) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
	}
	return crc % 16384
}

func TestSlotOf(t *testing.T) {
	// These values come from the specification of Redis Cluster and from a running server.
	for key, want := range map[string]uint16{"123456789": 0x31c3, "foo": 12182, "{foo}bar": 12182, "": 0} {
		if got := slotOf(key); got != want {
			t.Errorf("%q: got %d, want %d", key, got, want)
		}
	}
}

// A helper key begins with the name of the lock and is in the same hash slot.
func TestHelperKey(t *testing.T) {
	long := strings.Repeat("n", maxNameWithHelpers)
	for name, want := range map[string]string{
		"orders":       "orders:redlatch:{orders}:queue",
		"a b\r\n":      "a b\r\n:redlatch:{a b\r\n}:queue",
		"\xff\x00":     "\xff\x00:redlatch:{\xff\x00}:queue",
		"{tag}rest":    "{tag}rest:redlatch:queue",
		"a{tag}{b}":    "a{tag}{b}:redlatch:queue",
		"{{tag}}":      "{{tag}}:redlatch:queue",
		"}{tag}":       "}{tag}:redlatch:queue",
		long:           long + ":redlatch:{" + long + "}:queue",
		"":             "",
		long + "n":     "",
		"{tag}" + long: "",
		"a{b":          "",
		"{":            "",
		"}":            "",
		"a}b":          "",
		"{}":           "",
		"{}rest":       "",
		"{}{tag}":      "", // only the first braces count, and they are empty
		"a}b{c":        "",
		"a{}b{tag}c":   "",
	} {
		got := helperKey(name, queueKind)
		if got != want {
			t.Errorf("%.50q: got %.50q, want %.50q", name, got, want)
		}
		if got != "" && (slotOf(got) != slotOf(name) || !strings.HasPrefix(got, name)) {
			t.Errorf("%.50q and %.50q are in the slots %d and %d", name, got, slotOf(name), slotOf(got))
		}
		if got != "" && !IsHelperKey(got) {
			t.Errorf("%.50q: IsHelperKey is false", got)
		}
	}
}

func TestIsHelperKey(t *testing.T) {
	for name, want := range map[string]bool{
		guardKey: true, nodeKey: true, configurationsKey: true, "{redlatch}:": true,
		"a:redlatch:{a}:queue": true, "a:redlatch:{a}:fence": true, "{a}:redlatch:queue": true, "x{a}:redlatch:fence": true,
		"a:redlatch:{a}:queue:redlatch:queue": true, // the redsync drop-in allows this name for a lock
		"a:redlatch:{a}:booking":              true,
		"{a}:redlatch:booking":                true,
		"a:redlatch:{b}:booking":              false,
		"a:booking":                           false,
		"a:redlatch:{b}:queue":                false,
		"a:redlatch:{a}:other":                false,
		"a:redlatch:queue":                    false,
		":redlatch:{}:queue":                  false,
		":redlatch:queue":                     false,
		":queue":                              false,
		"queue":                               false,
		"redlatch":                            false,
		"{redlatch}":                          false,
		"":                                    false,
	} {
		if got := IsHelperKey(name); got != want {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}

// Two locks never share a key or a helper key, unless the name of one lock has the form of a helper
// key.
func FuzzHelperKey(f *testing.F) {
	for _, seed := range [][2]string{{"a", "{a}"}, {"a", "a:redlatch:{a}:queue"}, {"a:redlatch:{a}", "a"}, {"{a}", "a"}, {"{}", "}"}} {
		f.Add(seed[0], seed[1])
	}
	f.Add("a{b", "")
	f.Fuzz(func(t *testing.T, a, b string) {
		if key := counterKey(a); CanFence(a) && slotOf(key) != slotOf(a) {
			t.Errorf("%q and its counter %q are in different slots", a, key)
		}
		for _, kind := range []string{queueKind, fenceKind, bookingKind} {
			key := helperKey(a, kind)
			switch {
			case key == "":
			case slotOf(key) != slotOf(a):
				t.Errorf("%q and %q are in the slots %d and %d", a, key, slotOf(a), slotOf(key))
			case key == b && !IsHelperKey(b):
				t.Errorf("%q is a helper key of %q, but IsHelperKey returns false", b, a)
			case a != b && (key == helperKey(b, queueKind) || key == helperKey(b, fenceKind) || key == helperKey(b, bookingKind)):
				t.Errorf("%q and %q share the key %q", a, b, key)
			}
		}
	})
}

func TestKeyCacheHasItsOwnNames(t *testing.T) {
	var cache keyCache
	name, overwrite := texts.Reused("order-1")
	k := cache.of(name)
	overwrite()
	if k.name != "order-1" || k.lock != "order-1" {
		t.Errorf("got the keys %v, want those of order-1", k)
	}
}
