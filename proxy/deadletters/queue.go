package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/members"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/wait"
)

// Options configure Open. The zero value is valid.
type Options struct {
	From  string       // overrides DEADLETTER_QUEUE
	Log   *slog.Logger // gets one line for each dead letter that an action changes; may be nil
	Store *dedup.Store // if nil, a call that needs records opens the configured store
	Warn  func(string) // gets each Scan.RepublishedNotice, also of a call that fails; if nil, Log does

	Syntax    output.Syntax // for the options that errors name; the default is output.OnCommandLine
	MustExist bool          // a missing DEADLETTER_QUEUE is an error, and not an empty queue
}

// Queue gives access to the dead letters of one source queue. It is safe for concurrent use. Its calls read the
// dead-letter queue one at a time, so use a single Queue for each source queue.
type Queue struct {
	cfg      *config.Config
	settings config.Queue // of the source queue
	policies *policy.BriefReader
	log      *slog.Logger
	warn     func(string)
	store    *dedup.Store
	passLock wait.Semaphore // held during a pass

	syntax      output.Syntax
	mustExist   bool
	forDeletion bool
}

// Open returns the dead letters of queue, one of cfg.Queues, or a UsageError. It does no I/O, and there is nothing to
// close.
func Open(cfg *config.Config, queue config.Queue, options Options) (*Queue, error) {
	syntax := cmp.Or(options.Syntax, output.OnCommandLine)
	settings, err := reader.Locate(queue, options.From, syntax)
	if err != nil {
		return nil, err
	}

	log := cmp.Or(options.Log, slog.New(slog.DiscardHandler))
	warn := options.Warn
	if warn == nil {
		warn = func(notice string) {
			log.Warn("reading has republished messages", "queue", settings.Name, "hint", notice)
		}
	}

	return &Queue{
		cfg:      cfg,
		settings: settings,
		policies: policy.NewBriefReader(cfg, settings),
		log:      log,
		warn:     warn,
		store:    options.Store,
		passLock: make(wait.Semaphore, 1),

		syntax:    syntax,
		mustExist: options.MustExist,
	}, nil
}

// Name returns the name of the source queue.
func (q *Queue) Name() string { return q.settings.Name }

// DeadLetterQueue returns the name of the queue that is read.
func (q *Queue) DeadLetterQueue() string { return q.settings.DeadLetterQueue }

// Retention returns how long the store keeps the records of the source queue.
func (q *Queue) Retention() time.Duration { return q.settings.Dedup.Retention }

// CanRecordSuccess reports whether MarkDone can reach the records. Those in memory belong to the running process.
func (q *Queue) CanRecordSuccess() bool {
	return q.store != nil || q.cfg.Dedup.Store != dedup.StoreMemory
}

// ReturnWarning says why the broker may drop a message that fails again after Retry or Edit, or returns "".
// Show the warning before those actions.
func (q *Queue) ReturnWarning(ctx context.Context) string {
	return q.policies.ReturnWarning(ctx)
}

// Depth counts the ready messages of the dead-letter queue without reading them. The count includes copies and the dead
// letters of other source queues. held is true if another reader may hold further messages.
func (q *Queue) Depth(ctx context.Context) (ready int, held bool, err error) {
	name := q.settings.DeadLetterQueue
	client := reader.Connect(q.cfg, q.settings)
	broker.AvoidCutOffHosts(ctx, client, "redrive", name)

	source, _, err := client.OpenSource(ctx, name)
	if broker.EndReasonOf(err) == broker.EndQueueMissing && q.isDeclaredOnDemand() {
		return 0, false, nil // nothing was dead-lettered yet
	}
	if err != nil {
		return 0, false, err
	}
	defer source.Abort()

	cancelAbort := context.AfterFunc(ctx, source.Abort)
	defer cancelAbort()

	// Announce makes this reader known, waits briefly for another reader to end, and counts the messages.
	ready, held, err = source.Announce(ctx, reader.OtherReaderTimeout/10)
	if err != nil || ready > 0 || held {
		return ready, held, err
	}

	if outage := policy.ReadOutage(ctx, q.cfg, name); outage != "" {
		return 0, false, fmt.Errorf("the queue %s is down, because %s: %s", name, outage, members.DownRemedy)
	}
	return 0, false, nil
}

// Scan says how much of the dead-letter queue a pass has covered.
type Scan struct {
	Read        int `json:"read"`
	OtherQueues int `json:"other_queues"` // how many of Read belong to another or an unknown queue
	Arrived     int `json:"arrived"`      // dead-lettered during the pass, and left out

	Length      int `json:"-"` // of the queue at the start
	NotSelected int `json:"-"` // how many of Read are of this queue, and were skipped
	MovedToEnd  int `json:"-"` // still in the queue, but not in their old place

	Unsearched int              `json:"unsearched,omitempty"` // left out because their bodies could not be searched for a text
	LeftOut    []letter.LeftOut `json:"left_out,omitempty"`   // of an action, because their work may be done, or may not
	List       *ListReport      `json:"list,omitempty"`       // nil without Selector.List

	RecordProblem string `json:"record_problem,omitempty"` // why a list may not mark all that have succeeded since

	// Held is true if another reader holds dead letters, which the pass has not seen. Show HeldNotice then, and never
	// say that there are no dead letters.
	Held bool `json:"held"`

	// Delayed is true if the queue hides dead letters for a while after they were read. Show DelayedNotice then.
	Delayed bool `json:"delayed,omitempty"`

	OtherQueuesNotice string `json:"-"` // see reader.Pass.OtherQueuesNotice
	UnownedNotice     string `json:"-"` // see reader.Pass.UnownedNotice
	RepublishedNotice string `json:"-"` // see reader.Pass.RepublishedNotice
}

// CountLeftOut returns the number of dead letters in LeftOut.
func (s Scan) CountLeftOut() (count int) {
	for _, some := range s.LeftOut {
		count += some.Count
	}
	return count
}

// noLimit makes browse read the whole queue.
const noLimit = 0

// browse calls visit for the first limit selected dead letters, copies included. It leaves all of them in the queue.
// A twin has the answer of its original: see letter.TwinFinder.
func (q *Queue) browse(
	ctx context.Context, selector letter.Selector, limit int, onProgress ProgressFunc, visit func(republish.DeadLetter) error,
) (Scan, error) {
	sieve := q.newSieve(selector)
	return q.browseStored(ctx, sieve, limit, onProgress, func(dead republish.DeadLetter) error {
		return visit(sieve.twins.WithAnswer(dead))
	})
}

// browseStored selects like browse, but gives visit each dead letter as it is stored.
func (q *Queue) browseStored(
	ctx context.Context, sieve *sieve, limit int, onProgress ProgressFunc, visit func(republish.DeadLetter) error,
) (Scan, error) {
	var selected int
	var visitErr error

	// visitSelected reports whether it has visited any.
	visitSelected := func(deadLetters []republish.DeadLetter) (visited bool) {
		for _, dead := range deadLetters {
			isAtLimit := limit != noLimit && selected == limit
			if isAtLimit || visitErr != nil {
				break
			}

			if sieve.selects(dead) {
				selected++
				visitErr = visit(dead)
				visited = true
			}
		}
		return visited
	}

	// The pass keeps every dead letter, so it need not know which was visited: only when to stop.
	ahead := lookahead{twins: sieve.twins}
	names := sieve.selector.Names
	plan := reader.Plan{
		ReadOnly:   true,
		CannotLoop: true,
		Limit:      limit,
		Selects: func(dead republish.DeadLetter) bool {
			sieve.see(dead)
			if len(names) == 0 || names[letter.NameOf(dead)] { // others must not delay a named one
				ahead.add(dead)
			}
			return visitSelected(ahead.takeReady())
		},
		Visit: func(republish.DeadLetter) (reader.Step, error) { return reader.Keep(), visitErr },
	}

	scan, err := q.runPass(ctx, &reader.Pass{Plan: plan}, onProgress)
	visitSelected(ahead.waiting)
	err = cmp.Or(err, visitErr)

	sieve.report(&scan)
	return scan, err
}

// runPass waits until no other call of q reads the dead-letter queue, and then makes one pass over it.
func (q *Queue) runPass(ctx context.Context, pass *reader.Pass, onProgress ProgressFunc) (Scan, error) {
	if err := q.passLock.Take(ctx); err != nil {
		return Scan{}, reader.ErrInterrupted
	}
	defer q.passLock.Release()

	progress := progressReporter{onProgress: onProgress}
	pass.Queue = q.settings
	pass.Policies = q.policies
	pass.ForDeletion = q.forDeletion
	pass.Alarm = progress.setAlarm
	pass.Progress = func() {
		progress.setCounts(pass.LookedAt, pass.Total, pass.Settled)
	}

	err := pass.Run(ctx, q.cfg)
	if errors.Is(err, reader.ErrNoQueue) && !q.mustExist && q.isDeclaredOnDemand() {
		err = nil // nothing was dead-lettered yet
	}

	republished := pass.RepublishedNotice()
	if republished != "" {
		q.warn(republished)
	}

	return Scan{
		Read:        pass.LookedAt,
		Length:      pass.Total,
		NotSelected: pass.NotSelected,
		MovedToEnd:  pass.MovedToEnd,
		OtherQueues: pass.OtherQueues,
		Arrived:     pass.Arrived,
		Held:        pass.OtherReader,
		Delayed:     pass.Delayed,

		OtherQueuesNotice: pass.OtherQueuesNotice(),
		UnownedNotice:     pass.UnownedNotice(),
		RepublishedNotice: republished,
	}, err
}

// isDeclaredOnDemand reports whether q reads the configured dead-letter queue. rabbitonce declares that queue with the
// first dead letter, so it counts as empty while it is missing.
func (q *Queue) isDeclaredOnDemand() bool {
	configured, err := q.cfg.QueueNamed(q.settings.Name)
	return err == nil && configured.DeadLetterQueue == q.settings.DeadLetterQueue
}
