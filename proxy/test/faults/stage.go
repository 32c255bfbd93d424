package faults

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// stage is all that a run needs: the servers, the processes and what stands between them.
type stage struct {
	servers  *testkit.Servers
	mix      mix
	service  *service
	books    *books // nil unless the search is a query
	wire     *wire
	prober   *prober
	store    store
	log      changeLog
	replicas []*replica
	listings listings
	pauses   pauseLog
	rest     map[string]vitals // of each process that was measured, when it first was at rest
	parked   float64           // messages that the last replica has moved to wait queues
	dir      string            // of the clocks
	logf     func(format string, args ...any)
}

// programs are what the processes run. Only the clock of the first one can jump, if that has a program.
type programs struct {
	binary, jumping string
	released        string            // if set, what the last process runs
	settings        map[string]string // beside those of environment
	mix             mix
	store           string // FAULTS_STORE
}

// storeArgs keep the store's log in one file.
var storeArgs = []string{"--auto-aof-rewrite-percentage", "0"}

// brokerArgs have a wait queue try again soon when the queue it leads to was not there, as after a restart. By default that
// takes three minutes.
var brokerArgs = []string{"-rabbit", "dead_letter_worker_publisher_confirm_timeout", "5000"}

// newStage starts n processes.
func newStage(servers *testkit.Servers, run programs, n int, logf func(string, ...any)) (*stage, error) {
	store, log, err := openStore(run.store, servers.Redis)
	if err != nil {
		return nil, err
	}
	s := &stage{
		servers: servers, mix: run.mix, logf: logf, wire: &wire{}, rest: map[string]vitals{},
		store: store, log: log, listings: listings{binary: run.binary},
	}
	if err := s.open(run, n); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *stage) open(run programs, n int) error {
	if err := addUser(s.servers.Broker); err != nil {
		return err
	}
	if err := s.declare(); err != nil {
		return err
	}
	var err error
	if s.mix.searchSQL {
		if s.books, err = openBooks(); err != nil {
			return err
		}
		maps.Copy(run.settings, s.books.settings())
	}
	if s.service, err = startService(s.books); err != nil {
		return err
	}
	if s.prober, err = newProber(s.service.Addr); err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp("", "rabbitonce-faults-"); err != nil {
		return err
	}
	for i := range n {
		r, err := s.newReplica(fmt.Sprintf("r%d", i+1), run)
		if err != nil {
			return err
		}
		s.replicas = append(s.replicas, r)
		if i == n-1 && run.released != "" {
			r.binary = run.released
			r.logsIn = false // it may refuse those settings
		}
		if i == 0 && run.jumping != "" {
			r.binary, r.clock = run.jumping, filepath.Join(s.dir, "clock")
			if err := r.setClock(0); err != nil {
				return err
			}
		}
		if err := r.start(); err != nil {
			return err
		}
	}

	// On a busy machine the first faults would otherwise hit no work, or the only consumer of an auto-delete queue.
	return s.awaitConsumers()
}

// declare recreates all queues. The wait queues are as the program would declare them: one that it declares just before the
// broker is killed can be without a leader for ever, see SettlingTime in proxy/broker/publish.
func (s *stage) declare() error {
	client, err := testkit.Dial(s.servers.Broker.URL)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	for _, q := range (mix{jobs: true}).queues() { // an earlier stage may have had more
		for _, name := range allQueues(q) {
			if err := client.Delete(name); err != nil {
				return err
			}
		}
	}
	if err := s.setLimit(client); err != nil {
		return err
	}
	for _, q := range s.mix.queues() {
		err := errors.Join(s.mix.declareSource(s.servers.Broker, client, q), client.DeclareQuorum(deadLetters(q), nil))
		for name, step := range waitQueues(q) {
			err = errors.Join(err, client.DeclareQuorum(name, amqp.Table{
				"x-message-ttl": step.Milliseconds(), "x-dead-letter-exchange": "", "x-dead-letter-routing-key": q,
				"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish",
			}))
		}
		if err != nil {
			return err
		}
	}
	time.Sleep(2 * time.Second)
	return nil
}

func deadLetters(queue string) string { return queue + ".dead" }

// waitSteps are the delays of the wait queues: for RETRY_HOLD, for RETRY_BACKOFF, and for messages that were redelivered too often.
var waitSteps = []time.Duration{hold, 2 * time.Second, 30 * time.Second}

// waitQueues returns the message TTL of each by its name. A work queue is one of them.
func waitQueues(queue string) map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, step := range waitSteps {
		all[fmt.Sprintf("%s.wait.%v", queue, step)] = step
	}
	if hasJobs(queue) {
		all[queue+".work"] = workQueueTTL
	}
	return all
}

func allQueues(queue string) []string {
	return slices.AppendSeq([]string{queue, deadLetters(queue)}, maps.Keys(waitQueues(queue)))
}

func (s *stage) newReplica(name string, run programs) (*replica, error) {
	r := &replica{name: name, binary: run.binary, settings: run.settings, searches: s.mix.search, logsIn: s.mix.login}
	var brokerErr, storeErr, serviceErr, addrErr error
	if s.mix.jobs {
		r.sidecarAddr, r.releaseAddr, addrErr = testkit.ReserveAddr()
		s.service.jobs.addSidecar(r.sidecarAddr)
	}
	r.broker, brokerErr = testkit.NewFaultProxy(s.servers.Broker.Addr, testkit.AMQP)
	r.store, storeErr = testkit.NewFaultProxy(s.store.addr, s.store.protocol)
	r.service, serviceErr = testkit.NewFaultProxy(s.service.Addr, testkit.Raw)
	if err := errors.Join(brokerErr, storeErr, serviceErr, addrErr); err != nil {
		return nil, errors.Join(err, r.close())
	}
	r.brokerURL, r.storeURL = s.servers.Broker.URLVia(r.broker.Addr), s.store.urlVia(r.store.Addr)
	s.wire.watch(r.service)
	return r, nil
}

func (s *stage) close() error {
	err := s.clearLimit()
	for _, r := range s.replicas {
		err = errors.Join(err, r.close())
	}
	if s.prober != nil {
		err = errors.Join(err, s.prober.close())
	}
	if s.service != nil {
		err = errors.Join(err, s.service.Close())
		s.service.jobs.crash()
	}
	if s.books != nil {
		err = errors.Join(err, s.books.close())
	}
	if s.dir != "" {
		err = errors.Join(err, os.RemoveAll(s.dir))
	}
	return errors.Join(err, s.store.close())
}

// collect reads the dead letters, and what was left in other queues.
func (s *stage) collect() (letters []check.Letter, left []check.Left, err error) {
	client, err := testkit.Dial(s.servers.Broker.URL)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = client.Close() }()
	for _, q := range s.mix.queues() {
		for _, name := range allQueues(q) {
			messages, err := s.mix.drain(client, name)
			if err != nil {
				return nil, nil, err
			}
			for _, m := range messages {
				id := check.ID{Queue: q, Value: m.MessageId}
				if name == deadLetters(q) {
					letters = append(letters, letterOf(id, m))
				} else {
					left = append(left, check.Left{ID: id, In: name})
				}
			}
		}
	}
	return letters, left, nil
}

// keys are the records' names in the store, which only the program itself knows how to write.
func keys(publications []check.Publication) map[string]check.ID {
	ids := map[string]check.ID{}
	for _, p := range publications {
		ids[id.Key("rabbitonce", "//"+p.ID.Queue, id.ID{Value: p.ID.Value})] = p.ID
	}
	return ids
}

// processes returns those of all replicas since the last time.
func (s *stage) processes() ([]check.Process, error) {
	var all []check.Process
	var errs []error
	for _, r := range s.replicas {
		lives, err := r.take()
		all, errs = append(all, lives...), append(errs, err)
	}
	return slices.Clip(all), errors.Join(errs...)
}
