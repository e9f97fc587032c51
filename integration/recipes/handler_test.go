package recipes

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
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

func TestCheckOutDuringOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := pooltest.Wrap(memory.New())
		server.Hang()
		defer server.Resume()
		handler := CheckOut(redlatch.New(server), func(context.Context, string) error {
			t.Error("the order was placed without the lock")
			return nil
		})

		request, response := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
		request.SetPathValue("cart", "7")
		handler(response, request)
		if response.Code != http.StatusServiceUnavailable {
			t.Errorf("got the status %d, want 503", response.Code)
		}
	})
}
