package heaps

import (
	"math/rand/v2"
	"slices"
	"testing"
)

type job struct {
	Place
	rank int
}

func (j *job) Before(other *job) bool { return j.rank < other.rank }

// Jobs enter, leave and change their ranks at random. Each of two heaps must agree with a plain list.
func TestHeapsAgreeWithLists(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	jobs := make([]*job, 20)
	for i := range jobs {
		jobs[i] = new(job)
	}
	var heaps [2]Heap[*job]
	var lists [2][]*job
	for step := range 5000 {
		j := jobs[random.IntN(len(jobs))]
		in := slices.IndexFunc(lists[:], func(list []*job) bool { return slices.Contains(list, j) })
		switch {
		case in < 0:
			in = random.IntN(len(heaps))
			heaps[in].Add(j)
			lists[in] = append(lists[in], j)
		case random.IntN(2) == 0:
			heaps[in].Remove(j)
			lists[in] = slices.DeleteFunc(lists[in], func(other *job) bool { return other == j })
		default:
			j.rank = random.IntN(10)
			heaps[in].Fix(j)
		}
		for i, h := range heaps {
			for _, j := range jobs {
				want := slices.Contains(lists[i], j)
				if got := h.Has(j); got != want {
					t.Fatalf("step %d: Has is %v, want %v", step, got, want)
				}
				if want && j.Before(h[0]) {
					t.Fatalf("step %d: the first job has the rank %d, want at most %d", step, h[0].rank, j.rank)
				}
			}
		}
	}
}

func TestRemoveKeepsNoReference(t *testing.T) {
	var h Heap[*job]
	h.Add(new(job))
	h.Remove(h[0])
	if got := h[:1][0]; got != nil {
		t.Errorf("got %v in the unused slot, want nil", got)
	}
}
