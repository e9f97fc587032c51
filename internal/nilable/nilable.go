// Package nilable detects nil values inside interfaces.
package nilable

import "reflect"

// IsNil reports whether v is nil, or contains a nil pointer, map, function, slice or channel.
func IsNil(v any) bool { return IsNilValue(reflect.ValueOf(v)) }

// IsNilValue is like IsNil, but takes a [reflect.Value].
func IsNilValue(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Invalid:
		return true
	case reflect.Interface:
		return IsNilValue(v.Elem())
	case reflect.Pointer, reflect.Map, reflect.Func, reflect.Slice, reflect.Chan:
		return v.IsNil()
	}
	return false
}
