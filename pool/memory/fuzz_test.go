package memory_test

import (
	"context"
	"errors"
	"maps"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A Node gives the same answers as the simple implementation [naive], for any names, values and
// requests. Two bytes of the input encode one request: see [decodeStep].
func FuzzNode(f *testing.F) {
	const (
		acquire, extend, release, check = 0, 1, 2, 3
		otherName, otherValue, explain  = 4, 8, 16
		retain                          = 32
	)
	f.Add("a", "b", "v", "w", []byte{acquire, 5, acquire | otherName | otherValue, 5, check, 0, extend, 0x46, check, 0, release, 0, release, 0})
	f.Add("", "\x00", "\xff", "\xff\xfe", []byte{acquire, 5, acquire | otherValue | explain, 5, extend | otherValue, 5, release | otherValue, 0, check, 0})
	f.Add("{a}", "{a}b", "v", "", []byte{acquire, 5, check | otherValue, 0, release | otherName, 0})
	f.Add("n", "n", "v", "v", []byte{acquire, 2, acquire, 2, check, 0x20, check, 0x10, acquire, 0x20, acquire | explain, 7})
	f.Add("n", "m", "v", "w", []byte{acquire, 0, acquire, 1, acquire, 3, extend, 4, check, 0x30, extend, 0x70, acquire, 6, check, 0xf0})
	f.Add("n", "m", "v", "w", []byte{acquire, 3, check, 0x30, acquire, 3, extend, 3, check, 0x20, check, 0x10})
	f.Add("a name that is long", "a name that is longer", "v", "w", []byte{acquire, 5, check | otherName, 0, acquire | otherName | otherValue, 5, check | otherName, 0})
	f.Add("n", "m", "v", "w", []byte{acquire, 5, release | retain | otherValue, 6, release | retain, 4, extend, 6, release | retain, 6, check, 0x40, release, 0, check, 0x40})
	f.Add("n", "m", "v", "w", []byte{release | retain, 4, acquire, 5, release | retain, 1, acquire, 5, release | retain, 3, check, 0x30, check, 0x30, acquire, 5, release | retain, 7, check, 0x70})
	f.Add("n", "m", "v", "kept", []byte{acquire, 5, release | retain, 4, release | retain | otherValue, 4, release | otherValue, 0, check, 0})
	f.Fuzz(func(t *testing.T, a, b, v, w string, steps []byte) {
		synctest.Test(t, func(t *testing.T) {
			node := memory.New()
			var list naive
			for range min(len(steps)/2, 200) { // each step can take a year, and the fake clock ends in 2262
				req, wait := decodeStep(steps[0], steps[1], [2]string{a, b}, [2]string{v, w})
				steps = steps[2:]
				time.Sleep(wait)
				if req.RetainAs != "" {
					req.RetainUntil = time.Now().Add(req.Expiry)
				}
				got, err := node.Ask(context.Background(), req)
				want, ok := list.ask(req, time.Now())
				if got != want || (err == nil) != ok || err != nil && !errors.Is(err, pool.ErrNotSent) {
					t.Fatalf("%+v: got %+v, %v, want %+v, %v", req, got, err, want, ok)
				}
				if keys := node.Keys(); !maps.Equal(keys, list.held(time.Now())) {
					t.Fatalf("after %+v: the keys are %q, want %q", req, keys, list.held(time.Now()))
				}
			}
		})
	})
}

// decodeStep decodes two bytes. It returns a request, and how long to wait before sending it.
func decodeStep(kind, times byte, names, values [2]string) (protocol.Request, time.Duration) {
	expiries := []time.Duration{-1, time.Millisecond - 1, time.Millisecond, 1999 * time.Microsecond, time.Second, time.Hour, 30 * 365 * 24 * time.Hour, math.MaxInt64}
	waits := []time.Duration{0, 1, time.Millisecond - 1, time.Millisecond, 500 * time.Millisecond, time.Second, time.Hour, 365 * 24 * time.Hour}
	req := protocol.Request{
		Op:      protocol.Acquire + protocol.Op(kind&3),
		Name:    names[kind>>2&1],
		Value:   values[kind>>3&1],
		Explain: kind>>4&1 == 1,
		Expiry:  expiries[times&7],
	}
	if kind>>5&1 == 1 && req.Op == protocol.Release {
		req.RetainAs = "kept"
	}
	return req, waits[times>>4&7]
}

// naive is a simple node. It keeps a list of all keys that were ever set, in the order in which
// they were set. It stores a released key as expired.
type naive []record

type record struct {
	name, value string
	ends        time.Time
}

func (n *naive) ask(req protocol.Request, now time.Time) (protocol.Answer, bool) {
	if req.Value == "" || req.Value == req.RetainAs || req.Expiry < time.Millisecond && (req.Op == protocol.Acquire || req.Op == protocol.Extend) {
		return protocol.Answer{}, false
	}
	k := n.find(req.Name, now)
	ends := now.Add(req.Expiry / time.Millisecond * time.Millisecond)
	switch {
	case k == nil && req.Op == protocol.Acquire:
		*n = append(*n, record{req.Name, req.Value, ends})
		return protocol.Answer{State: protocol.Yes}, true
	case k == nil:
		return protocol.Answer{State: protocol.Absent}, true
	}
	a := protocol.Answer{State: protocol.Other}
	if req.RetainAs != "" && req.Expiry >= time.Millisecond {
		if k.value == req.Value {
			left := min(req.Expiry, math.MaxInt64-time.Millisecond) + time.Millisecond - 1
			k.value, k.ends = req.RetainAs, now.Add(left/time.Millisecond*time.Millisecond)
		}
		if k.value == req.RetainAs {
			a = protocol.Answer{State: protocol.Yes, Retained: true}
		}
		return a, true
	}
	if k.value == req.Value && req.Op != protocol.Acquire {
		a.State = protocol.Yes
	}
	if req.Op == protocol.Check || req.Op == protocol.Acquire && req.Explain {
		a.TTL = k.ends.Sub(now) / time.Millisecond * time.Millisecond
	}
	if req.Op == protocol.Acquire && req.Explain {
		a.Owner = k.value
		a.TTL = max(a.TTL, time.Millisecond) // 0 would mean unknown
	}
	switch {
	case a.State == protocol.Yes && req.Op == protocol.Extend:
		k.ends = ends
	case a.State == protocol.Yes && req.Op == protocol.Release:
		k.ends = now
	}
	return a, true
}

func (n naive) find(name string, now time.Time) *record {
	for i := range n {
		if k := &n[i]; k.name == name && k.ends.After(now) {
			return k
		}
	}
	return nil
}

func (n naive) held(now time.Time) map[string]string {
	held := make(map[string]string)
	for _, k := range n {
		if k.ends.After(now) {
			held[k.name] = k.value
		}
	}
	return held
}
