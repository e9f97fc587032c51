package round

import (
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/pool"
)

func TestOwed(t *testing.T) {
	leave := Request{Request: pool.Request{Timeout: time.Second, Again: true}}
	stay, final, reused := leave, leave, leave
	stay.Again, final.Final, reused.Reused = false, true, true
	none, once, thrice := debt{}, debt{times: node.Once}, debt{times: node.Thrice}
	twiceSoon, thriceSoon := debt{node.Twice, node.Reordered}, debt{node.Thrice, node.Reordered}
	for name, test := range map[string]struct {
		ledger  ledger
		release Request
		receipt receipt
		want    debt
	}{
		"refused":                     {ledger{key: absent}, leave, unsent, none},
		"queued":                      {ledger{key: absent, entry: true}, leave, unsent, once},
		"queued, keeps its place":     {ledger{key: absent, entry: true}, stay, unsent, none},
		"queue denied":                {ledger{key: absent, entry: true}, leave, stillQueued, once},
		"queue left":                  {ledger{key: absent, entry: true}, leave, notFound, none},
		"value of another process":    {ledger{}, final, unsent, once},
		"granted":                     {ledger{key: present}, leave, unsent, once},
		"granted, release failed":     {ledger{key: present}, final, unconfirmed, once},
		"granted and released":        {ledger{key: present}, leave, deleted, none},
		"granted and expired":         {ledger{key: present}, leave, notFound, none},
		"unanswered":                  {ledger{key: looming}, leave, unsent, thrice},
		"unanswered, release failed":  {ledger{key: looming}, final, unconfirmed, thrice},
		"unanswered, not yet arrived": {ledger{key: looming}, leave, notFound, twiceSoon},
		"unanswered and released":     {ledger{key: looming}, leave, deleted, none},
		"one of several released":     {ledger{key: looming}, reused, deleted, thriceSoon},
		"reservation released":        {ledger{key: looming, entry: true}, leave, deleted, thriceSoon},
		"final release confirmed":     {ledger{key: looming, entry: true}, final, deleted, none},
		"stray":                       {ledger{key: overtaken}, leave, unsent, thriceSoon},
		"stray after final release":   {ledger{key: overtaken}, final, unsent, none},
		"stray has set the key again": {ledger{key: recreated}, final, unsent, once},
	} {
		if got := owed(test.ledger, &test.release, test.receipt); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestLedgerAfterRequest(t *testing.T) {
	set, wait := pool.Request{Op: pool.Acquire}, pool.Request{Op: pool.Acquire, Wait: true}
	permit := pool.Request{Op: pool.Check, Permits: new(pool.PermitRequest)}
	empty, queued := ledger{key: absent}, ledger{key: absent, entry: true}
	yes, other := pool.Answer{State: pool.Yes, Place: pool.Joined}, pool.Answer{State: pool.Other}
	for name, test := range map[string]struct {
		before  ledger
		request pool.Request
		answer  pool.Answer
		err     error
		want    ledger
	}{
		"granted":            {empty, set, yes, nil, ledger{key: present, granted: true}},
		"refused":            {empty, set, other, nil, empty},
		"copy refused":       {empty, set, pool.Answer{State: pool.Other, Resent: true}, nil, ledger{key: looming}},
		"not sent":           {queued, wait, pool.Answer{}, pool.NotSent(errors.New("refused")), queued},
		"error reply":        {empty, set, pool.Answer{}, &pool.ServerError{Message: "ERR upstream"}, ledger{key: present}},
		"no answer":          {empty, wait, pool.Answer{}, pool.ErrNoAnswer, ledger{key: looming, entry: true}},
		"joined":             {empty, wait, pool.Answer{State: pool.Other, Place: 2}, nil, queued},
		"no queue":           {empty, wait, other, nil, empty},
		"handed over":        {queued, wait, yes, nil, ledger{key: present, granted: true}},
		"granted after loss": {ledger{key: looming, entry: true}, wait, yes, nil, ledger{key: looming, entry: true, granted: true}},
		"waits for a permit": {empty, permit, pool.Answer{State: pool.Yes, Permits: new(pool.PermitAnswer)}, nil, queued},
	} {
		if got := test.before.after(&test.request, test.answer, test.err); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
