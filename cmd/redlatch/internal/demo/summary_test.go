package demo

import (
	"strings"
	"testing"
	"time"
)

func replicaWith(waits ...time.Duration) replicaState { return replicaState{waits: waits} }

func TestSummary(t *testing.T) {
	lost := replicaWith(5 * ms)
	lost.lastWait, lost.lost = 900*ms, 1
	tests := []struct {
		name string
		summary
		want, verdict string
	}{{
		name: "no overlaps",
		summary: summary{duration: 5 * time.Second, replicas: []replicaState{
			replicaWith(30*ms, 10*ms, 20*ms), replicaWith(100 * ms), {},
		}},
		want: `
           turns  share  median wait  longest wait
replica 1      3    75%       0.020s        0.030s  ██████████
replica 2      1    25%       0.100s        0.100s  ███▍
replica 3      0     0%            -             -
total          4   100%       0.030s        0.100s

overlaps: 0   4 turns in 5s, no two replicas held the lock at the same time
`,
	}, {
		name:    "overlaps and a lost lock",
		summary: summary{duration: time.Second, overlaps: 2, replicas: []replicaState{replicaWith(10 * ms), lost}},
		want: `
           turns  share  median wait  longest wait
replica 1      1    50%       0.010s        0.010s  ██████████
replica 2      1    50%       0.005s        0.900s  ██████████
total          2   100%       0.010s        0.900s

overlaps: 2   2 turns in 1s, two replicas held the lock at the same time; 1 lock expired during a turn
`,
		verdict: "two replicas held the lock at the same time, 2 times",
	}, {
		name:    "a replica that failed",
		summary: summary{replicas: []replicaState{replicaWith(10 * ms), {failure: "exit status 3"}}},
		verdict: "replica 2: exit status 3",
	}, {
		name:    "no turns",
		summary: summary{replicas: []replicaState{{}, {lockError: "no route"}}},
		want: `
           turns  share  median wait  longest wait
replica 1      0      -            -             -
replica 2      0      -            -             -
total          0      -            -             -

overlaps: 0   0 turns in 0s, no two replicas held the lock at the same time
`,
		verdict: "no replica acquired the lock: replica 2: no route",
	}}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var b strings.Builder
			test.print(&b, false)
			if got := "\n" + b.String(); test.want != "" && got != test.want {
				t.Errorf("got\n%s\nwant\n%s", got, test.want)
			}
			got := ""
			if err := test.summary.err(false); err != nil {
				got = err.Error()
			}
			if got != test.verdict {
				t.Errorf("got verdict %q, want %q", got, test.verdict)
			}
		})
	}
}

func TestInterruptBeforeFirstTurn(t *testing.T) {
	if err := (summary{replicas: []replicaState{{}}}).err(true); err != nil {
		t.Errorf("got %v, want nil", err)
	}
}
