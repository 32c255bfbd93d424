package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/wait"
)

// IdleLimit is the time after which an unused console ends. A console that kubectl exec has left behind would otherwise
// stay in the sidecar's container.
const IdleLimit = time.Hour

// ErrIdle is returned by Serve when the console was not used for IdleLimit.
var ErrIdle = errors.New("the console was not used for an hour")

// Options configure New.
type Options struct {
	Queues []config.Queue
	From   string       // overrides DEADLETTER_QUEUE
	Log    *slog.Logger // gets a line for each dead letter that is changed
	Store  *dedup.Store // if nil, records cannot be looked up

	Process *adminclient.Process // if nil, retries are counted but not listed

	SaveOriginals bool // before an edit or a “Mark as done”, export the dead letters to the current folder
}

// Console serves the web pages for the dead letters of some queues.
type Console struct {
	cfg    *config.Config
	access access
	queues []*queue
	store  *dedup.Store
	tasks  taskRunner
	plans  planStore

	comparisons comparisonStore

	process *adminclient.Process

	lastUsed atomic.Int64 // when the last request came or task ran, in Unix nanoseconds
}

// queue is a source queue with its dead letters.
type queue struct {
	config.Queue
	deadLetters *deadletters.Queue // nil if openErr is set
	openErr     error              // why the dead letters cannot be located
	envFile     string             // for the commands that pages show

	log           *slog.Logger
	saveOriginals bool
	unconfirmed   unconfirmedSends
	undos         undoStore
}

// New returns a console that has not connected to anything.
func New(cfg *config.Config, options Options) *Console {
	c := &Console{
		cfg:     cfg,
		access:  newAccess(),
		tasks:   taskRunner{turn: make(wait.Semaphore, 1)},
		store:   options.Store,
		process: options.Process,
	}

	for _, settings := range options.Queues {
		deadLetters, err := deadletters.Open(cfg, settings, deadletters.Options{
			From:  options.From,
			Log:   options.Log,
			Store: options.Store,
		})
		c.queues = append(c.queues, &queue{
			Queue: settings, deadLetters: deadLetters, openErr: err, envFile: cfg.EnvFile, saveOriginals: options.SaveOriginals,
			log: cmp.Or(options.Log, slog.New(slog.DiscardHandler)),
		})
	}

	return c
}

// URL returns the address, including the access token, that the operator must open in a browser.
func (c *Console) URL(listening net.Addr) string {
	return fmt.Sprintf("http://%s%s/?token=%s", listening, c.access.root, c.access.token)
}

// Serve answers requests until ctx ends or the console is idle (ErrIdle). It then cancels its tasks and waits for them.
func (c *Console) Serve(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler:           c.routes(),
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    128 << 10, // for an address with the ticks of all pages
	}
	serveErr := make(chan error, 1)
	go func() { serveErr <- server.Serve(listener) }()

	err := c.supervise(ctx, serveErr)

	_ = server.Close()
	c.tasks.close()

	return err
}

// supervise blocks until the console must end: ctx has ended, the server has failed, or the console is idle.
// The result is nil only if ctx has ended.
func (c *Console) supervise(ctx context.Context, serveErr <-chan error) error {
	c.lastUsed.Store(time.Now().UnixNano())
	ticks := time.Tick(time.Minute)

	for {
		select {
		case <-ctx.Done():
			return nil

		case err := <-serveErr:
			return fmt.Errorf("serve the console: %w", err)

		case now := <-ticks:
			if c.tasks.running() != nil { // a running task counts as use
				c.lastUsed.Store(now.UnixNano())
			}

			lastUsed := time.Unix(0, c.lastUsed.Load())
			if now.Sub(lastUsed) >= IdleLimit {
				return ErrIdle
			}
		}
	}
}

// requestedQueue returns the queue that the parameter "queue" names. It fails if the console has no such queue, or
// cannot locate the queue's dead letters.
func (c *Console) requestedQueue(r *http.Request) (*queue, error) {
	name := r.Form.Get("queue")
	for _, q := range c.queues {
		if q.Name == name {
			return q, q.openErr
		}
	}

	text := fmt.Sprintf("this console has no queue %q: choose one on the first page", name)
	return nil, output.NotFoundError{Text: text}
}
