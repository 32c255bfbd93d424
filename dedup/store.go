package dedup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// ErrClosed is returned by every batched operation after Close.
var ErrClosed = errors.New("the claim store is closed")

// ErrForeignRecord is wrapped by the error of an operation whose key holds garbage or another program's data.
// The store and all other keys work. The error lasts until the key is deleted or expires.
var ErrForeignRecord = errors.New("the key does not hold a rabbitonce record: delete it, or use a separate DEDUP_PREFIX")

// Store keeps the records of all queues of a process. It is safe for concurrent use.
//
// A new kind of store does not replace this type. It implements the interfaces in backend.go.
type Store struct {
	backend        backend
	batcher        *batcher
	renewer        *renewer
	async          *asyncRequests
	restorer       *restorer // nil unless the store is Redis
	metrics        *metrics
	reportCleaning func(error) // may be nil
	closeOnce      func() error
}

// Option configures a Store.
type Option func(*Store)

// WithRegisterer registers the store's metrics.
func WithRegisterer(r prometheus.Registerer) Option {
	return func(s *Store) { r.MustRegister(s.metrics.claimSeconds, s.metrics.leaseLost, s.metrics.operations) }
}

// WithCleaningReport calls report after each removal of a database's expired rows, with the removal's error or nil.
// Calls do not overlap.
func WithCleaningReport(report func(error)) Option {
	return func(s *Store) { s.reportCleaning = report }
}

// New returns the configured store. It does not connect.
func New(cfg Config, opts ...Option) (*Store, error) {
	backend, err := newBackend(cfg)
	if err != nil {
		return nil, err
	}

	return newStore(backend, opts), nil
}

// NewMemory returns a store that keeps its records in this process.
func NewMemory(opts ...Option) *Store { return newStore(newMemory(), opts) }

// newStore adds batching, lease renewal and metrics to a backend.
func newStore(backend backend, opts []Option) *Store {
	batcher := newBatcher(backend)
	metrics := newMetrics()
	renewer := newRenewer(batcher, metrics)
	store := &Store{
		backend: backend,
		batcher: batcher,
		renewer: renewer,
		async:   newAsyncRequests(batcher, metrics),
		metrics: metrics,
		closeOnce: sync.OnceValue(func() error {
			batcher.close()
			renewer.repairs.Wait()
			return backend.close()
		}),
	}
	if redis, isRedis := backend.(*redisBackend); isRedis {
		store.restorer = newRestorer(redis, batcher, renewer)
		renewer.repair = store.restorer.markAfter
	}

	for _, apply := range opts {
		apply(store)
	}
	return store
}

// Run renews leases and removes a database's expired rows until the context ends, then closes the store.
// End the context only after the last operation.
func (s *Store) Run(ctx context.Context) error {
	var cleaning sync.WaitGroup
	if cleaner, ok := s.backend.(cleaningBackend); ok {
		cleaning.Go(func() { cleaner.keepClean(ctx, s.reportCleaning) })
	}

	s.renewer.run(ctx)
	cleaning.Wait()

	return s.Close()
}

// Close refuses new operations and renewals, waits for those in flight and closes the connections. It is idempotent.
func (s *Store) Close() error { return s.closeOnce() }

// do runs one operation and waits for its reply. If the context ends after the operation was sent, the operation may
// still take effect.
func (s *Store) do(ctx context.Context, op operation) (reply, error) {
	req, err := s.batcher.start(ctx, op)
	if err != nil {
		return reply{}, s.countAndWrap(&op, err)
	}

	result, err := s.batcher.await(ctx, req)
	return result, s.countAndWrap(&op, err)
}

// countAndWrap counts a finished operation in the metrics, and returns its error, if any, with the operation's name.
func (s *Store) countAndWrap(op *operation, err error) error {
	s.metrics.count(op.kind, err)
	return op.wrapError(err)
}

// wrap prefixes an error with the action that failed. It returns nil for nil.
func wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", action, err)
}

// firstError returns the first error that is not nil, or nil if there is none.
func firstError(errs []error) error { return cmp.Or(errs...) }
