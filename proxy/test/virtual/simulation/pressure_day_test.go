//go:build long

package simulation

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// pressure is a day on which the service refuses or fails many requests. Messages of the class "bad" are not expected
// to succeed.
type pressure struct {
	*day
	began time.Time

	// Under day.mu:
	requests    int
	successes   int
	lastSuccess time.Time
	expected    int
}

// runPressure runs a subtest with one replica and with two. The replicas have had a success.
func runPressure(t *testing.T, name string, test func(*pressure), settings ...string) {
	for _, replicas := range []int{1, 2} {
		runDay(t, name, replicas, world.Options{Environ: append([]string{world.Fails500}, settings...)}, func(d *day) {
			d.deploy()
			d.warmUp()
			test(&pressure{day: d, began: time.Now()})
		})
	}
}

// service answers a request. It runs under the day's lock.
type service func(world.Request) world.Reply

var accepted = world.Reply{Status: http.StatusNoContent, Delay: serviceTime}

func refused(status int) world.Reply { return world.Reply{Status: status, Delay: serviceTime} }

func retryAfter(wait time.Duration) http.Header {
	return http.Header{"Retry-After": {fmt.Sprint(math.Ceil(wait.Seconds()))}}
}

// rateLimit admits size requests in each window.
type rateLimit struct {
	size       int
	window     time.Duration
	status     int
	retryAfter bool
}

func (l rateLimit) String() string {
	return fmt.Sprintf("%d in %v, status %d, Retry-After %t", l.size, l.window, l.status, l.retryAfter)
}

func (l rateLimit) service() service {
	var windowEnds time.Time
	used := 0

	return func(world.Request) world.Reply {
		if !time.Now().Before(windowEnds) {
			windowEnds = time.Now().Truncate(l.window).Add(l.window)
			used = 0
		}

		used++
		if used <= l.size {
			return accepted
		}

		reply := world.Reply{Status: l.status, Delay: 2 * time.Millisecond}
		if l.retryAfter {
			reply.Header = retryAfter(time.Until(windowEnds))
		}
		return reply
	}
}

// only leaves the messages of one class to the service, and accepts all others.
func only(class string, s service) service {
	return func(r world.Request) world.Reply {
		if strings.HasPrefix(r.ID, class) {
			return s(r)
		}
		return accepted
	}
}

func always(reply world.Reply) service { return func(world.Request) world.Reply { return reply } }

func (p *pressure) serve(s service) {
	p.Handle(func(r world.Request) world.Reply {
		p.mu.Lock()
		defer p.mu.Unlock()

		p.checkLocked(r)
		p.requests++

		reply := s(r)
		if reply.Status != http.StatusNoContent {
			return reply
		}

		p.successes++
		p.lastSuccess = r.At
		p.finished[r.Body] = true
		if at, isGood := p.published[r.Body]; isGood {
			p.waits[r.Body] = r.At.Sub(at)
		}
		return reply
	})
}

// send publishes messages that must succeed.
func (p *pressure) send(class string, t traffic) {
	for range t.count {
		p.mu.Lock()
		p.expected++
		p.mu.Unlock()

		p.publish(class, 1)
		time.Sleep(t.gap)
	}
}

func (p *pressure) unfinished() int {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.expected - p.successes
}

// wantDoneWithin checks that all messages that were sent succeed within bound after since.
func (p *pressure) wantDoneWithin(since time.Time, bound time.Duration) {
	p.t.Helper()

	for p.unfinished() > 0 && time.Since(since) <= bound {
		time.Sleep(time.Second)
	}
	if left := p.unfinished(); left > 0 {
		p.t.Fatalf("%d messages are left after %v", left, bound)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	took := p.lastSuccess.Sub(since)
	p.t.Logf("done after %.0f s", took.Seconds())
	if took > bound {
		p.t.Errorf("done after %v, want at most %v", took, bound)
	}
}

func (p *pressure) wantRequestsForEachSuccess(bound float64) {
	p.t.Helper()

	p.mu.Lock()
	defer p.mu.Unlock()

	ratio := float64(p.requests) / float64(p.successes)
	p.t.Logf("%.1f requests for each success", ratio)
	if ratio > bound {
		p.t.Errorf("%.1f requests for each success, want at most %v", ratio, bound)
	}
}

// advisesARate reports whether the status of any replica names FORWARD_RATE.
func (p *pressure) advisesARate() bool {
	for _, r := range p.replicas {
		if strings.Contains(r.Status().Queues[0].Hint, "FORWARD_RATE") {
			return true
		}
	}
	return false
}
