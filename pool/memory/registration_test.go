package memory_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		protocoltest.RunRegistrar(t, n)
		n.Clear()
		protocoltest.RunRegistrarKnown(t, n)
	})
}

// A node keeps its name for NameTTL after the last registration. It keeps a configuration for the
// TTL of the registration.
func TestRegistrationsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memory.New()
		register := func(m protocol.Registration) protocol.Registrations {
			a, err := n.Register(t.Context(), m)
			if err != nil {
				t.Fatal(err)
			}
			return a
		}
		register(protocol.Registration{Name: "a", Configuration: "c", TTL: time.Minute})
		time.Sleep(time.Minute - 1)
		if a := register(protocol.Registration{}); len(a.Configurations) != 1 || a.Age != time.Minute-1 {
			t.Errorf("1ns before the configuration expires: got %+v", a)
		}
		time.Sleep(time.Nanosecond)
		if a := register(protocol.Registration{Name: "b"}); len(a.Configurations) != 0 || a.Name != "a" {
			t.Errorf("when the configuration expires: got %+v", a)
		}
		time.Sleep(protocol.NameTTL - 1)
		if a := register(protocol.Registration{}); a.Name != "a" {
			t.Errorf("1ns before the name expires: got %+v", a)
		}
		time.Sleep(time.Nanosecond)
		if a := register(protocol.Registration{}); a.Name != "" || a.Age != 0 {
			t.Errorf("when the name expires: got %+v", a)
		}
	})
}
