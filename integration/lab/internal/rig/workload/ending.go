package workload

import "time"

// An ending contains the facts about the end of a hold. They mean the same for every library.
type ending struct {
	worked   time.Duration // when the work ended
	valid    time.Duration // when the validity of the lock ended, or would have ended without the release
	returned time.Duration // when the release returned
	revoked  bool          // the library cancelled the work because the lock was lost
	gone     bool          // the servers answered that no quorum had the key; false until the release returns
}

// lost reports whether the work may have run without its lock. After the validity, a missing key shows only that the
// release was late, so that call has merely failed.
func (e ending) lost() bool {
	return e.worked >= e.valid || e.revoked || e.gone && e.returned < e.valid
}
