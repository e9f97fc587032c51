package memory_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

func TestRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		pooltest.RunRegistrar(t, n)
		n.Clear()
		pooltest.RunRegistrarKnown(t, n)
	})
}

// A node keeps its name for NameTTL after the last registration. It keeps a configuration for the
// TTL of the registration.
func TestRegistrationsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		register := func(m pool.Registration) pool.Registrations {
			a, err := n.Register(t.Context(), m)
			if err != nil {
				t.Fatal(err)
			}
			return a
		}
		register(pool.Registration{Name: "a", Configuration: "c", TTL: time.Minute})
		time.Sleep(time.Minute - 1)
		if a := register(pool.Registration{}); len(a.Configurations) != 1 || a.Age != time.Minute-1 {
			t.Errorf("1ns before the configuration expires: got %+v", a)
		}
		time.Sleep(time.Nanosecond)
		if a := register(pool.Registration{Name: "b"}); len(a.Configurations) != 0 || a.Name != "a" {
			t.Errorf("when the configuration expires: got %+v", a)
		}
		time.Sleep(pool.NameTTL - 1)
		if a := register(pool.Registration{}); a.Name != "a" {
			t.Errorf("1ns before the name expires: got %+v", a)
		}
		time.Sleep(time.Nanosecond)
		if a := register(pool.Registration{}); a.Name != "" || a.Age != 0 {
			t.Errorf("when the name expires: got %+v", a)
		}
	})
}
