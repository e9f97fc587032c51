package scope

import (
	"reflect"
	"strings"
)

// ownCopy returns a context value with its own copies of all strings, because Fiber reuses their bytes for the next
// request. It does not follow pointers, slices or maps. The value must not be nil.
func ownCopy(value any) any {
	v := reflect.New(reflect.TypeOf(value)).Elem()
	v.Set(reflect.ValueOf(value))
	cloneStrings(v)
	return v.Interface()
}

// cloneStrings replaces the strings in v, which must be addressable.
func cloneStrings(v reflect.Value) {
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // so that an unexported field can be set
	switch v.Kind() {
	case reflect.String:
		v.SetString(strings.Clone(v.String()))
	case reflect.Struct:
		for i := range v.NumField() {
			cloneStrings(v.Field(i))
		}
	case reflect.Array:
		for i := range v.Len() {
			cloneStrings(v.Index(i))
		}
	case reflect.Interface:
		if !v.IsNil() {
			v.Set(reflect.ValueOf(ownCopy(v.Interface())))
		}
	}
}

// mightReachClient reports whether a context key might point to a client. The usual keys cannot: they are plain data, or
// pointers to plain data.
func mightReachClient(key any) bool {
	t := reflect.TypeOf(key)
	if t == nil {
		return false
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return hasReferences(t)
}

func hasReferences(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		for i := range t.NumField() {
			if hasReferences(t.Field(i).Type) {
				return true
			}
		}
	case reflect.Array:
		return hasReferences(t.Elem())
	case reflect.Pointer, reflect.UnsafePointer, reflect.Interface, reflect.Chan, reflect.Func, reflect.Map, reflect.Slice:
		return true
	}
	return false
}

// equalsItself returns false for values that cannot be keys of a map, such as slices and NaN.
func equalsItself(value any) bool {
	v := reflect.ValueOf(value)
	return v.Comparable() && v.Equal(v)
}
