package recipes

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestCheckOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locker := redlatch.New(memory.New())
		wantStatus := func(cart string, result error, want int) {
			t.Helper()
			request := httptest.NewRequest(http.MethodPost, "/", nil)
			request.SetPathValue("cart", cart)
			answer := httptest.NewRecorder()
			CheckOut(locker, func(context.Context, string) error { return result })(answer, request)
			if answer.Code != want {
				t.Errorf("cart %s: got the status %d, want %d", cart, answer.Code, want)
			}
		}

		other, err := locker.Hold(t.Context(), "lock:cart:7")
		if err != nil {
			t.Fatal(err)
		}
		wantStatus("7", nil, http.StatusConflict)
		wantStatus("8", nil, http.StatusNoContent)
		wantStatus("8", redlatch.ErrTaken, http.StatusInternalServerError) // the order has found another lock taken

		other.Release()
		locker.Close(t.Context())
		wantStatus("7", nil, http.StatusServiceUnavailable)
	})
}
