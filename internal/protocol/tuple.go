package protocol

// A tuple is a reply whose elements have fixed types. A method that reads an element of another type returns the zero
// value and sets mistyped, so a parser needs only one check. The parser must first check the number of elements.
type tuple struct {
	elements []any
	mistyped bool
}

func (t *tuple) number(i int) int64 { return elementAs[int64](t, i) }

func (t *tuple) text(i int) string { return elementAs[string](t, i) }

func elementAs[T int64 | string](t *tuple, i int) T {
	element, ok := t.elements[i].(T)
	if !ok {
		t.mistyped = true
	}
	return element
}
