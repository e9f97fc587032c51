package checkup_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/checkup"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

func TestAdviceForReplicas(t *testing.T) {
	const s = time.Second
	const lower = "or WithRestartGuard(13s) or longer after you set min-replicas-max-lag to 3"
	needs := func(replicas int, lag time.Duration) *check.MinReplicas {
		return &check.MinReplicas{ToWrite: replicas, MaxLag: lag}
	}
	for _, test := range []struct {
		name           string
		replicas       int
		settings       *check.MinReplicas
		guard, minHold time.Duration // the expiry is 8s
		want           []string      // a part of each warning
	}{
		{"no replicas", 0, nil, 8 * s, 0, nil},
		{"long enough", 2, needs(1, 3*s), 13 * s, 0, nil},
		{"the default lag", 2, needs(1, 10*s), 20 * s, 0, []string{lower}},
		{"a second too much lag", 2, needs(1, 4*s), 60 * s, 0, []string{lower}},
		{"a second too short", 2, needs(1, 3*s), 12 * s, 0, []string{"to expire: use WithRestartGuard(13s)"}},
		{"as long as the expiry", 2, needs(1, 3*s), 8 * s, 0, []string{"min-replicas-max-lag) and its locks to expire: use WithRestartGuard(13s)"}},
		{"a retained lock", 2, needs(1, 3*s), 34 * s, 30 * s, []string{"use WithRestartGuard(35s)"}},
		{"a retained lock allows no more lag", 2, needs(1, 10*s), 42 * s, 30 * s, []string{"WithRestartGuard(35s) or longer after you set min-replicas-max-lag to 3"}},
		{"no guard", 2, needs(1, 3*s), 0, 0, []string{"use WithRestartGuard(13s)"}},
		{"no guard, the default lag", 2, needs(1, 10*s), 0, 0, []string{lower}},
		{"no limit", 2, needs(0, 3*s), 60 * s, 0, []string{"prevent: set min-replicas-to-write 1 "}},
		{"a lag of 0 turns the limit off", 2, needs(2, 0), 60 * s, 0, []string{lower, "min-replicas-max-lag above 0"}},
		{"one replica, no limit", 1, needs(0, 3*s), 60 * s, 0, []string{"add a second replica"}},
		{"one replica, which is required", 1, needs(1, 3*s), 60 * s, 0, []string{"all locking stops"}},
		{"a replica on each side of a split", 3, needs(1, 3*s), 60 * s, 0, []string{"two masters that grant locks: set min-replicas-to-write 2"}},
		{"two of four", 4, needs(2, 3*s), 60 * s, 0, nil},
		{"unknown settings", 2, nil, 60 * s, 0, []string{lower, "cannot read min-replicas-to-write"}},
		{"unknown settings, no guard", 2, nil, 0, 0, []string{"WithStartDelay(20s) or longer if an old master stops within 12s", "cannot read"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				master := goodServer("a")
				master.facts.Replicas, master.facts.MinReplicas = test.replicas, test.settings
				r := checkup.Run(t.Context(), checkup.Setup{
					Pools: []pool.Pool{master}, Rule: quorum.Majority(1), Names: make([][]string, 1),
					Expiry: 8 * s, MinHold: test.minHold, Guard: test.guard, NodeTimeout: s, Go: func(task func()) { go task() },
				})
				warnings := slices.DeleteFunc(findings(r), func(f string) bool { return !strings.HasPrefix(f, "warning") })
				if !slices.EqualFunc(warnings, test.want, strings.Contains) || r.Err() != nil {
					t.Errorf("got\n%v\nwant the warnings %q and no error", r, test.want)
				}
			})
		})
	}
}
