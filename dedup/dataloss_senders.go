package dedup

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup/id"
)

const (
	// sendersInterval is how often a replica renews its line in the list of senders, and looks for replicas that are gone.
	// It is shorter than silentAfter, so a replica that was taken for gone is listed again before its next request.
	sendersInterval = 20 * time.Second

	// doubtTime is how long a replica must have consumed before it unlists one that has died with Redis. By then the broker
	// has returned that replica's deliveries.
	doubtTime = 3 * time.Minute

	// leaveTimeout limits how long a store that hangs can delay a shutdown.
	leaveTimeout = time.Second
)

// Senders lists the replicas that may have requests in flight for one queue. If Redis and such a replica die together, no
// process is left to write its claims again, and only the broker's redelivered flag remains of them. The list shows when that
// flag must be believed: see [Senders.Doubt]. docs/model/crash.pml checks the rules.
//
// A replica is listed before its first request, and leaves as soon as it starts no further one (see also dataloss_senders_idle.go).
// Redis loses only its newest writes, so a list without a replica comes with all of that replica's claims. The check-ins cannot
// serve as this list. They belong to no queue, and must expire within minutes, whereas a host can be down for days.
//
// A clean restart leads to needless doubts if Redis stops first, the replica stops before Redis is back, and one of
// these holds:
//   - The broker stops first too.
//   - The queue has ORDERING, or its messages can expire.
//   - The replica holds redeliveries, as it does just after a restart or a pause.
//   - A replica restarts again within doubtTime.
//   - The replica was drained or paused, or the service was down, and Rest could not unlist it.
//
// A crash of Redis alone leads to doubts if its snapshot brings back a replica that has left. That line must count, because
// the replica may have been killed after leaving, and the claims of its last requests are lost too.
//
// If Redis restarts within about a minute after a replica was killed, that counts as dying together, and a restart of a
// replica in the next minutes leads to doubts too. So it can if Redis's scripts are flushed or evicted every few
// seconds.
//
// A nil *Senders stands for a store that needs no list. Senders is safe for concurrent use.
type Senders struct {
	restorer *restorer
	key      string
	own      sender
	onDoubt  func(atMost int)

	isLeaving atomic.Bool
	leave     func() bool               // runs once
	joinedAt  atomic.Pointer[time.Time] // nil until the replica is listed

	isResting  atomic.Bool   // see Rest
	hasClaimed atomic.Bool   // since Rest last found that it cannot work
	waking     chan struct{} // held by Rest and Wake, and taken before turn
	wokeAt     time.Time

	turn      chan struct{} // held while the list is changed, so that nothing lists this replica after Leave
	keptAt    time.Time     // when the line was last renewed
	goneSince map[string]time.Time

	mu      sync.Mutex
	since   time.Time // the start or loss that the other fields refer to
	isClear bool      // no listed replica has lost claims
	doubted int
}

// NewSenders returns the list of a consumer, or nil unless the store is Redis. The process must call [Store.Mark] regularly.
//
// held is how many deliveries this process can have sent without acking them. onDoubt is called with the first doubt after a crash.
func NewSenders(store *Store, prefix, consumer string, held int, onDoubt func(atMost int)) *Senders {
	if store == nil || store.restorer == nil {
		return nil
	}

	s := &Senders{
		restorer: store.restorer,
		key:      id.SendersKey(prefix, consumer),
		own:      sender{name: store.restorer.name, held: held},
		onDoubt:  onDoubt,
		waking:   make(chan struct{}, 1),
		turn:     make(chan struct{}, 1),
	}
	s.leave = sync.OnceValue(s.unlist)
	return s
}

// Keep lists this replica, and unlists those that are gone. Call it before the first request, and then every few seconds.
// consuming says that the queue's deliveries reach this replica.
func (s *Senders) Keep(ctx context.Context, consuming bool) error {
	if s == nil {
		return nil
	}

	s.turn <- struct{}{}
	defer func() { <-s.turn }()

	isDue := time.Since(s.keptAt) >= sendersInterval || s.restorer.lastLoss().After(s.keptAt)
	if s.isLeaving.Load() || !isDue {
		return nil
	}

	began := time.Now()
	list, err := s.join(ctx)
	if err == nil {
		err = s.sweep(ctx, list, consuming)
	}

	// A user who is denied the list is denied the markers too, which is reported and stops no work.
	if err != nil && !isPermissionDenied(err) {
		return wrap("list the replica as a sender", err)
	}

	s.keptAt = began
	return nil
}

// join lists this replica unless it rests, and returns the others. At first it also plants the canary, without which it would
// pass for dead.
func (s *Senders) join(ctx context.Context) ([]sender, error) {
	r := s.restorer

	if s.joinedAt.Load() == nil {
		keys, err := r.checkInKeys(ctx, s.key)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			if err := r.backend.plantCanary(ctx, key, r.name); err != nil {
				return nil, err
			}
		}
		s.joinedAt.Store(new(time.Now())) // before the write, whose reply may be lost
	}

	if s.isResting.Load() {
		return s.change(ctx, sender{})
	}
	return s.change(ctx, s.own)
}

// change changes the list, and returns the other replicas.
func (s *Senders) change(ctx context.Context, add sender, remove ...string) ([]sender, error) {
	list, err := s.restorer.backend.changeSenders(ctx, s.key, add, remove...)
	return slices.DeleteFunc(list, func(listed sender) bool { return listed.name == s.own.name }), err
}

// sweep unlists the replicas that were gone at the last sweep too: at once if Redis has their claims, and otherwise after doubtTime.
func (s *Senders) sweep(ctx context.Context, others []sender, consuming bool) error {
	var ended []string
	goneSince := map[string]time.Time{}

	for _, other := range others {
		if s.restorer.checksIn(other.name) {
			continue
		}

		since, wasGone := s.goneSince[other.name]
		if !wasGone || !consuming {
			since = time.Now()
		}
		goneSince[other.name] = since

		mayHaveLost, err := s.mayHaveLostClaims(ctx, other.name)
		if err != nil {
			return err
		}
		if wasGone && !mayHaveLost || time.Since(since) > doubtTime {
			ended = append(ended, other.name)
		}
	}
	s.goneSince = goneSince

	if len(ended) == 0 {
		return nil
	}
	_, err := s.change(ctx, sender{}, ended...)
	return err
}

// mayHaveLostClaims reports whether Redis can lack the last writes of a replica, which has not written them again.
func (s *Senders) mayHaveLostClaims(ctx context.Context, name string) (bool, error) {
	r := s.restorer

	keys, err := r.checkInKeys(ctx, s.key)
	if err != nil {
		return false, err
	}

	for _, key := range keys {
		hasCanary, err := r.backend.hasCanary(ctx, key, name)
		if err != nil {
			return false, err
		}
		if !hasCanary {
			return r.backend.syncPolicy(ctx) != "always", nil
		}
	}
	return false, nil
}

// Leave unlists this replica, and reports whether that has worked. Call it as soon as no further request can start: when a
// host shuts down, Redis is gone before the last answer. Only the first call writes.
func (s *Senders) Leave() (isUnlisted bool) {
	if s == nil {
		return true
	}

	s.isLeaving.Store(true)
	return s.leave()
}

func (s *Senders) unlist() bool {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()

	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return false
	}

	if s.joinedAt.Load() == nil {
		return true
	}

	// Until it has written its claims again, the replica's line stands for them.
	mayHaveLost, err := s.mayHaveLostClaims(ctx, s.own.name)
	if mayHaveLost && s.restorer.markAfter(ctx, time.Now()) == nil {
		mayHaveLost, err = s.mayHaveLostClaims(ctx, s.own.name)
	}
	if err != nil || mayHaveLost {
		return false
	}

	_, err = s.change(ctx, sender{}, s.own.name)
	return err == nil
}
