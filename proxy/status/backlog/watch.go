package backlog

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
)

// longestGap is how long a verdict outlasts rounds that cannot be judged, as while a new replica has shared nothing yet.
const longestGap = 2 * time.Minute

// Peers are the consumers of a queue besides this replica.
type Peers struct {
	Unregistered int  // consumers that belong to no running replica
	CutOff       int  // consumers of silent replicas that may be running without the store
	Lingering    int  // consumers of replicas that died so recently that the broker may still count them
	AnyUnpaused  bool // of the running replicas

	Work        Work // of the running replicas
	WorkUnknown bool // one that consumes has not shared its work
}

// Replicas is the list of a queue's replicas.
type Replicas interface {
	ShareWork(ctx context.Context, work Work, subscribed bool) error
	Compare(ctx context.Context) (Comparison, error)
	// ReadPeers explains the consumers that the broker counts besides those of this replica.
	ReadPeers(ctx context.Context, consumers int) (Peers, error)
}

// Options connect a Watch to its pipeline.
type Options struct {
	Queue    *config.Queue
	Log      *slog.Logger
	Replicas Replicas
	Activity func() Activity

	// CountWithStandbys counts the consumers if AMQP leaves out the standbys, and there is another way. Otherwise it
	// returns 0.
	CountWithStandbys func(ctx context.Context) int
	// CountAcks returns how many messages of the queue any consumer has acknowledged, or 0 if that is unknown.
	CountAcks func(ctx context.Context) int64
	// SawStranger is called from the second round on that finds a consumer that is no replica. It may be nil.
	SawStranger func()
	// Counted is told each count of the broker. It may be nil.
	Counted func(ready, consumers int)
}

// count is an answer of the broker.
type count struct {
	at        time.Time
	ready     int
	consumers int
	hasFallen bool // ready, at any time since the previous round
}

// Watch judges one queue. It is safe for concurrent use.
type Watch struct {
	opts Options

	mu           sync.Mutex
	latest       count
	report       Report
	disagreement disagreement

	// Owned by the running round:
	meter     meter
	trend     trend
	stall     stall
	strangers strangers
	shortfall shortfall
	acks      int64 // at the latest reading
}

// NewWatch returns a watch that knows nothing yet. Add it to a Monitor.
func NewWatch(opts Options) *Watch {
	length := windowLength(opts.Queue)

	return &Watch{
		opts:  opts,
		meter: meter{maxAttempts: opts.Queue.Retry.MaxAttempts, throughput: window{length: length}},
		trend: trend{ready: window{length: length}},
	}
}

// windowLength returns a time within which a sound replica finishes at least one message of a backlog.
func windowLength(queue *config.Queue) time.Duration {
	length := max(shortestWindow, queue.Forward.Timeout, queue.Forward.WorkMax)
	if rate := queue.Forward.Rate; rate > 0 {
		length = max(length, time.Duration(float64(time.Second)/rate))
	}
	return length
}

// NoteCount takes a count of the broker. The Monitor adds one only for a queue that has no recent one.
func (w *Watch) NoteCount(ready, consumers int) {
	if w.opts.Counted != nil {
		w.opts.Counted(ready, consumers)
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	hasFallen := w.latest.hasFallen || ready < w.latest.ready
	w.latest = count{at: time.Now(), ready: ready, consumers: consumers, hasFallen: hasFallen}
}

// Report returns the result of the latest round.
func (w *Watch) Report() Report {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.disagreement.addTo(w.report)
}

func (w *Watch) needsCount() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return time.Since(w.latest.at) >= RoundInterval/2
}

func (w *Watch) takeCount() count {
	w.mu.Lock()
	defer w.mu.Unlock()

	latest := w.latest
	w.latest.hasFallen = false
	return latest
}

// round shares this replica's work, and judges the queue. seeksStandbys says that it is this queue's turn to look for
// consumers that AMQP leaves out.
func (w *Watch) round(ctx context.Context, seeksStandbys bool) {
	activity := w.opts.Activity()
	latest := w.takeCount()

	lacksLeader := latest.ready == 0 && latest.consumers == 0 && activity.Consumers > 0
	isCounted := time.Since(latest.at) < RoundInterval && !lacksLeader

	work := w.meter.measure(activity, isCounted && latest.ready == 0)
	if err := w.opts.Replicas.ShareWork(ctx, work, activity.Subscribed); err != nil {
		w.opts.Log.Debug("the replica's work could not be shared", "error", err.Error())
	}

	if !isCounted {
		w.strangers.judge(Peers{})
		w.trend.skip()
		w.stall.skip(work.Moved)
		w.publish(nil)
		return
	}

	if seeksStandbys || w.strangers.areSuspected() {
		latest.consumers = max(latest.consumers, w.opts.CountWithStandbys(ctx))
	}

	peers := w.readPeers(ctx, latest, activity)
	w.strangers.judge(peers)
	if w.strangers.wereSeenTwice() && w.opts.SawStranger != nil {
		w.opts.SawStranger()
	}
	w.judgeBacklog(ctx, latest, activity, work, peers)
	w.publish(&latest.ready)
}

// readPeers asks the store only if the answer can matter.
func (w *Watch) readPeers(ctx context.Context, latest count, own Activity) Peers {
	others := latest.consumers - own.Consumers
	if latest.ready == 0 && others <= 0 {
		return Peers{}
	}

	peers, err := w.opts.Replicas.ReadPeers(ctx, others)
	if err != nil {
		w.opts.Log.Debug("the other replicas could not be read", "error", err.Error())
		return Peers{WorkUnknown: true}
	}
	return peers
}

func (w *Watch) judgeBacklog(ctx context.Context, latest count, own Activity, ownWork Work, peers Peers) {
	work := ownWork.Plus(peers.Work)
	allPaused := own.Paused && !peers.AnyUnpaused

	// Replicas that get none of the ready messages may stand by for a consumer that the broker's count hides.
	replicasAreServed := work.HoldsMessages || work.Moved
	strangerMayWork := peers.Unregistered > 0 || !replicasAreServed

	switch {
	case latest.ready == 0 || allPaused:
		w.trend.reset()
		w.stall.reset()
	case peers.WorkUnknown:
		w.trend.skip()
		w.stall.skip(work.Moved || strangerMayWork && latest.hasFallen)
	case strangerMayWork: // its speed is unknown
		w.trend.skip()
		w.stall.judge(work.Moved || latest.hasFallen || w.readNewAcks(ctx))
	default: // a count that falls without the replicas' work shows only that messages expire
		w.trend.judge(float64(latest.ready), work.Rate)
		w.stall.judge(work.Moved)
	}
}

// readNewAcks reports whether messages were acknowledged since the last call. Only that tells a program that is
// overloaded from one that hangs.
func (w *Watch) readNewAcks(ctx context.Context) bool {
	acks := w.opts.CountAcks(ctx)
	if acks == 0 || acks == w.acks {
		return false
	}

	w.acks = acks
	return true
}

func (w *Watch) publish(ready *int) {
	report := Report{
		Ready:         ready,
		WorkSeconds:   math.Round(w.trend.workSeconds),
		FallingBehind: w.trend.isBehind,
		NotMoving:     w.stall.isConfirmed(),
		Working:       w.meter.isWorking(),
	}
	if report.NotMoving {
		report.WorkSeconds = 0
	}
	if w.opts.Queue.Dedup.Mode != dedup.ModeObserve {
		report.OtherConsumers = w.strangers.reported
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	w.report = report
}
