package redlatch_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/redlatch/redlatch"
)

// A program cannot apply an option to an existing Mutex, because it has no value that an Option accepts.
func TestOptionIsOpaque(t *testing.T) {
	argument := reflect.TypeFor[redlatch.Option]().In(0)
	if !strings.Contains(argument.PkgPath(), "/internal/") {
		t.Errorf("an Option takes a %v, want an internal type", argument)
	}
	if reflect.TypeFor[*redlatch.Mutex]().AssignableTo(argument) {
		t.Errorf("an Option accepts a *Mutex as its %v", argument)
	}
}
