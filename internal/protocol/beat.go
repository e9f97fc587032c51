package protocol

import (
	_ "embed" // for go:embed
	"strings"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// This file implements Request.Identifies.

//go:embed scripts/beat.lua
var beatText string

var (
	beatCheckScript = script(role.Repeatable, "7de862b98dad78ee9a4547f98794014b7830f387", around(checkText, infoFieldText+evictionText+replicaText, beatText))
	beatStayScript  = script(role.Repeatable, "bf0b94dcd6194d052067d303e10efbed80ecc867", around(readersText+stayText, infoFieldText+evictionText+replicaText, beatText))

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
	seen, _ := list[2].(string)
	a.Server, a.NearlyFull = strings.CutSuffix(seen, " full")
	return a, err
}
