package ledger

import (
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

var (
	unconfirmed = &Receipt{Err: pool.ErrNoAnswer}
	deleted     = &Receipt{Answer: protocol.Answer{State: protocol.Yes}}
	notFound    = &Receipt{Answer: protocol.Answer{State: protocol.Absent}}
	stillQueued = &Receipt{Answer: protocol.Answer{State: protocol.Absent, Queued: true}}
)

func TestDebtAfterRepeatedRelease(t *testing.T) {
	const timeout = 400 * time.Millisecond
	q := &request.Spec{Limits: request.HardLimit(timeout)}
	other := &Receipt{Answer: protocol.Answer{State: protocol.Other}}
	early := &Receipt{Answer: notFound.Answer, Early: true}
	for name, test := range map[string]struct {
		debt    Debt
		receipt *Receipt
		want    Debt
	}{
		"acquire was answered":     {Debt{times: once}, notFound, Debt{}},
		"key found":                {Debt{times: thrice}, deleted, Debt{}},
		"key of one acquire found": {Debt{times: thrice, several: true}, deleted, Debt{reordered, thrice, true}},
		"first without a key":      {Debt{times: thrice}, notFound, Debt{reordered, twice, false}},
		"second without a key":     {Debt{times: twice}, notFound, Debt{timeout, once, false}},
		"key of another client":    {Debt{times: thrice}, other, Debt{reordered, twice, false}},
		"failed":                   {Debt{reordered, thrice, false}, unconfirmed, Debt{times: thrice}},
		"acquire not yet sent":     {Debt{timeout, once, false}, early, Debt{times: once}},
	} {
		if got := test.debt.After(q, *test.receipt); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestOwed(t *testing.T) {
	leave := request.Spec{Request: protocol.Request{Again: true}, Limits: request.HardLimit(time.Second)}
	stay, final, reused := leave, leave, leave
	stay.Again, final.Final, reused.Reused = false, true, true
	none, one, three := Debt{}, Debt{times: once}, Debt{times: thrice}
	twiceSoon, thriceSoon := Debt{times: twice, Delay: reordered}, Debt{times: thrice, Delay: reordered}
	var unsent *Receipt
	for name, test := range map[string]struct {
		ledger  Ledger
		release request.Spec
		receipt *Receipt
		want    Debt
	}{
		"refused":                     {Ledger{key: absent}, leave, unsent, none},
		"queued":                      {Ledger{key: absent, entry: true}, leave, unsent, one},
		"queued, keeps its place":     {Ledger{key: absent, entry: true}, stay, unsent, none},
		"queue denied":                {Ledger{key: absent, entry: true}, leave, stillQueued, one},
		"queue left":                  {Ledger{key: absent, entry: true}, leave, notFound, none},
		"value of another process":    {Ledger{}, final, unsent, one},
		"granted":                     {Ledger{key: present}, leave, unsent, one},
		"granted, release failed":     {Ledger{key: present}, final, unconfirmed, one},
		"granted and released":        {Ledger{key: present}, leave, deleted, none},
		"granted and expired":         {Ledger{key: present}, leave, notFound, none},
		"unanswered":                  {Ledger{key: looming}, leave, unsent, three},
		"unanswered, release failed":  {Ledger{key: looming}, final, unconfirmed, three},
		"unanswered, not yet arrived": {Ledger{key: looming}, leave, notFound, twiceSoon},
		"unanswered and released":     {Ledger{key: looming}, leave, deleted, none},
		"one of several released":     {Ledger{key: looming}, reused, deleted, thriceSoon},
		"reservation released":        {Ledger{key: looming, entry: true}, leave, deleted, thriceSoon},
		"final release confirmed":     {Ledger{key: looming, entry: true}, final, deleted, none},
		"stray":                       {Ledger{key: strayed}, leave, unsent, thriceSoon},
		"stray after final release":   {Ledger{key: strayed}, final, unsent, none},
		"stray has set the key again": {Ledger{key: recreated}, final, unsent, one},
	} {
		got := test.ledger.Owed(&test.release)
		if test.receipt != unsent {
			got = test.ledger.OwedAfter(&test.release, *test.receipt)
		}
		if got.times != test.want.times || got.Delay != test.want.Delay {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestLedgerAfterRequest(t *testing.T) {
	set, wait := protocol.Request{Op: protocol.Acquire}, protocol.Request{Op: protocol.Acquire, Wait: true}
	permit := protocol.Request{Op: protocol.Check, Permits: new(protocol.PermitRequest)}
	empty, queued := Ledger{key: absent}, Ledger{key: absent, entry: true}
	yes, other := protocol.Answer{State: protocol.Yes, Place: protocol.Joined}, protocol.Answer{State: protocol.Other}
	for name, test := range map[string]struct {
		before  Ledger
		request protocol.Request
		answer  protocol.Answer
		err     error
		want    Ledger
	}{
		"granted":            {empty, set, yes, nil, Ledger{key: present, granted: true}},
		"refused":            {empty, set, other, nil, Ledger{key: absent, taken: true}},
		"copy refused":       {empty, set, protocol.Answer{State: protocol.Other, Resent: true}, nil, Ledger{key: looming, taken: true}},
		"not sent":           {queued, wait, protocol.Answer{}, protocol.NotSent(errors.New("refused")), queued},
		"error reply":        {empty, set, protocol.Answer{}, &pool.ServerError{Message: "ERR upstream"}, Ledger{key: present}},
		"no answer":          {empty, wait, protocol.Answer{}, pool.ErrNoAnswer, Ledger{key: looming, entry: true}},
		"joined":             {empty, wait, protocol.Answer{State: protocol.Other, Place: 2}, nil, Ledger{key: absent, entry: true, taken: true}},
		"no queue":           {empty, wait, other, nil, Ledger{key: absent, taken: true}},
		"handed over":        {queued, wait, yes, nil, Ledger{key: present, granted: true}},
		"granted after loss": {Ledger{key: looming, entry: true}, wait, yes, nil, Ledger{key: looming, entry: true, granted: true}},
		"waits for a permit": {empty, permit, protocol.Answer{State: protocol.Yes, Permits: new(protocol.PermitAnswer)}, nil, queued},
	} {
		if got := test.before.After(&request.Spec{Request: test.request}, test.answer, test.err); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
