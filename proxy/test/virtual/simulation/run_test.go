package simulation

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	judge "rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/world"
)

// simulation is one run of a schedule: it lives in one bubble of synctest.
type simulation struct {
	*world.World
	schedule  *schedule
	loud      bool // the program's own log goes into the trace
	service   *simService
	app       *application // answers in place of the service; may be nil
	operator  *operator    // of the application
	store     storeState
	work      sync.WaitGroup // the publisher, faults, and what waits for the end of a replica
	published chan struct{}  // closed when all messages are

	starting     sync.Mutex // held while a replica starts
	mu           sync.Mutex
	random       *rand.Rand
	story        []string
	problems     []string
	history      judge.History
	slots        []*replica // the latest of each
	awaited      []*awaited
	events       []string // for the tally
	faultsLeft   int      // planted, and not over
	faultsActive int
	stopping     bool // nothing is started any more
}

// simResult is what became of a run.
type simResult struct {
	problems []string
	story    []string
	events   []string
	report   judge.Report
}

// simulate runs a schedule. It has to be called in a bubble.
func simulate(t *testing.T, s *schedule, loud bool) simResult {
	if s.comparison != nil {
		return compareWithPlainConsumer(t, s, loud)
	}

	w := &simulation{
		schedule: s, loud: loud, random: rand.New(rand.NewPCG(s.seed, 1)),
		slots: make([]*replica, s.replicas), published: make(chan struct{}), store: storeState{away: map[string]int{}},
	}
	w.World = world.New(t, world.Options{
		Environ: s.environ, Broker: fakebroker.Options{CommitTime: w.commitTime}, Written: w.written, Log: w.logOf,
		Latency: func(way int) func() time.Duration { return simLatency(rand.New(rand.NewPCG(s.seed, uint64(way)+1000))) },
	})
	w.service = newSimService(w)
	w.Declare(world.Queue, s.queueArguments())

	serve, settle := w.service.serve, w.settle
	if s.app != nil {
		w.app = newApplication(w)
		w.operator = &operator{world: w, cases: map[string]*operatorCase{}}
		serve, settle = w.app.serve, w.settleOrders
	}

	w.Net.Serve(world.ServiceAddress, serve)
	w.ageReplicaList()
	for slot := range w.slots {
		w.start(slot, nil)
	}
	w.work.Go(func() { defer close(w.published); w.publish() })
	w.plant()
	w.playPauses()
	settle()
	w.end()
	return w.judge()
}

func (s *schedule) queueArguments() amqp.Table {
	arguments := amqp.Table{"x-queue-type": "classic"}
	if s.quorum {
		arguments["x-queue-type"] = "quorum"
	}
	if s.app != nil && s.app.ordering != "none" && s.replicas > 1 {
		arguments["x-single-active-consumer"] = true
	}
	return arguments
}

// simLatency is that of a network nearby, with a hiccup now and then.
func simLatency(r *rand.Rand) func() time.Duration {
	return func() time.Duration {
		if r.IntN(60) == 0 {
			return between(r, time.Millisecond, 20*time.Millisecond)
		}
		return between(r, 20*time.Microsecond, 400*time.Microsecond)
	}
}

// commitTime is how long the broker takes to have a message safe.
func (w *simulation) commitTime() time.Duration {
	w.happened(instantPublished)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.schedule.slowCommit {
		return between(w.random, 0, 10*time.Microsecond)
	}
	return between(w.random, 10*time.Microsecond, pick(w.random, time.Millisecond, 20*time.Millisecond))
}

// chance is true once in n times.
func (w *simulation) chance(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n) == 0
}

// logf adds a line to the trace, which only a replay prints.
func (w *simulation) logf(format string, args ...any) {
	if !w.loud {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.story = append(w.story, fmt.Sprintf("%12v ", w.Elapsed())+fmt.Sprintf(format, args...))
}

func (w *simulation) failf(format string, args ...any) {
	w.logf("PROBLEM "+format, args...)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems = append(w.problems, fmt.Sprintf(format, args...))
}

// replica is one process.
type replica struct {
	generation int // in its slot, from 1
	name       string
	number     int // of its entry in the history
	process    *world.Replica
	dead       bool // nothing of it reaches others; under the simulation's lock
}

func (w *simulation) isDead(r *replica) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return r.dead
}

// start runs a replica in a slot, after the one before has ended, unless another was started there.
func (w *simulation) start(slot int, before *replica, settings ...string) {
	w.starting.Lock()
	defer w.starting.Unlock()
	w.mu.Lock()
	if w.stopping || w.slots[slot] != before {
		w.mu.Unlock()
		return
	}
	generation := 1
	if before != nil {
		generation = before.generation + 1
	}
	r := &replica{generation: generation, name: fmt.Sprintf("r%d.%d", slot, generation), number: len(w.history.Processes)}
	w.history.Processes = append(w.history.Processes, judge.Process{Name: r.name, Life: judge.Span{From: time.Now()}})
	w.mu.Unlock()

	w.logf("%s starts", r.name)
	r.process = w.StartAdjusted(r.name, func(cfg *config.Config) {
		cfg.Dedup.Memory = func() *dedup.Memory { return w.Store.By(w.wayOf(r)) }
		dial := cfg.Queues[0].Forward.Dial
		cfg.Queues[0].Forward.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &sendingConn{Conn: conn, sent: func(data []byte) {
				if !w.isDead(r) {
					w.service.sent(r.name, data)
				}
			}}, nil
		}
	}, settings...)
	w.mu.Lock()
	w.slots[slot] = r
	w.mu.Unlock()
	w.work.Go(func() {
		r.process.Wait()
		w.bury(r, false)
		w.logf("%s has ended", r.name)
	})
}

// kill ends a replica at once.
func (w *simulation) kill(r *replica) {
	w.bury(r, true)
	r.process.Kill()
}

// terminate sends a replica SIGTERM, and notes that.
func (w *simulation) terminate(r *replica) {
	w.mu.Lock()
	if !r.dead {
		w.history.Processes[r.number].Signalled = time.Now()
	}
	w.mu.Unlock()

	r.process.Terminate()
}

// bury notes that a replica's process has ended.
func (w *simulation) bury(r *replica, killed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := &w.history.Processes[r.number]
	if !r.dead {
		r.dead, p.Killed, p.Life.To = true, killed, time.Now()
	}
}

func (w *simulation) logOf(replica string) *slog.Logger {
	guard := noticeGuard{world: w, replica: replica}
	if !w.loud {
		return slog.New(guard)
	}

	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	story := slog.NewTextHandler(storyWriter{w, replica}, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: withoutTime})
	return slog.New(slog.NewMultiHandler(story, guard))
}

type storyWriter struct {
	world *simulation
	name  string
}

func (s storyWriter) Write(line []byte) (int, error) {
	s.world.logf("%s: %s", s.name, strings.TrimSpace(string(line)))
	return len(line), nil
}

// publish sends all messages at their times.
func (w *simulation) publish() {
	type publication struct {
		at       time.Duration
		message  *simMessage
		conflict bool
	}
	var all []publication
	for i := range w.schedule.messages {
		m := &w.schedule.messages[i]
		for _, at := range m.at {
			all = append(all, publication{at, m, false})
		}
		if m.conflict > 0 {
			all = append(all, publication{m.conflict, m, true})
		}
	}
	slices.SortStableFunc(all, func(a, b publication) int { return int(a.at - b.at) })
	for _, p := range all {
		w.Until(p.at)
		body := cmp.Or(p.message.body, "body of "+p.message.id)
		if p.conflict {
			if !w.awaitTried(p.message.id) {
				continue
			}
			body = "another body of " + p.message.id
		}
		w.publishOne(p.message, body, p.conflict)
	}
}

// awaitTried waits before a copy with another body is published, which could be the first else. False: it could for ever, as
// when a success was acknowledged without a record.
func (w *simulation) awaitTried(id string) bool {
	for range 100 {
		if w.isTried(id) {
			return true
		}
		time.Sleep(100 * time.Millisecond)
	}
	return false
}

// isTried reports whether a claim of an ID has led somewhere: it will not be forgotten.
func (w *simulation) isTried(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.history.Writes, func(write judge.Write) bool {
		return write.ID.Value == id && write.State != judge.Processing && write.State != judge.Absent
	})
}

func (w *simulation) publishOne(m *simMessage, body string, conflict bool) {
	w.mu.Lock()
	at := len(w.history.Publications)
	w.history.Publications = append(w.history.Publications, judge.Publication{
		ID: judge.ID{Queue: world.Queue, Value: m.id}, At: time.Now(), Payload: judge.Payload{Body: body}, Destiny: m.destiny, Conflict: conflict,
	})
	w.mu.Unlock()
	confirmed := func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.history.Publications[at].Confirmed = true
	}
	for !w.Broker.Publish(world.Queue, m.id, []byte(body), confirmed) {
		time.Sleep(100 * time.Millisecond)
	}
	w.logf("published %s: %s", m.id, body)
}
