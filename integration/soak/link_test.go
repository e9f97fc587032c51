package soak

import (
	"net"
	"os/exec"
	"testing"
)

// A round starts client processes while its proxies restart.
func TestLinkRestartsWhileProcessesStart(t *testing.T) {
	l, err := newLink("127.0.0.1:0") // no connection is made
	if err != nil {
		t.Fatal(err)
	}
	defer l.refuse()

	started := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 100 && err == nil; i++ {
			err = exec.Command("true").Run()
		}
		started <- err
	}()
	for len(started) == 0 {
		if err := l.clear(); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	if other, err := net.Listen("tcp", l.addr); err == nil {
		other.Close()
		t.Error("the proxy does not listen")
	}
}
