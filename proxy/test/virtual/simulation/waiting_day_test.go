package simulation

import (
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// flaw is how a message fails: an HTTP status, or one of these words.
type flaw string

const (
	flawless    flaw = ""
	hangs       flaw = "hang"
	breaks      flaw = "broken connection"
	crashes     flaw = "crash" // the service needs ten seconds to restart
	lacksID     flaw = "no ID"
	serviceTime      = 20 * time.Millisecond
	byCustomer       = "ORDERING=key:header:customer"
)

// retried returns the setting, if one is needed, under which a message with this flaw is sent again.
func (f flaw) retried() []string {
	switch f {
	case "500", lacksID:
		return []string{world.Fails500}
	case "200", "409", "502", "504", hangs, breaks, crashes:
		return []string{world.RetryUnknown}
	default:
		return nil
	}
}

// retrying returns a world that sends messages with these flaws again.
func retrying(flaws ...flaw) (options world.Options) {
	for _, f := range flaws {
		options.Environ = append(options.Environ, f.retried()...)
	}
	return options
}

// day is a queue with good and bad messages, whose broker and store are healthy. It checks that no finished message is
// sent again, and that order holds.
type day struct {
	*world.World
	t        *testing.T
	complain func(format string, args ...any) // of a repeat or a wrong order; is called with mu held
	ordered  bool
	replicas []*world.Replica
	starts   int

	mu        sync.Mutex
	flawOf    func(world.Request) flaw
	sequence  int
	published map[string]time.Time     // of the good messages
	waits     map[string]time.Duration // until their successful request
	finished  map[string]bool
	lastOfKey map[string]int
}

// runDay runs a subtest. The service answers 204 until failWith is called.
func runDay(t *testing.T, name string, replicas int, options world.Options, test func(*day)) {
	ordered := slices.Contains(options.Environ, byCustomer)
	if ordered {
		options.Arguments = amqp.Table{"x-single-active-consumer": true}
		options.Environ = append([]string{world.RetryUnknown}, options.Environ...) // ORDERING refuses the default
	}

	world.RunCase(t, fmt.Sprintf("%s, replicas %d", name, replicas), quietly(options), func(t *testing.T, w *world.World) {
		d := newDay(t, w, replicas, ordered)
		test(d)
		w.Want("messages that the broker dropped", len(w.Broker.Drops()), 0)
	})
}

// quietly discards the replicas' logs.
func quietly(options world.Options) world.Options {
	options.Log = func(string) *slog.Logger { return slog.New(slog.DiscardHandler) }
	return options
}

func newDay(t *testing.T, w *world.World, replicas int, ordered bool) *day {
	d := &day{
		World:     w,
		t:         t,
		complain:  t.Errorf,
		ordered:   ordered,
		replicas:  make([]*world.Replica, replicas),
		published: map[string]time.Time{},
		waits:     map[string]time.Duration{},
		finished:  map[string]bool{},
		lastOfKey: map[string]int{},
	}

	d.failWith(everyMessage(flawless))
	w.Handle(d.answer)
	return d
}

func everyMessage(f flaw) func(world.Request) flaw { return func(world.Request) flaw { return f } }

func badMessages(f flaw) func(world.Request) flaw {
	return func(r world.Request) flaw {
		if strings.Contains(r.Body, "bad") {
			return f
		}
		return flawless
	}
}

func (d *day) failWith(flawOf func(world.Request) flaw) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.flawOf = flawOf
}

func (d *day) answer(r world.Request) world.Reply {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.checkLocked(r)

	switch f := d.flawOf(r); f {
	case flawless:
		d.finished[r.Body] = true
		if at, isGood := d.published[r.Body]; isGood {
			d.waits[r.Body] = r.At.Sub(at)
		}
		return world.Reply{Status: http.StatusNoContent, Delay: serviceTime}
	case lacksID: // an earlier message that has an ID must fail too
		return world.Reply{Status: http.StatusInternalServerError, Delay: serviceTime}
	case hangs:
		return world.Reply{Hang: true}
	case breaks:
		return world.Reply{Drop: true, Delay: serviceTime}
	case crashes:
		go d.SetDown(world.ServiceAddress, true)
		time.AfterFunc(10*time.Second, func() { d.SetDown(world.ServiceAddress, false) })
		return world.Reply{Drop: true}
	default:
		status, _ := strconv.Atoi(string(f))
		d.finished[r.Body] = status == http.StatusUnprocessableEntity
		return world.Reply{Status: status, Delay: serviceTime}
	}
}

func (d *day) checkLocked(r world.Request) {
	if d.finished[r.Body] && !r.Flagged { // a crash can cut off an answer
		d.complain("%s was sent again after its success or rejection", r.Body)
	}

	class, number, _ := strings.Cut(r.Body, "-")
	sequence, _ := strconv.Atoi(number)
	key := customerOf(class, sequence)
	if d.ordered && sequence < d.lastOfKey[key] {
		d.complain("%s was sent after number %d of its key", r.Body, d.lastOfKey[key])
	}
	d.lastOfKey[key] = sequence
}

// customerOf gives each bad message a key of its own.
func customerOf(class string, sequence int) string {
	if class == "bad" {
		return fmt.Sprint(class, sequence)
	}
	return fmt.Sprint(sequence % 10)
}

func (d *day) stop() {
	for _, r := range d.replicas {
		if r != nil {
			r.Stop()
		}
	}
}

// deploy replaces all replicas.
func (d *day) deploy(settings ...string) {
	d.stop()
	for i := range d.replicas {
		d.starts++
		d.replicas[i] = d.Start(fmt.Sprint("r", d.starts), settings...)
	}
	time.Sleep(time.Second)
}

// warmUp gives each replica its first success.
func (d *day) warmUp() {
	d.publish("warm", 6)
	time.Sleep(5 * time.Second)
}

// publish sends n messages whose IDs and bodies begin with class. Waits are measured for the class "good".
func (d *day) publish(class string, n int) {
	for range n {
		d.PublishTo(world.Queue, d.newMessage(class))
	}
}

func (d *day) newMessage(class string) amqp.Publishing {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.sequence++
	name := fmt.Sprint(class, "-", d.sequence)
	if class == "good" {
		d.published[name] = time.Now()
	}

	m := amqp.Publishing{Body: []byte(name), Headers: amqp.Table{"customer": customerOf(class, d.sequence)}}
	if d.flawOf(world.Request{Body: name}) != lacksID {
		m.MessageId = name
	}
	return m
}

// traffic is a number of good messages, and the time between two.
type traffic struct {
	count int
	gap   time.Duration
}

func (t traffic) String() string { return fmt.Sprintf("%d good %v apart", t.count, t.gap) }

func (d *day) publishGood(t traffic) {
	for range t.count {
		time.Sleep(t.gap * 3 / 4)
		d.publish("good", 1)
		time.Sleep(t.gap / 4)
	}
}

// longestWait returns the longest wait of a good message so far, and how many still wait.
func (d *day) longestWait() (longest time.Duration, waiting int) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for name, at := range d.published {
		wait, succeeded := d.waits[name]
		if !succeeded {
			wait = time.Since(at)
			waiting++
		}
		longest = max(longest, wait)
	}
	return longest, waiting
}

// wantWaitsWithin is the waiting property: every good message succeeds within bound of its publication.
func (d *day) wantWaitsWithin(bound time.Duration) {
	d.t.Helper()

	longest, waiting := d.longestWait()
	for waiting > 0 && longest <= bound {
		time.Sleep(time.Second)
		longest, waiting = d.longestWait()
	}

	d.t.Logf("longest wait: %.1f s", longest.Seconds())
	if longest > bound {
		d.t.Errorf("a good message has waited %v, want at most %v; %d still wait", longest, bound, waiting)
	}
}

func (d *day) countWaitsAbove(limit time.Duration) (count int) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, wait := range d.waits {
		if wait > limit {
			count++
		}
	}
	return count
}

func (d *day) wantDeadLettersBelow(limit int) {
	d.t.Helper()

	count, _ := d.Broker.Count(world.DeadLetterQueue)
	d.t.Logf("after %v: %d dead letters, %d requests", d.Elapsed().Round(time.Minute), count, len(d.Requests()))
	if count >= limit {
		d.t.Errorf("%d dead letters, want fewer than %d", count, limit)
	}
}
