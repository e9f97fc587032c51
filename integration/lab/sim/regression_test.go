package sim

import "testing"

// checkSeed plays the whole scenario of a seed, and the smaller one without the parts in drop. Neither may break a rule.
func checkSeed(t *testing.T, seed uint64, drop string) {
	t.Helper()
	for _, parts := range []string{"", drop} {
		if _, violation := firstViolation(t, generateWithout(t, seed, parts)); violation != "" {
			t.Errorf("make sim SIM_SEED=%d SIM_DROP=%s: %s", seed, parts, violation)
		}
	}
}

func generateWithout(t *testing.T, seed uint64, drop string) *scenario {
	t.Helper()
	parts, err := parseParts(drop)
	if err != nil {
		t.Fatal(err)
	}
	return generate(seed).without(parts)
}

// The waits for an acquire and for its release must together keep their limit, even if the latency rises between them.
func TestTwoWaitsForTheCleanup(t *testing.T) { checkSeed(t, 94195706693, "3-9,15-18,21,24-30,32") }

// A node that has recovered must not be skipped because its latest answer was late.
func TestRecoveredNodeIsAsked(t *testing.T) {
	checkSeed(t, 83000001845, "0-13,17-18,22,24,26-29")
	checkSeed(t, 71000014686, "3-19,22-24,28")
	checkSeed(t, 10677033724820, "0-2,7-8,11,13,17-18,20-27")
	checkSeed(t, 20447950589825, "1-3,6,10-12,14-15,17-21,23-24,26-30,32-38,40-44,46,48-51,53-75")
}

// After a split vote, the drop-in must not keep its keys while it sleeps through a gap.
func TestSplitVoteInAGap(t *testing.T) {
	checkSeed(t, 555000007642, "2-3,6-25")
	checkSeed(t, 1071475795395, "2,5-46")
}

// An overtaken acquire must not be sent again when its connection is closed after the release.
func TestReleasedLockStaysReleased(t *testing.T) { checkSeed(t, 5000000000793, "") }

// The only release of a recurring value must follow a NOSCRIPT, even if the context has ended by then.
func TestLastReleaseLoadsItsScript(t *testing.T) { checkSeed(t, 76826, "2-7") }

// An extension must not follow the restart guard's acquire if the lock has ended meanwhile.
func TestNoExtensionAfterTheRelease(t *testing.T) {
	checkSeed(t, 76362, "")
	checkSeed(t, 235360282133, "")
}

// A release must report a lost key, even if another goroutine acquires the same Mutex meanwhile.
func TestLossIsReportedBesideTheNextLock(t *testing.T) {
	checkSeed(t, 5116096385837, "1-35,37,40-77,79-198")
}

// A takeover that races with the release of its lock must not leave a key.
func TestFailedTakeoverLeavesNoKey(t *testing.T) { checkSeed(t, 10475377470888, "") }

// The cleanup after WithSetNXOnExtend is no repeated release, even if the lock was lost before its release began.
func TestRestoreRacesWithALoss(t *testing.T) { checkSeed(t, 5475377401427, "0-14,17-27,29-32,34-35") }

// Dead connections must not appear from nowhere while a client probes.
func TestConnectionsDieDuringAHang(t *testing.T) { checkSeed(t, 881000003381, "") }

// No answer is expected while awaited requests occupy all connections.
func TestAwaitedRequestsFillThePool(t *testing.T) {
	checkSeed(t, 278090947055, "0-40,42-43,45")
	checkSeed(t, 5951629543683, "0-12,14-29,32-55,57,59-61,63,65-92")
	checkSeed(t, 951629717090, "0-21,24-30,33,35-42")
}

// One try of a waiting call may skip a node whose recovery the client is about to notice.
func TestTryBeforeTheProbeReturns(t *testing.T) { checkSeed(t, 951629545727, "5-7,10,13-19,21") }

// A release counts as sent twice even if the client is paused before its second copy leaves.
func TestPauseBeforeTheCopyOfARelease(t *testing.T) {
	checkSeed(t, 951629570717, "")
	checkSeed(t, 951629715334, "")
}

// The releases of a cancelled call begin early, so they also end before two node timeouts have passed.
func TestAcquireArrivesAfterTheLastRelease(t *testing.T) {
	checkSeed(t, 5951629606435, "0-25,27-72,84-108,110-111")
}

// If most requests are lost, those between the tries of a waiting call take time too.
func TestRequestsBetweenTries(t *testing.T) { checkSeed(t, 951629604807, "2,7-10,12-14,16-24,26-32") }

// The client releases the key of one late copy, but never learns of the key that an even later copy sets.
func TestTwoLateCopies(t *testing.T) { checkSeed(t, 5951629635779, "0-9,11-14,16,18,20,22,34-54") }

// Awaited requests add up if a node loses most of them, but still answers some.
func TestLostAwaitedRequests(t *testing.T) { checkSeed(t, 10951629672532, "0-48,52-63,65-66,68-72") }

// A round of a call with one value asks a skipped node later. That is no further round, even after a pause.
func TestSkippedNodeBelongsToItsRound(t *testing.T) {
	checkSeed(t, 29712, "0-5,9-21,24,26-60,63,65-66")
}

// A try whose look a proxy had rejected was sent again although its context had ended, and the call waited for that answer too.
func TestNoSecondSendingAfterTheContext(t *testing.T) { checkSeed(t, 37096, "") }

// The new master sets the key of a call with one value, and the old master answers the release.
func TestOwnKeyBesideAnOldMaster(t *testing.T) { checkSeed(t, 10000000009576, "") }

// The top-up of a retained key counts by the client's clock, whose error keeps growing beyond one expiry.
func TestSlowClockInALongRetention(t *testing.T) {
	checkSeed(t, 61422, "")
	checkSeed(t, 90413, "")
	checkSeed(t, 97231, "")
}

// A try that repeats its acquire during a split vote stays in its round, so the earlier votes still count.
func TestRepeatedAcquireKeepsItsRound(t *testing.T) { checkSeed(t, 5004, "") }

// The only node grants a guarded lock after the call's deadline, so the Locker need not watch the restart guard.
func TestGuardedReplyAfterTheDeadline(t *testing.T) { checkSeed(t, 1096282300854, "") }
