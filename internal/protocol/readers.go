package protocol

import (
	_ "embed" // for go:embed
	"strings"

	"github.com/redlatch/redlatch/internal/driver/role"
)

const (
	// ReadersMarker is the value of a lock's key while readers hold the lock: see Request.AsReader.
	ReadersMarker = "redlatch:readers"

	// ReaderSuffix is the end of a reader's value. A wait queue tells readers from writers by this suffix.
	ReaderSuffix = "+reads="
)

// ReaderIDs identifies the readers of a lock on one node. It is a string, so that an [Entry] is comparable.
type ReaderIDs string

// idLength is the length of the random end of a reader's value.
const idLength = 24

// NewReaderIDs returns the IDs of the readers with the given values.
func NewReaderIDs(values []string) ReaderIDs {
	ids := make([]string, len(values))
	for i, value := range values {
		ids[i] = value[max(0, len(value)-idLength):]
	}
	return ReaderIDs(strings.Join(ids, " "))
}

// List returns one ID for each reader. A reader has the same ID on all nodes.
func (ids ReaderIDs) List() []string { return strings.Fields(string(ids)) }

//go:embed scripts/readers.lua
var readersText string

//go:embed scripts/join.lua
var joinText string

//go:embed scripts/stay.lua
var stayText string

//go:embed scripts/depart.lua
var departText string

//go:embed scripts/holders.lua
var holdersText string

var (
	joinScript           = script(role.Acquires, "8d979abd07fc17f500e1530d261ca38ef78e48f0", withLook(around(bookingText+waitText, replicaText+readersText+deadlineText+inboxText+guardText, joinText)))
	stayScript           = script(role.Repeatable, "d7c0474f1d836562cc81773a6d29a44d062abad0", replicaText+readersText+stayText)
	departHandoverScript = script(role.Releases, "aeddd2c917cb77f2989ff833961bf437c9d5eb2d", around(uncontendedText+deadlineText+bookingText+handoverText, replicaText+readersText, departText))
	departReleaseScript  = script(role.Releases, "b86f6678671b07dd7e153315ddaec6fca0da54b4", around(releaseText, replicaText+readersText, departText))
)

// readerCommand selects the script for a reader's request, and appends the arguments that follow the value.
func (req *Request) readerCommand(c []any, h helpers) (*Script, []any) {
	switch {
	case req.Op == Acquire:
		return req.addLook(&joinScript, append(req.appendWait(c, h, noBooking), req.Guard.Milliseconds()))
	case req.Op == Extend:
		return &stayScript, append(c, req.milliseconds())
	case req.Op == Check && req.Lengthen:
		return &stayScript, append(c, req.milliseconds(), "lengthen")
	case req.Op == Check:
		return &stayScript, c
	case h&withQueue != 0:
		return &departHandoverScript, append(c, req.handoverFlags(), req.Inbox, req.Next)
	}
	return &departReleaseScript, c
}

// validForReader reports whether a reader's request has only features that readers support.
func (req *Request) validForReader() bool {
	return HasHelperKeys(req.Name) && req.helpers()&withCounter == 0 && req.RetainAs == "" && req.Permits == nil && !req.OwnKey
}

// holdersOf converts the result of holders.lua into the value of the key, and the values of its readers.
func holdersOf(field any) (value string, readers []string, ok bool) {
	list, shared := field.([]any)
	if !shared {
		value, ok = field.(string)
		return value, nil, ok
	}
	for _, element := range list {
		reader, ok := element.(string)
		if !ok {
			return "", nil, false
		}
		readers = append(readers, reader)
	}
	return ReadersMarker, readers, true
}
