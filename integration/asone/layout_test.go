package asone

import "time"

const (
	// playTime is how long a program begins new calls. It exceeds the default expiry.
	playTime = 10 * time.Second

	// changeTime is when the servers enter their later states. The first calls of a tick are then under way.
	changeTime = 3*time.Second + time.Millisecond

	// nodeTimeout is the default of the library, for the default expiry.
	nodeTimeout = 400 * time.Millisecond

	// restartGuard covers the longest expiry and the longest WithMinHold of the recipes. It outlasts a play.
	restartGuard = 5 * time.Minute
)

// A layout is a column of the table. It describes the servers and their faults.
type layout struct {
	name       string
	servers    []state               // the state of each server when the play begins
	later      map[int]state         // the states that change at changeTime, by the number of the server
	extraTrips map[int]time.Duration // added to the round trips, by the number of the server
	guard      time.Duration         // the restart guard of all clients, or 0 for the default protection
	judgedFrom time.Duration         // calls that begin earlier may fail, but must not break exclusion
}

var layouts = []layout{
	{name: "one", servers: []state{healthy}},
	{name: "two", servers: []state{healthy, healthy}},
	{name: "three", servers: []state{healthy, healthy, healthy}},
	{name: "first-down", servers: []state{down, healthy, healthy}},
	{name: "last-down", servers: []state{healthy, healthy, down}},
	{name: "down-behind-retries", servers: []state{healthy, downSlowly, healthy}},
	{name: "hung", servers: []state{hung, healthy, healthy}},
	{name: "distant", servers: []state{healthy, healthy, healthy}, extraTrips: map[int]time.Duration{0: 28 * time.Millisecond}},
	{name: "returns", servers: []state{down, healthy, healthy}, later: map[int]state{0: healthy}},
	{name: "five-with-two-failed", servers: []state{down, healthy, healthy, hung, healthy}},
	{name: "full", servers: []state{full, healthy, healthy}},
	{name: "guard", servers: []state{restarted, healthy, healthy}, guard: restartGuard},
	{name: "hangs-later", servers: []state{healthy, healthy, healthy}, later: map[int]state{0: hung}, judgedFrom: changeTime + 2*nodeTimeout},
	{name: "restarts-later", servers: []state{healthy, healthy, healthy}, later: map[int]state{0: restarted}, judgedFrom: changeTime + 2*nodeTimeout},
}

// judge returns the layout with which l is compared: one healthy server, whose clients have the same options.
func (l layout) judge() layout {
	return layout{name: "judge", servers: []state{healthy}, guard: l.guard}
}
