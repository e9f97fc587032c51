package recipes

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/redlatch/redlatch"
)

// CheckOut returns a handler that places the orders of each cart one at a time.
func CheckOut(locker *redlatch.Locker, placeOrder func(ctx context.Context, cart string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		cart := r.PathValue("cart")
		acquired := false
		err := locker.Do(r.Context(), "lock:cart:"+cart, func(ctx context.Context) error {
			acquired = true
			return placeOrder(ctx, cart) // must return soon after ctx is cancelled
		}, redlatch.WithMaxWait(5*time.Second))

		switch {
		case err == nil:
			w.WriteHeader(http.StatusNoContent)
		case acquired: // placeOrder has failed, or the lock was lost
			http.Error(w, "the order may be incomplete", http.StatusInternalServerError)
		case errors.Is(err, redlatch.ErrTaken):
			http.Error(w, "another order is being processed", http.StatusConflict)
		default: // for example, Redis is down
			http.Error(w, "try again later", http.StatusServiceUnavailable)
		}
	}
}
