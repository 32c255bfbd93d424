package deadletters

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/internal/wait"
)

// The vocabulary of package letter.
type (
	Name     = letter.Name
	Names    = letter.Names
	Selector = letter.Selector
	Body     = letter.Body
)

// ParseName reads the text of a Name, or returns a UsageError.
func ParseName(text string) (Name, error) { return letter.ParseName(text) }

// Options are for Open. The zero value is valid.
type Options struct {
	From  string       // overrides DEADLETTER_QUEUE
	Log   *slog.Logger // gets one line for each dead letter that an action changes; nil: none
	Store *dedup.Store // nil: a call that needs records connects by the settings
}

// Queue is the dead letters of one source queue. It is safe for concurrent use: its calls take turns, so keep one for each queue.
type Queue struct {
	cfg   *config.Config
	queue config.Queue
	log   *slog.Logger
	store *dedup.Store
	turn  wait.Semaphore
}

// Open returns the dead letters of queue, one of cfg.Queues, or a UsageError. It does no I/O, and there is nothing to close.
func Open(cfg *config.Config, queue config.Queue, o Options) (*Queue, error) {
	queue, err := reader.Locate(queue, o.From, answer.OnCommandLine)
	if err != nil {
		return nil, err
	}
	return &Queue{cfg: cfg, queue: queue, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), store: o.Store, turn: make(wait.Semaphore, 1)}, nil
}

// Name returns the name of the source queue.
func (q *Queue) Name() string { return q.queue.Name }

// DeadLetterQueue returns the name of the queue that is read.
func (q *Queue) DeadLetterQueue() string { return q.queue.DeadLetterQueue }

// ReturnWarning says why the broker may drop a message that fails again after Retry or Edit, or returns "". Show it beforehand.
func (q *Queue) ReturnWarning(ctx context.Context) string {
	return policy.ReturnWarning(ctx, q.cfg, &q.queue)
}

// Progress is the state of a call.
type Progress struct {
	Read, Total int    // messages of the dead-letter queue; Total is 0 if unknown
	Changed     int    // by an action
	Waiting     string // why the broker blocks the call, or ""
}

// Watch is told the progress about once a second, never concurrently and never after the call has returned. It may be nil.
type Watch func(Progress)

// Reading describes one pass over the dead-letter queue.
type Reading struct {
	Read        int  `json:"read"`
	OtherQueues int  `json:"other_queues"` // of Read: they belong to another or an unknown queue
	Arrived     int  `json:"arrived"`      // dead-lettered during the pass, and left out
	Held        bool `json:"held"`         // another reader holds dead letters, which are left out. Show HeldNotice, never "none"
}

// HeldNotice explains Reading.Held.
const HeldNotice = reader.HeldNotice

// patience is how long a call waits for another reader to end.
const patience = 3 * time.Second

// ErrInterrupted is in the error of a call whose context has ended.
var ErrInterrupted = reader.ErrInterrupted

// read runs a pass when it is the call's turn. A missing dead-letter queue is an empty one.
func (q *Queue) read(ctx context.Context, pass *reader.Pass, watch Watch) (Reading, error) {
	if q.turn.Take(ctx) != nil {
		return Reading{}, ErrInterrupted
	}
	defer q.turn.Release()
	progress := watcher{watch: watch}
	pass.Queue, pass.Alarm, pass.Patience = q.queue, progress.setAlarm, patience
	pass.Progress = func(time.Duration) { progress.set(pass.LookedAt, pass.Letters, pass.Settled) }
	err := pass.Run(ctx, q.cfg)
	if errors.Is(err, reader.ErrNoQueue) && q.isConfigured() {
		err = nil
	}
	return Reading{Read: pass.LookedAt, OtherQueues: pass.OtherQueues, Arrived: pass.DiedSince, Held: pass.OtherReader}, err
}

// isConfigured reports whether the dead-letter queue is one that is declared with the first dead letter.
func (q *Queue) isConfigured() bool {
	configured, err := q.cfg.QueueNamed(q.queue.Name)
	return err == nil && configured.DeadLetterQueue == q.queue.DeadLetterQueue
}

// Depth counts the ready messages of the dead-letter queue without reading them. That includes copies and those of other queues.
// held is Reading.Held.
func (q *Queue) Depth(ctx context.Context) (ready int, held bool, err error) {
	source, _, err := reader.Connect(q.cfg, q.queue).OpenSource(ctx, q.queue.DeadLetterQueue)
	if broker.HasCode(err, broker.NotFound) && q.isConfigured() {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	defer source.Abort()
	defer context.AfterFunc(ctx, source.Abort)()
	return source.Announce(ctx, patience/10)
}
