package protocol

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// MaxPermits is the greatest number of permits of one lock.
const MaxPermits = 1024

// PermitKey returns the name of the lock that stands for the permit with the given number. Permit 0
// is the lock itself. In a Redis Cluster, all permits of a name that [HasHelperKeys] have one slot.
func PermitKey(name string, permit int) string {
	if permit == 0 {
		return name
	}
	kind := "permit:" + strconv.Itoa(permit)
	return cmp.Or(helperKey(name, kind), name+":redlatch:"+kind)
}

// A PermitRequest makes a client join or leave the wait queue of a lock's permits: see
// Request.Permits. The node then offers free permits to the first clients in that queue. An offer
// is a hint, and lapses after the duration [Reservation]. The client must still acquire the lock
// that [PermitKey] names.
//
// The node considers about the first 128 clients in the queue, and then the client that asks.
//
// If the offer of a free permit has lapsed, the node offers the permit to the next client, and calls
// the roll: it removes the other clients from the queue, except for the client that asks. Those of
// the first 128 that listen receive their bare value as a message. Those of the first 128 that poll
// are removed only if the lapsed offer was made to a client that polls. A live client regains its
// place with its next request. Roll calls are at least the duration [Reservation] apart.
type PermitRequest struct {
	Permits int // the client may use the permits from 0 to Permits-1

	// The node looks at Count permits, from the permit First on. After the last one comes permit 0.
	First, Count int

	Collect bool // also report the offers to other clients that poll
	Decline bool // drop the offer to this client, which then joins the queue again
	Leave   bool // drop the offer to this client, and remove it from the queue
}

// A PermitAnswer is the answer to a [PermitRequest].
type PermitAnswer struct {
	Place int           // the client's place in the queue, from 1; 0 if it has an offer, or has left
	Free  int           // how many of the requested permits are free, even if they are on offer
	Next  time.Duration // the time until one of them expires or its offer lapses; 0 if unknown

	// Head is the value of the first client in the queue. It is empty unless Place is at least 1, or
	// the request has Leave and a Count of 0. Such a request lets a client read Head without joining.
	Head string

	// Offers contains the offer to this client, and those that Collect asks for. After a request with
	// Leave, it contains the offer that was dropped.
	Offers []Offer
}

// An Offer tells the client with the given value that a permit is probably free.
type Offer struct {
	Permit int
	Value  string
}

// Message returns the notification about the offer, as a [Listener] passes it to its callback.
func (o Offer) Message() string { return "permit " + strconv.Itoa(o.Permit) + " " + o.Value }

// ParseOffer is the inverse of [Offer.Message]. It returns false for other messages.
func ParseOffer(message string) (Offer, bool) {
	rest, found := strings.CutPrefix(message, "permit ")
	number, value, _ := strings.Cut(rest, " ")
	permit, err := strconv.Atoi(number)
	return Offer{permit, value}, found && err == nil && permit >= 0
}

func (p *PermitRequest) valid() bool {
	return p.Permits <= MaxPermits && p.First >= 0 && p.First < p.Permits && p.Count >= 0 && p.Count <= p.Permits
}

// permitCommand returns the command that runs permit.lua.
func (req *Request) permitCommand() []any {
	p := req.Permits
	c := append(make([]any, 0, 11+p.Count), "EVALSHA", permitScript.hash, int64(2+p.Count))
	c = append(c, helperKey(req.Name, permitsKind), helperKey(req.Name, offersKind))
	for i := range p.Count {
		c = append(c, PermitKey(req.Name, (p.First+i)%p.Permits))
	}
	flags := req.waitFlags(0)
	if p.Collect {
		flags += "collect "
	}
	if p.Decline {
		flags += "decline "
	}
	if p.Leave {
		flags = "leave"
	}
	return append(c, req.Value, int64(p.Permits), int64(p.First), req.Inbox, req.Waited.Microseconds(), flags)
}

// permitAnswer converts the reply of permit.lua into an Answer.
func permitAnswer(reply any) (Answer, error) {
	list, _ := reply.([]any)
	ok := len(list) >= 4 && len(list)%2 == 0
	number := func(i int) int {
		n, is := list[i].(int64)
		ok = ok && is && n >= 0
		return int(n)
	}
	if !ok {
		return Answer{}, unexpected(Check, reply)
	}
	p := &PermitAnswer{Place: number(0), Free: number(1), Next: ttlOf(int64(number(2)))}
	a := Answer{State: Yes, Permits: p, NotSubscribed: number(3) == 0}
	for i := 4; i < len(list); i += 2 {
		value, is := list[i+1].(string)
		ok = ok && is
		if list[i] == int64(-1) {
			p.Head = value
			continue
		}
		p.Offers = append(p.Offers, Offer{number(i), value})
	}
	if !ok {
		return Answer{}, unexpected(Check, reply)
	}
	return a, nil
}
