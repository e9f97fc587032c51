package sim

import "testing"

// The guard must be watched with the context values of the caller, even if the client's only call is a failed takeover.
func TestFailedTakeoverKeepsContextValues(t *testing.T) {
	drop, err := parseParts("1-5,7-18,20-24,26-28,30-37,39-46")
	if err != nil {
		t.Fatal(err)
	}
	if _, violation := firstViolation(t, generate(10975145723876).without(drop)); violation != "" {
		t.Error(violation)
	}
}
