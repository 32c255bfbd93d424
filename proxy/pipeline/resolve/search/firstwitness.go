package search

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/wait"
)

// A search by ID may find an item that is older than the message: an order's row cannot prove "order.paid". So its first
// witness must be a success that it has missed before the request, and found afterwards. Between the two, that success is
// the nominee. A mark cannot be older than its message, and needs no such proof.
//
// An unknown outcome cannot take the place of that success. An outage of the service's database can hide an older item and
// fail the request at once. When it ends, the item seems to have come with the request.
//
// A request is sent whatever the look before it finds, and skipping a look only delays the first witness. So a search
// that keeps failing the proof gets few looks, and hardly slows the queue.
const (
	// After freeLooks, a replica looks once in lookInterval, or in intervalsPerLook of FORWARD_RATE if that is longer.
	freeLooks        = 10
	lookInterval     = time.Minute
	intervalsPerLook = 50

	// maxLookPause is how long a look, and so its message, waits for a rate limit before one request.
	maxLookPause = 3 * time.Second

	// A failed look that has taken longer than slowLook ends the free ones: a search that hangs would hold each message.
	slowLook = time.Second
)

// looks rations the searches before requests, and keeps what the latest has shown. It is safe for concurrent use.
type looks struct {
	mu       sync.Mutex
	count    int
	latestAt time.Time
	obstacle error // why the latest look with an answer cannot lead to a witness, or nil
}

// take reports whether another look may begin, and counts it.
func (l *looks) take(interval time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.count >= freeLooks && time.Since(l.latestAt) < interval {
		return false
	}

	l.count++
	l.latestAt = time.Now()
	return true
}

// spendFree leaves only the looks at intervals.
func (l *looks) spendFree() {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.count = max(l.count, freeLooks)
}

func (l *looks) note(obstacle error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.obstacle = obstacle
}

// whyNoWitness returns an error that wraps ErrNoWitness.
func (l *looks) whyNoWitness() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	return cmp.Or(l.obstacle, ErrNoWitness)
}

// lacksProof reports whether what the search finds may be older than the message.
func (r *Resolver) lacksProof() bool { return !r.byMark && !r.witnesses.exist.Load() }

// WantsLook reports whether the next request should be searched for before it is sent.
func (r *Resolver) WantsLook() bool {
	return r.lacksProof() && r.looks.take(max(lookInterval, intervalsPerLook*r.opts.Pacer.Interval()))
}

// Look searches for a request that is about to be sent, and returns true if its work is missing. It returns false without
// that search if a stored witness, or the nominee, makes it needless.
func (r *Resolver) Look(ctx context.Context, request *forward.Request) (isMissing bool) {
	terms, err := r.search.TermsOf(request)
	if err != nil {
		return false
	}
	if _, err := r.witnesses.load(ctx); err != nil || !r.lacksProof() {
		return false
	}

	began := time.Now()
	var found bool
	err = r.inOneSession(ctx, r.search.sentBy(sendLook, sendLook), func(search *Search) (err error) {
		if err := r.confirmNominee(ctx, search); err != nil || !r.lacksProof() {
			return err
		}

		found, err = findsInEitherOfTwo(ctx, search, terms)
		return err
	})

	switch {
	case errors.Is(err, ErrRateLimited):
		r.looks.note(errLookRefused)
		return false
	case err != nil && time.Since(began) > slowLook:
		r.looks.spendFree()
		return false
	case err != nil: // the background test reports a fault
		return false
	case !r.lacksProof():
		return false
	case !found:
		r.looks.note(nil)
		return true
	}

	r.looks.note(ErrFoundBefore)
	if r.witnesses.latest() == nil {
		r.report(ctx, ErrFoundBefore)
	}
	return false
}

// sendLook is the sender that sits out one short refusal. A look has several requests, so a rate limit without a burst
// would otherwise refuse every look.
func sendLook(ctx context.Context, request func(context.Context) error) error {
	err := request(ctx)
	retryAfter, isRefused := asRefusal(err)
	if !isRefused {
		return err
	}
	if retryAfter > maxLookPause {
		return ErrRateLimited
	}

	if err := wait.Sleep(ctx, max(retryAfter, firstPause)); err != nil {
		return err
	}

	err = request(ctx)
	if _, isRefused := asRefusal(err); isRefused {
		return ErrRateLimited
	}
	return err
}

// confirmNominee makes the nominee the first witness, if there is one and the search shows it. It fails only if further
// requests are pointless.
func (r *Resolver) confirmNominee(ctx context.Context, search *Search) error {
	nominee := r.witnesses.latest()
	if nominee == nil {
		return nil
	}

	_, err := r.findWitness(ctx, search, *nominee)
	if err == nil {
		r.report(ctx, nil)
	}
	if endsSearch(err) {
		return err
	}
	return nil
}

// findsInEitherOfTwo believes an empty answer only if it comes before and after a health check. An ended session, or a
// proxy whose service restarts, shows nothing either.
func findsInEitherOfTwo(ctx context.Context, search *Search, terms Terms) (bool, error) {
	found, err := search.Finds(ctx, terms)
	if err != nil || found {
		return found, err
	}

	if err := checkHealth(ctx, search); err != nil {
		return false, err
	}
	return search.Finds(ctx, terms)
}
