package protocol

import (
	_ "embed" // for go:embed

	"github.com/redlatch/redlatch/internal/driver/role"
)

// This file implements Request.Identifies.

//go:embed scripts/beat.lua
var beatText string

var (
	beatCheckScript = script(role.Repeatable, "f94ea2eac0d3405d4323cd7caecc07787468d08d", around(checkText, infoFieldText+replicaText, beatText))
	beatStayScript  = script(role.Repeatable, "120cb861abd5b40537846229af29bebc83939db8", around(readersText+stayText, infoFieldText+replicaText, beatText))

	beatVariants = map[*Script]*Script{&checkScript: &beatCheckScript, &stayScript: &beatStayScript}
)

// BeatScript returns the script and the arguments for a Check with Identifies that is not a reader's. The first argument is
// the script's key.
func (req Request) BeatScript() (s Script, keyAndArgs []any) {
	req.AsReader = false
	script, command := req.command(keysOf(req.Name), 0, noBooking)
	return *script, command[firstKey:]
}

// BeatAnswer converts the reply of beat.lua into an Answer.
func (req Request) BeatAnswer(reply any) (Answer, error) {
	list, _ := reply.([]any)
	if len(list) != 3 {
		return Answer{}, unexpected(Check, reply)
	}
	a, err := req.stateAndTTL(list[:2], nil)
	a.Server, _ = list[2].(string)
	return a, err
}
