package forward

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// fakeLease is a lease that a test takes away.
type fakeLease struct {
	mu   sync.Mutex
	f    func()
	lost bool
}

func (l *fakeLease) AfterLost(f func()) (held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.f = f
	if l.lost && f != nil {
		go f()
	}
	return !l.lost
}

func (l *fakeLease) lose() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lost = true
	if l.f != nil {
		go l.f()
	}
}

var errLost = errors.New("the lease is lost")

func (l *fakeLease) permit() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lost {
		return errLost
	}
	return nil
}

// A request is cut off when its lease is lost, and says so; its connection carries no other.
func TestALostLeaseCutsTheRequestOff(t *testing.T) {
	for name, body := range map[string]string{"small": "body", "large": strings.Repeat("body", maxSmallBody)} {
		t.Run(name, func(t *testing.T) {
			asked := make(chan struct{})
			server := newHTTPServer(t, func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				if r.Header.Get("Idempotency-Key") == "slow" {
					close(asked)
					<-r.Context().Done()
				}
			})
			client := newTestClient(t, server.URL)
			lease := &fakeLease{}
			go func() { <-asked; lease.lose() }()
			result := client.Post(t.Context(), &Request{IdempotencyKey: "slow", Body: []byte(body), Lease: lease, Permit: lease.permit})
			checkOutcome(t, result, Unknown)
			if !errors.Is(result.Err, errLost) {
				t.Errorf("error %v", result.Err)
			}
			for range 20 { // the interruption may come late
				held := &fakeLease{}
				checkOutcome(t, client.Post(t.Context(), &Request{Body: []byte(body), Lease: held, Permit: held.permit}), Done)
				if held.f != nil {
					t.Error("the lease still has something to call")
				}
			}
		})
	}
}

// A lease that is lost right after the answer takes the connection with it: it may be interrupted at any moment.
func TestALateLossSpoilsNoOtherRequest(t *testing.T) {
	server := newHTTPServer(t, func(http.ResponseWriter, *http.Request) {})
	client := newTestClient(t, server.URL)
	for range 500 {
		lease := &fakeLease{}
		go lease.lose()
		result := client.Post(t.Context(), &Request{Lease: lease, Permit: lease.permit})
		if result.Outcome != Done && !errors.Is(result.Err, errLost) {
			t.Fatalf("under a lease that is lost meanwhile: %v, %v", result.Outcome, result.Err)
		}
		checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	}
}

// A lease that is lost while a connection is being opened ends that: nothing was sent, and it is not the service's fault.
func TestALostLeaseEndsDialing(t *testing.T) {
	client := newTestClient(t, "http://127.0.0.1:1/")
	lease := &fakeLease{}
	client.dial = func(ctx context.Context) (*conn, error) {
		lease.lose()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	result := client.Post(t.Context(), &Request{Lease: lease, Permit: lease.permit})
	checkOutcome(t, result, Unreachable)
	if !errors.Is(result.Err, errLost) {
		t.Errorf("error %v", result.Err)
	}
}

// TestPermitStopsRequest refuses a request on a fresh connection, on a kept one, and with and without a body: not a byte arrives, and the
// connection serves the next request.
func TestPermitStopsRequest(t *testing.T) {
	seen := 0
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		seen++
		_, _ = io.Copy(io.Discard, r.Body)
	})
	c, err := New(Config{URL: server.URL, Timeout: 5 * time.Second, Concurrency: 1, OnUnknown: UnknownRetry}, "q")
	must(t, err)
	defer c.Close()
	errNo := errors.New("no")
	for _, body := range []string{"body", ""} {
		refused := c.Post(context.Background(), &Request{Body: []byte(body), Permit: func() error { return errNo }})
		if refused.Outcome != Unreachable || !errors.Is(refused.Err, errNo) {
			t.Errorf("body %q: %v, %v", body, refused.Outcome, refused.Err)
		}
		asked := 0
		sent := c.Post(context.Background(), &Request{Body: []byte(body), Permit: func() error { asked++; return nil }})
		if sent.Outcome != Done || asked != 1 {
			t.Errorf("body %q: %v, %v, asked %d times", body, sent.Outcome, sent.Err, asked)
		}
	}
	if seen != 2 {
		t.Errorf("the service saw %d requests, want 2", seen)
	}
}

// A process may be stopped at any moment, and what it was about to send is late when it resumes. TestPostTooLate stops it at the last
// check before the first byte: nothing may leave after the time that the request itself names as its deadline.
func TestPostTooLate(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", answerAll)
	client := newTestClient(t, server.url())
	const timeout = 50 * time.Millisecond
	stop := func() error { time.Sleep(2 * timeout); return nil }
	for _, connection := range []string{"fresh", "kept"} {
		result := client.Post(t.Context(), &Request{Timeout: timeout, Permit: stop})
		checkOutcome(t, result, Unreachable)
		if !errors.Is(result.Err, ErrTimeout) {
			t.Errorf("%s connection: %v", connection, result.Err)
		}
		checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	}
	if _, requests := server.seen(); requests != 2 {
		t.Errorf("the service saw %d requests, want 2", requests)
	}
}
