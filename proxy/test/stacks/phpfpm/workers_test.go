//go:build stacks

package phpfpm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"rabbitonce/forward"
)

const (
	graceful = "[global]\nprocess_control_timeout = 5m\n"
	// askedToStop is logged after the signal has been sent to a worker.
	askedToStop = "sending signal 3 SIGQUIT to child"
)

func TestStoppedPoolIsUnreachable(t *testing.T) {
	overBoth(t, "", func(p *pool) {
		client := p.client(doing(""))
		p.Must(client.Probe(p.Ctx))
		p.Must(p.Stop(p.Ctx))
		p.want("stopped", client.Post(p.Ctx, message("a")), forward.Unreachable, 0, "")
		if client.Probe(p.Ctx) == nil {
			p.Error("the probe passes")
		}
	})
}

// A request in the backlog times out and runs later. One that finds the backlog full never runs.
func TestFullBacklog(t *testing.T) {
	overBoth(t, "listen.backlog = 1\n", func(p *pool) {
		held := p.send("held", "hold")
		p.await("journal", "began held")
		client := p.client(doing(""), func(c *forward.Config) { c.Timeout = 300 * time.Millisecond })
		runs, queued := map[string]int{}, 0
		p.Eventually("a full backlog", func() error {
			key := fmt.Sprint(len(runs))
			result := client.Post(p.Ctx, message(key))
			if runs[key] = 0; result.Outcome != forward.Unreachable {
				p.want("queued", result, forward.Unknown, 0, "")
				runs[key], queued = 1, queued+1
			} else if queued > 0 && (p.network == "tcp" || errors.Is(result.Err, syscall.EAGAIN)) {
				return nil
			}
			return result.Err
		})
		p.release()
		p.want("held", held(), forward.Done, 200, "")
		p.Eventually("an empty backlog", func() error { return p.post("last", "").Err })
		for key, n := range runs {
			if n > 0 {
				p.await("journal", "worked "+key+"\n")
			}
			p.wantCount("began "+key, n)
		}
	})
}

func TestRequestTerminateTimeout(t *testing.T) {
	overBoth(t, "request_terminate_timeout = 1s\npm.max_children = 2\n", func(p *pool) {
		silent, begun := p.send("a", "hold"), p.send("b", "output=20,hold")
		p.want("before its answer", silent(), forward.Unknown, 0, "request_terminate_timeout")
		if result := begun(); result.Status == 0 { // a busy machine may take the second before any output
			p.want("before its output", result, forward.Unknown, 0, "request_terminate_timeout")
		} else {
			p.want("after a 200", result, forward.Unknown, 200, "request_terminate_timeout")
		}
	})
}

// The setting applies only to TCP. If the connection is closed before the first byte, the service counts as unreachable.
func TestClientThatIsNotAllowed(t *testing.T) {
	t.Parallel()
	p := startPool(t, "tcp", "listen.allowed_clients = 127.0.0.2\n")
	var result forward.Result
	p.Eventually("a request is written", func() error {
		if result = p.post("a", ""); result.Outcome == forward.Unreachable {
			return result.Err
		}
		return nil
	})
	p.want("refused", result, forward.Unknown, 0, "listen.allowed_clients")
	p.wantCount("began a", 0)
	p.wantCheck(nil, "", "FAIL", "listen.allowed_clients")
}

func TestReloadCutsARequestOff(t *testing.T) {
	overBoth(t, "", func(p *pool) {
		held := p.send("held", "hold")
		p.await("journal", "began held")
		p.Must(p.Signal(syscall.SIGUSR2))
		p.want("held", held(), forward.Unknown, 0, "process_control_timeout")
		p.want("next", p.post("next", ""), forward.Done, 200, "")
	})
}

func TestGracefulReloadAndStop(t *testing.T) {
	for name, signal := range map[string]syscall.Signal{"reload": syscall.SIGUSR2, "stop": syscall.SIGQUIT} {
		t.Run(name, func(t *testing.T) {
			overBoth(t, graceful, func(p *pool) {
				held := p.send("held", "hold")
				p.await("journal", "began held")
				queued := p.send("queued", "")
				p.Must(p.Signal(signal))
				p.await("log", askedToStop)
				p.release()
				p.want("held", held(), forward.Done, 200, "")
				if name == "reload" {
					p.want("queued", queued(), forward.Done, 200, "")
					return
				}
				p.want("queued", queued(), forward.Unknown, 0, "without an answer")
				p.wantCount("began queued", 0)
			})
		})
	}
}

// A kept connection would send the second request to the worker that has the job.
func TestJobGoesOnAfterItsAnswer(t *testing.T) {
	overBoth(t, "pm.max_children = 2\n", func(p *pool) {
		client := p.client("/service.php?do={type}")
		job := &forward.Request{IdempotencyKey: "job", Type: "status=202,header=Delivery-Action: accepted,finish,hold", ReportURL: "http://127.0.0.1:1/r"}
		p.want("job", client.Post(p.Ctx, job), forward.Accepted, 202, "")
		for range 50 {
			p.want("beside the job", client.Post(p.Ctx, message("other")), forward.Done, 200, "")
		}
		p.wantCount("worked job", 0)
		p.release()
		p.await("journal", "worked job")
		job.ReportURL = ""
		p.want("not offered", client.Post(p.Ctx, job), forward.Unknown, 202, "")
	})
}

// A kept connection would hold the only worker, or break when it is replaced.
func TestClientsShareAWorkerThatIsReplaced(t *testing.T) {
	overBoth(t, "pm.max_requests = 5\n", func(p *pool) {
		var last net.Conn
		dialing := func(c *forward.Config) {
			c.Dial = func(ctx context.Context, network, addr string) (_ net.Conn, err error) {
				last, err = new(net.Dialer).DialContext(ctx, network, addr)
				return last, err
			}
		}
		clients := []*forward.Client{p.client(doing(""), dialing), p.client(doing(""), dialing)}
		for i := 0; i < 40 && !p.Failed(); i++ {
			p.want("request", clients[i%2].Post(p.Ctx, message("a")), forward.Done, 200, "")
			if last != nil && !errors.Is(last.Close(), net.ErrClosed) {
				p.Fatal("the connection was kept")
			}
		}
		p.wantCount("worked a", 40)
	})
}
