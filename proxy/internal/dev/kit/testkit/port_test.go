package testkit

import (
	"context"
	"net"
	"os/exec"
	"sync"
	"testing"
)

func TestAReservedPortIsFreeWhileProgramsStart(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var starting sync.WaitGroup
	defer starting.Wait()
	defer cancel()
	for range 2 {
		starting.Go(func() {
			for ctx.Err() == nil {
				_ = exec.Command("true").Run()
			}
		})
	}
	for range 900 {
		p, err := reservePort()
		must(t, err)
		t.Cleanup(p.release)
		server, err := net.Listen("tcp", p.address())
		must(t, err)
		must(t, server.Close())
	}
}
