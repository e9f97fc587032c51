package scripts

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

func TestRegister(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		wants := func(want string, r protocol.Registration) {
			t.Helper()
			if got, err := w.node.Register(context.Background(), r); fmt.Sprint(got) != want || err != nil {
				t.Errorf("%+v: got %v, %v, want %s", r, got, err, want)
			}
		}
		wants("{ 0s []}", protocol.Registration{TTL: time.Minute})
		w.wantsKeys()
		w.wantsReply("[-1 ]", "register", 2, serverNameKey, configurationsKey, "", "0", "", 0, 0)
		time.Sleep(999 * us)
		wants("{first 0s []}", protocol.Registration{Name: "first"})
		w.wantsKeys(serverNameKey + " = first 946684800000, 24h0m0s")
		time.Sleep(time.Hour + us)
		wants("{first 1h0m0.001s []}", protocol.Registration{})
		w.wantsKeys(serverNameKey + " = first 946684800000, 22h59m59.999999s")
		wants("{first 1h0m0.001s [one]}", protocol.Registration{Name: "second", Configuration: "one", TTL: time.Minute})
		w.wantsKeys(configurationsKey+` = "one" 946688460001, 1m0s`, serverNameKey+" = first 946684800000, 24h0m0s")

		time.Sleep(10 * time.Second)
		wants("{first 1h0m10.001s [two one]}", protocol.Registration{Configuration: "two", TTL: 5 * time.Second})
		w.wantsKeys(configurationsKey+` = "two" 946688415001, "one" 946688460001, 50s`, serverNameKey+" = first 946684800000, 23h59m50s")
		time.Sleep(5*time.Second - ms)
		wants("{first 1h0m15s [two one]}", protocol.Registration{})
		time.Sleep(ms)
		wants("{first 1h0m15.001s [one]}", protocol.Registration{})
		wants("{first 1h0m15.001s [one three]}", protocol.Registration{Configuration: "three", TTL: time.Hour})
		w.wantsKeys(configurationsKey+` = "one" 946688460001, "three" 946692015001, 1h0m0s`, serverNameKey+" = first 946684800000, 23h59m45s")

		w.Del(serverNameKey)
		wants("{before 262969h0m15.001s [one three]}", protocol.Registration{Name: "before", Known: true})
	})
}

func TestRegisterReturnsSomeOfManyConfigurations(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		var got protocol.Registrations
		for i := range 65 {
			got, _ = w.node.Register(context.Background(), protocol.Registration{Configuration: fmt.Sprint(i), TTL: time.Minute})
		}
		if len(got.Configurations) != 64 {
			t.Errorf("got %d configurations, want 64", len(got.Configurations))
		}
	})
}
