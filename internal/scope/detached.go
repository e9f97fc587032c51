package scope

import (
	"context"
	"reflect"
)

// Detached reports whether ctx goes on after ancestor has ended, because a context such as that of context.WithoutCancel lies
// between them. The ancestor must come from context.WithCancel. If the way between them is unknown, Detached returns false.
func Detached(ctx, ancestor context.Context) bool {
	for ctx.Done() != nil {
		cancellable, found := ctx.Value(parentKey).(context.Context)
		if !found || cancellable.Done() == ancestor.Done() {
			return false
		}
		if ctx, found = parentOf(cancellable); !found {
			return false
		}
	}
	return true
}

// parentOf returns the context from which context.WithCancel or context.WithTimeout has derived cancellable. Package context
// has no function for that, but embeds the parent.
func parentOf(cancellable context.Context) (parent context.Context, found bool) {
	fields := reflect.Indirect(reflect.ValueOf(cancellable))
	if fields.Kind() != reflect.Struct {
		return nil, false
	}
	embedded := fields.FieldByName("Context")
	if !embedded.IsValid() {
		return nil, false
	}
	return reflect.TypeAssert[context.Context](embedded)
}
