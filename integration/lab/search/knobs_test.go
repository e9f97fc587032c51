package search

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// A knob is one choice of a scenario.
type knob struct {
	name   string
	chance float64 // that a seed chooses another value than the plainest
	values string  // separated by spaces; the first one is the plainest
	words  string  // describes a choice; {} stands for the value
	field  field
}

// onRequest is the chance of a knob that uses no random number, so that the seeds keep their scenarios. A seed can have
// such a knob as a companion.
const onRequest = -1

// A setup contains the values of all knobs.
type setup struct {
	servers, poolSize           int
	dialTrips, warm             int
	roundTrip, far, busy, stall time.Duration
	outage, lasts, death        time.Duration
	down, restart, drop, client string
	stallsOne, noChannels       bool
	mixed, contextTimeouts      bool
	traced                      bool

	expiry, delay            time.Duration
	tries                    int
	driftFactor, timeout     float64
	values                   string
	backoff, setNX, failFast bool
	shuffle                  bool

	processes, workers, requests         int
	names, context, keepAlive, unlock    string
	patience, pause, hold                time.Duration
	api                                  string
	holders, batch, burst, flood         int
	shards                               int
	spread, gets, closes                 bool
	every, load, cancels                 float64
	tryLock, stops, valid, reusesMutexes bool
}

// knobs returns all knobs, with the fields of s that they set. A duration with the suffix x is a multiple of the expiry.
// If an option has the value 0, the program does not pass that option.
func (s *setup) knobs() []knob {
	return []knob{
		{"api", .3, "drop-in Do", "requests call {} (or Hold, if the context limits only the wait); redsync has a keep-alive loop", word(&s.api)},

		{"expiry", .6, "8s 1s 2s 30s", "WithExpiry({})", s.duration(&s.expiry)},
		{"tries", .4, "0 1 3 100", "WithTries({})", count(&s.tries, 0)},
		{"delay", .4, "0s 10ms 100ms 500ms 2s", "WithRetryDelay({})", s.duration(&s.delay)},
		{"backoff", .1, "no yes", "WithRetryDelayFunc doubles the delay from 20 to 640 ms", yes(&s.backoff)},
		{"drift", .1, "0 0.001 0.1 0.3", "WithDriftFactor({})", factor(&s.driftFactor)},
		{"timeout", .15, "0 0.05 0.1 0.5", "WithTimeoutFactor({})", factor(&s.timeout)},
		{"values", .25, "random request worker", "WithGenValueFunc returns the name of the {}", word(&s.values)},
		{"setnx", .25, "no yes", "WithSetNXOnExtend()", yes(&s.setNX)},
		{"failfast", .15, "no yes", "WithFailFast(true)", yes(&s.failFast)},
		{"shuffle", .1, "no yes", "WithShufflePools(true)", yes(&s.shuffle)},

		{"rtt", .5, "200us 2ms 20ms 80ms", "a round trip takes {}", s.duration(&s.roundTrip)},
		{"busy", .2, "0s 20ms 200ms 400ms", "slow commands of {} block the servers 80 % of the time", s.duration(&s.busy)},
		{"stall", .25, "0s 500ms 2s 3.5s 12s", "there is one stall of {}", s.duration(&s.stall)},
		{"stallone", .4, "no yes", "only the first server stalls", yes(&s.stallsOne)},
		{"far", .15, "0s 80ms", "the second server is {} further away", s.duration(&s.far)},
		{"down", .25, "no dies hangs", "the third server {} early in the run", word(&s.down)},
		{"restart", .15, "no with-data empty failover", "the first server is replaced behind its address ({})", word(&s.restart)},
		{"death", onRequest, "0s", "the last server dies {} after the batch has begun", s.duration(&s.death)},
		{"outage", .6, "1s 100ms 5s", "the replacement takes {}", s.duration(&s.outage)},
		{"nochannels", .2, "no yes", "the Redis user may not use channels", yes(&s.noChannels)},
		{"mixed", .2, "no yes", "every second process still uses redsync", yes(&s.mixed)},
		{"client", .2, "go-redis go-redis-8 redigo rueidis", "the client library is {}", word(&s.client)},
		{"ctxtimeouts", .2, "no yes", "go-redis has ContextTimeoutEnabled", yes(&s.contextTimeouts)},
		{"traced", onRequest, "no yes", "a hook of go-redis prints each command", yes(&s.traced)},
		{"pool", .1, "20 4", "a client has up to {} connections", count(&s.poolSize, 1)},
		{"dialtrips", onRequest, "1", "a dial takes {} round trips, as with TLS", count(&s.dialTrips, 1)},
		{"servers", .4, "1 3", "{} servers", count(&s.servers, 1)},

		{"gets", .05, "no yes", "the first process also sends GETs", yes(&s.gets)},
		{"holders", .05, "0 10", "{} jobs of the first process keep their locks beyond the expiry", count(&s.holders, 0)},
		{"spread", onRequest, "no yes", "those jobs begin one after another, so that their renewals are evenly spread", yes(&s.spread)},
		{"burst", .06, "0 120", "the first process locks {} different names at once", count(&s.burst, 0)},
		{"batch", onRequest, "0", "the first process acquires {} locks in quick succession, and keeps them beyond the expiry", count(&s.batch, 0)},
		{"shards", onRequest, "0", "the last process tries {} locks of the first one, after the first server has lost its keys", count(&s.shards, 0)},
		{"warm", onRequest, "0", "the first process begins with {} concurrent GETs, which leave idle connections", count(&s.warm, 0)},
		{"flood", onRequest, "0", "{} goroutines of the first process send GETs without a pause", count(&s.flood, 0)},

		{"trylock", .2, "no yes", "requests call TryLock", yes(&s.tryLock)},
		{"ctx", .5, "background deadline cancellation", "a {} ends the context of a request, by default after 1s", word(&s.context)},
		{"patience", .5, "1s 100ms 5s", "callers leave after {}", s.duration(&s.patience)},
		{"stops", .4, "no yes", "the work stops when its caller leaves", yes(&s.stops)},
		{"cancels", .1, "0 0.5 0.75", "{} of the callers cancel their context after acquiring", factor(&s.cancels)},
		{"close", .2, "no yes", "at the end, processes call Close and exit", yes(&s.closes)},
		{"unlock", .3, "Unlock UnlockContext WithValue expiry", "a lock ends by {}", word(&s.unlock)},
		{"valid", .15, "no yes", "holders call Valid after the work", yes(&s.valid)},
		{"reuse", .2, "no yes", "workers reuse their mutexes", yes(&s.reusesMutexes)},
		{"keepalive", .5, "no inline joined unjoined", "holders call Extend in a loop ({})", word(&s.keepAlive)},
		{"every", .4, "0.33 0.5 0.8", "that loop pauses for {} of the expiry", factor(&s.every)},
		{"load", .3, "0 0.5 2", "requests arrive independently, at {} times the capacity of one lock", factor(&s.load)},
		{"pause", .5, "100ms 5ms 1s", "workers pause for about {} between requests", s.duration(&s.pause)},
		{"hold", .8, "5ms 50ms 300ms 0.6x 2.5x 1h", "the work takes about {}", s.duration(&s.hold)},
		{"names", .8, "unique per-worker one four mostly-unique", "lock names: {}", word(&s.names)},
		{"workers", .7, "1 3 8", "{} workers in each process", count(&s.workers, 1)},
		{"processes", .7, "1 2 4", "{} processes", count(&s.processes, 1)},
		{"drop", .15, "no connections leader", "the network silently drops the {}", word(&s.drop)},
		{"requests", onRequest, "120", "about {} requests", count(&s.requests, 1)},
		{"lasts", onRequest, "0s", "the run lasts {}", s.duration(&s.lasts)},
	}
}

// A field stores the value of a knob in a setup.
type field struct {
	set        func(value string) error
	listedOnly bool // only the values of the knob are valid
}

func word(p *string) field {
	return field{listedOnly: true, set: func(value string) error {
		*p = value
		return nil
	}}
}

func yes(p *bool) field {
	return field{listedOnly: true, set: func(value string) error {
		*p = value == "yes"
		return nil
	}}
}

func count(p *int, least int) field { return number(p, least, strconv.Atoi) }

func factor(p *float64) field {
	return number(p, 0, func(value string) (float64, error) { return strconv.ParseFloat(value, 64) })
}

func (s *setup) duration(p *time.Duration) field {
	return number(p, 0, func(value string) (time.Duration, error) {
		multiple, relative := strings.CutSuffix(value, "x")
		if !relative {
			return time.ParseDuration(value)
		}
		f, err := strconv.ParseFloat(multiple, 64)
		return scale(s.expiry, f), err
	})
}

func number[T int | float64 | time.Duration](p *T, least T, parse func(string) (T, error)) field {
	return field{set: func(value string) (err error) {
		*p, err = parse(value)
		if err == nil && *p < least {
			return errors.New("the value is too small")
		}
		return err
	}}
}

func scale(d time.Duration, f float64) time.Duration { return time.Duration(float64(d) * f) }
