package world

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/kit/fakebroker"
	"rabbitonce/proxy/internal/kit/simnet"
	"rabbitonce/proxy/redrive"
)

// The default queue, and the addresses of the servers.
const (
	Queue             = "orders"
	DeadLetterQueue   = Queue + ".dead"
	BrokerAddress     = "broker:5672"
	ManagementAddress = "broker:15672"
	ServiceAddress    = "service:8080"
)

// Options are for New. The zero value is one queue with default settings, and a service that answers 200.
type Options struct {
	Environ []string // NAME=VALUE, which override the defaults
	Broker  fakebroker.Options
	Answer  func(Request) (status int) // of the service; it may sleep

	Latency func(way int) func() time.Duration // see simnet.New; nil: 100 µs
	Written func(dedup.Written)                // is told each change of a record
	Log     func(replica string) *slog.Logger  // nil: World.Logs has all lines from the level info
}

// World is the surroundings of the replicas. Its methods are safe for concurrent use.
type World struct {
	Broker *fakebroker.Broker // it has no queue yet
	Net    *simnet.Network
	Store  *dedup.Memory

	t       *testing.T
	options Options
	config  config.Config
	running sync.WaitGroup // replicas
	closing sync.Once

	mu        sync.Mutex
	replicas  []*Replica
	requests  []Request
	lines     []Line
	storeDown bool
}

// New returns a world without replicas. It has to be called in a bubble.
func New(t *testing.T, options Options) *World {
	t.Helper()
	cfg, problems := config.Parse(withDefaults(options.Environ)) // unlike Load, without reloads
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	cfg.Version = "simulated"
	if options.Latency == nil {
		options.Latency = func(int) func() time.Duration { return func() time.Duration { return 100 * time.Microsecond } }
	}
	w := &World{
		Broker: fakebroker.New(options.Broker), Net: simnet.New(options.Latency), Store: dedup.SharedMemory(options.Written),
		t: t, options: options, config: *cfg,
	}
	w.Net.Serve(BrokerAddress, w.Broker.Serve)
	w.Net.Serve(ManagementAddress, serveHTTP(w.Broker.Management()))
	w.Net.Serve(ServiceAddress, serveHTTP(w.service()))
	t.Cleanup(w.Close)
	return w
}

func withDefaults(environ []string) []string {
	defaults := []string{
		"RABBITMQ_URL=amqp://guest:guest@" + BrokerAddress + "/", "QUEUES=" + Queue, "DEDUP_STORE=memory",
		"FORWARD_URL=http://" + ServiceAddress + "/messages",
	}
	return append(slices.DeleteFunc(defaults, func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		return slices.ContainsFunc(environ, func(other string) bool { return strings.HasPrefix(other, name+"=") })
	}), environ...)
}

// configOf returns the settings of a process that runs on this host.
func (w *World) configOf(host string) *config.Config {
	cfg := w.config
	cfg.Queues = slices.Clone(cfg.Queues)
	cfg.SetBrokerDialer(func(ctx context.Context, address string, limit time.Duration) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return w.Net.Dial(ctx, host, address)
	})
	for i := range cfg.Queues {
		cfg.Queues[i].Forward.Dial = func(ctx context.Context, _, address string) (net.Conn, error) { return w.Net.Dial(ctx, host, address) }
	}
	return &cfg
}

// Publish puts a message into the default queue, and reports whether the broker confirmed it within a second.
func (w *World) Publish(id string) bool {
	confirmed := make(chan struct{})
	w.Broker.Publish(Queue, id, []byte("body of "+id), func() { close(confirmed) })
	return closedWithin(confirmed, time.Second)
}

// Redrive runs the command for the first queue. With DryRun it is a listing.
func (w *World) Redrive(options redrive.Options) (redrive.Report, error) {
	cfg := w.configOf("operator")
	r, err := redrive.Prepare(cfg.Queues[0], &options, answer.Syntax{Prefix: "--"})
	if err != nil {
		return redrive.Report{}, err
	}
	err = r.Run(context.Background(), cfg, &redrive.Output{Out: io.Discard, Notes: io.Discard})
	return r.Report, err
}

// SetDown begins or ends an outage of the server at an address: it refuses connections, and the open ones are cut. To stop the
// broker itself, use its Stop or Kill.
func (w *World) SetDown(address string, down bool) {
	w.Net.Refuse(address, down)
	if down {
		for _, leg := range w.Net.Legs("", address) {
			leg.Cut()
		}
	}
}

// SetStoreDown begins or ends an outage of the store, which keeps its records.
func (w *World) SetStoreDown(down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.storeDown = down
}

// lastWords is longer than any goroutine outlives its process.
const lastWords = 5 * time.Minute

// Close shuts the replicas down, and then the servers. The broker's queues can still be read.
func (w *World) Close() {
	w.closing.Do(func() {
		w.mu.Lock()
		replicas := w.replicas
		w.mu.Unlock()
		for _, r := range replicas {
			r.Terminate()
		}
		ended := make(chan struct{})
		go func() { defer close(ended); w.running.Wait() }()
		if !closedWithin(ended, time.Hour) { // heartbeats would go on for ever, and time with them
			stacks := make([]byte, 1<<20)
			panic(fmt.Sprintf("a replica does not end:\n%s", stacks[:runtime.Stack(stacks, true)]))
		}
		w.Broker.Close()
		w.Net.Wait()
		time.Sleep(lastWords)
	})
}

func closedWithin(c <-chan struct{}, limit time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(limit):
		return false
	}
}
