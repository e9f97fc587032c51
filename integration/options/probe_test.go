package options

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/internal/protocol"
)

// probes contains a function for each option, which looks for the effect that the option promises.
var probes = map[string]func(*scene) cell{
	"WithExpiry": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithExpiry(time.Minute), func(_ context.Context, m *redlatch.Mutex) bool {
			return time.Until(m.Until()) > 50*time.Second
		}))
	},
	"WithDriftFactor": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithDriftFactor(0.25), func(_ context.Context, m *redlatch.Mutex) bool {
			return time.Until(m.Until()) <= 6*time.Second
		}))
	},
	"WithNodeTimeout": func(s *scene) cell {
		s.link.Delay(0, 200*time.Millisecond)
		return yesIf(!s.acquires(redlatch.WithNodeTimeout(100 * time.Millisecond)))
	},
	"WithPrefix": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithPrefix("app:"), func(context.Context, *redlatch.Mutex) bool {
			return s.server.Keys()["app:"+name] != ""
		}))
	},
	"WithOwner": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithOwner("the owner"), func(context.Context, *redlatch.Mutex) bool {
			return strings.HasPrefix(s.server.Keys()[name], "the owner")
		}))
	},
	"WithHooks": func(s *scene) cell {
		var called atomic.Bool
		s.acquires(redlatch.WithHooks(func(context.Context, redlatch.Event) { called.Store(true) }))
		return yesIf(called.Load())
	},
	"WithFence": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithFence(), func(_ context.Context, m *redlatch.Mutex) bool { return m.Fence() > 0 }))
	},
	"WithCounterTTL": func(s *scene) cell {
		s.common = []redlatch.Option{redlatch.WithFence()}
		s.acquires(redlatch.WithCounterTTL(time.Hour))
		return yesIf(slices.ContainsFunc(s.link.Requests(), func(r protocol.Request) bool { return r.CounterTTL == time.Hour }))
	},
	"WithRestartGuard": func(s *scene) cell {
		s.server.Clear()
		return yesIf(!s.acquires(redlatch.WithRestartGuard(time.Hour)))
	},
	"WithNoWait": func(s *scene) cell {
		defer s.rival().Release()
		waitsByDefault := s.takes(func(private.Mutex) {}) > 0
		return yesIf(s.takes(redlatch.WithNoWait()) == 0 && waitsByDefault)
	},
	"WithPolling": func(s *scene) cell {
		defer s.rival().Release()
		waited := s.takes(redlatch.WithPolling(time.Hour)) > 0
		queued := slices.ContainsFunc(s.link.Requests(), func(r protocol.Request) bool { return r.Wait })
		return yesIf(waited && !queued && len(s.link.Requests()) < 10)
	},
	"WithMaxWait": func(s *scene) cell {
		defer s.rival().Release()
		if s.takes(redlatch.WithMaxWait(time.Second)).Round(time.Second) != time.Second {
			return ignored
		}
		took := s.takes(redlatch.WithMaxWait(30 * time.Second)).Round(time.Second)
		if took <= 32*250*time.Millisecond {
			return withinTries
		}
		return yesIf(took == 30*time.Second)
	},
	"WithMinHold": func(s *scene) cell {
		s.acquires(redlatch.WithMinHold(time.Hour))
		return yesIf(s.server.Keys()[name] != "")
	},
	"WithMaxHold": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithMaxHold(time.Second), func(ctx context.Context, m *redlatch.Mutex) bool {
			time.Sleep(5 * time.Second)
			renewed := time.Until(m.Until()) > 4*time.Second
			return s.call.dropIn == nil && !renewed || s.mustStop(ctx)
		}))
	},
	"WithGrace": func(s *scene) cell {
		return yesIf(s.holds(redlatch.WithGrace(3*time.Second), func(ctx context.Context, _ *redlatch.Mutex) bool {
			s.link.Hang()
			time.Sleep(6 * time.Second) // of an expiry of 8 s
			s.link.Resume()
			return s.mustStop(ctx)
		}))
	},
	"WithStartDelay": func(s *scene) cell {
		start := time.Now()
		return yesIf(s.holds(redlatch.WithStartDelay(10*time.Second), func(context.Context, *redlatch.Mutex) bool {
			return time.Since(start) == 10*time.Second
		}))
	},
	"WithPermits": func(s *scene) cell {
		defer s.rival().Release()
		return yesIf(s.acquires(redlatch.WithPermits(2)))
	},
	"WithShared": func(s *scene) cell {
		defer s.rival(redlatch.WithShared()).Release()
		return yesIf(s.acquires(redlatch.WithShared()))
	},
	"WithValue": func(s *scene) cell {
		value, err := s.rival(redlatch.WithExpiry(time.Hour)).Detach()
		if err != nil {
			s.Fatal(err)
		}
		switch {
		case s.acquires(redlatch.WithValue(value)):
			return yes
		case s.extend != nil && s.extend(s.Context()) == nil && s.unlock(s.Context()) == nil:
			return onlyLater
		}
		return ignored
	},
}

func yesIf(effect bool) cell {
	if effect {
		return yes
	}
	return ignored
}

// mustStop reports whether the holder learns that its turn is over. A mutex shows that only by a failed Extend.
func (s *scene) mustStop(ctx context.Context) bool {
	if s.extend != nil {
		return s.extend(ctx) != nil
	}
	return ctx.Err() != nil
}
