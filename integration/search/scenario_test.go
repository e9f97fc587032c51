package search

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A scenario contains the values of the knobs that differ from their plainest value.
type scenario map[string]string

var knobs = new(setup).knobs()

// needs lists the knobs that have no effect without certain other knobs.
var needs = map[string][]string{
	"stallone": {"servers", "stall"},
	"far":      {"servers"},
	"down":     {"servers"},
	"mixed":    {"processes"},
	"patience": {"ctx"},
	"stops":    {"ctx"},
	"every":    {"keepalive"},
}

// generate returns the scenario of a seed.
func generate(seed uint64) scenario {
	random := rand.New(rand.NewPCG(seed, 0))
	s := scenario{}
	for _, k := range knobs {
		if random.Float64() < k.chance {
			others := strings.Fields(k.values)[1:]
			s[k.name] = others[random.IntN(len(others))]
		}
	}
	s.dropIdleKnobs()
	return s
}

// parse is the reverse of [scenario.String].
func parse(text string) (scenario, error) {
	s := scenario{}
	for choice := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(choice, "=")
		known := slices.ContainsFunc(knobs, func(k knob) bool { return k.name == name })
		if !known || value == "" {
			return nil, fmt.Errorf("invalid choice %q: use KNOB=VALUE with a knob of knobs_test.go", choice)
		}
		s[name] = value
	}
	_, err := s.setup()
	return s, err
}

// setup returns the values of all knobs.
func (s scenario) setup() (*setup, error) {
	result := new(setup)
	for _, k := range result.knobs() {
		listed := strings.Fields(k.values)
		value := cmp.Or(s[k.name], listed[0])
		unlisted := k.field.listedOnly && !slices.Contains(listed, value)
		if unlisted || k.field.set(value) != nil {
			return nil, fmt.Errorf("invalid value %q for %s: use one like %s", value, k.name, strings.Join(listed, ", "))
		}
	}
	return result, nil
}

// without returns a copy of s in which the given knobs have their plainest values.
func (s scenario) without(names []string) scenario {
	smaller := maps.Clone(s)
	for _, name := range names {
		delete(smaller, name)
	}
	smaller.dropIdleKnobs()
	return smaller
}

func (s scenario) dropIdleKnobs() {
	for name, others := range needs {
		if slices.ContainsFunc(others, func(other string) bool { return s[other] == "" }) {
			delete(s, name)
		}
	}
}

// names returns the knobs of s in the order of their list.
func (s scenario) names() (names []string) {
	for _, k := range knobs {
		if s[k.name] != "" {
			names = append(names, k.name)
		}
	}
	return names
}

// String returns a text such as "rtt=80ms servers=3".
func (s scenario) String() string {
	var choices []string
	for _, name := range s.names() {
		choices = append(choices, name+"="+s[name])
	}
	return cmp.Or(strings.Join(choices, " "), "servers=1")
}

// words describes how s differs from the plainest scenario.
func (s scenario) words() string {
	var parts []string
	for _, k := range knobs {
		value := s[k.name]
		if multiple, relative := strings.CutSuffix(value, "x"); relative {
			value = multiple + " times the expiry"
		}
		if value != "" {
			parts = append(parts, strings.ReplaceAll(k.words, "{}", value))
		}
	}
	return cmp.Or(strings.Join(parts, "; "), "one worker acquires free locks on one server")
}
