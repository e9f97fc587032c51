package locktest_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// Two events that differ in one field have different descriptions, whichever fields an Event has.
func TestDescribeShowsEachField(t *testing.T) {
	zero := locktest.Describe(redlatch.Event{})
	for _, field := range reflect.VisibleFields(reflect.TypeFor[redlatch.Event]()) {
		var e redlatch.Event
		setNonZero(t, reflect.ValueOf(&e).Elem().FieldByIndex(field.Index))
		if got := locktest.Describe(e); got == zero {
			t.Errorf("got %s with and without %s, want different texts", got, field.Name)
		}
	}
}

func setNonZero(t *testing.T, v reflect.Value) {
	t.Helper()
	switch {
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("text")
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Time{}.Add(time.Nanosecond)))
	case v.Type() == reflect.TypeFor[error]():
		v.Set(reflect.ValueOf(errors.New("an error")))
	default:
		t.Fatalf("no value for the type %v: add one to setNonZero", v.Type())
	}
}
