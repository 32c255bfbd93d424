package verify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/internal/tools/verify/testdb"
)

const (
	// arrivalTime is how long a second request may take to reach the database, beyond a multiple of the usual time.
	arrivalTime = 2 * time.Second
	// maxMisses is how often a trial waits in vain for its first meeting.
	maxMisses = 3

	burstSize        = 60
	burstConcurrency = 4
	// crowdConcurrency exceeds the usual size of a pool, which is 10.
	crowdConcurrency = 20
)

var errNeverMet = errors.New("a second request does not reach the database while the first one runs: " +
	"give the service more workers and connections, or start a second process and name it with --second-url")

var errSecondWaits = errors.New("a request to --second-url does not reach the database while the first one runs: " +
	"give each process its own workers and connections. If all replicas share a lock on purpose, " +
	"add --skip neighbours,overtake")

// race is a trial in which a second request meets a held one.
type race struct {
	*run
	meetings, misses int
	deferredAt       []testdb.Point // in the work tables: a copy was told to come again
}

func (r *run) tryOvertake(ctx context.Context) error {
	race := &race{run: r}
	if err := r.atEach(ctx, r.points, race.overtake, testdb.Continue); err != nil {
		return err
	}
	if err := r.atEach(ctx, r.writes(), race.overtake, testdb.Cancel); err != nil {
		return err
	}

	if len(race.deferredAt) > 0 {
		return r.outlastClaim(ctx, race.deferredAt[0])
	}
	return race.checkMet()
}

// overtake plays a request that has timed out and still runs. The sidecar sees only the answer to the copy.
func (r *race) overtake(ctx context.Context, point testdb.Point, fate testdb.Fate) error {
	s, err := r.newSample(ctx, 1)
	if err != nil {
		return err
	}

	duplicate := s.messages[0].redelivery()
	if err := r.meet(ctx, s, point, fate, duplicate); err != nil {
		return err
	}
	if duplicate.result.Outcome == forward.Defer && r.isWork(point.Table) {
		r.deferredAt = append(r.deferredAt, point)
	}

	suspect := suspicion{
		did:   fmt.Sprintf("held a request at %s, sent a copy, and let the first request go on", point),
		saw:   "the copy got " + r.service.describe(duplicate.result),
		lost:  confirmsRunningWork,
		twice: checksThenInserts,
	}
	if fate != testdb.Continue {
		suspect.did = fmt.Sprintf("held a request at %s, sent a copy, and made the first request fail", point)
	}

	s.messages[0] = duplicate
	return r.expectOnce(ctx, s, suspect)
}

// outlastClaim holds a request until the handler's mark for work in progress has expired, and a copy may take over.
func (r *run) outlastClaim(ctx context.Context, point testdb.Point) error {
	s, err := r.newSample(ctx, 1)
	if err != nil {
		return err
	}
	duplicate := s.messages[0].redelivery()

	h, err := r.hold(ctx, s, point, testdb.Continue)
	if err != nil {
		return err
	}
	retries := r.service.inBackground(func() { _ = r.service.deliver(ctx, duplicate) }) // expectOnce sees the result
	retries.endsWithin(r.service.patience() + arrivalTime)

	if err := r.spring(ctx, h); err != nil {
		return err
	}
	<-retries

	// The first request may have timed out, so its end does not show that the handler has finished.
	if err := backoff.Sleep(ctx, settleTime+3*r.latency); err != nil {
		return err
	}

	s.messages[0] = duplicate
	return r.expectOnce(ctx, s, suspicion{
		did:   fmt.Sprintf("held a request at %s for up to %v, and kept sending a copy", point, r.service.patience()),
		saw:   "the last copy got " + r.service.describe(duplicate.result),
		lost:  confirmsRunningWork,
		twice: outlivesClaim,
	})
}

func (r *run) tryNeighbours(ctx context.Context) error {
	race := &race{run: r}
	err := r.atEach(ctx, r.points, race.neighbour, testdb.Continue)

	if found, ok := errors.AsType[*finding](err); ok && r.service.isSerial() {
		return warning(needsOneReplica, found.did, found.saw)
	}
	if err != nil {
		return err
	}
	return race.checkMet()
}

func (r *race) neighbour(ctx context.Context, point testdb.Point, fate testdb.Fate) error {
	s, err := r.newSample(ctx, 2)
	if err != nil {
		return err
	}

	first, second := s.messages[0], s.messages[1]
	second.toSecond = true
	if err := r.meet(ctx, s, point, fate, second); err != nil {
		return err
	}

	return r.expectOnce(ctx, s, suspicion{
		did:   fmt.Sprintf("held a request at %s, and sent a different message meanwhile", point),
		saw:   fmt.Sprintf("they got %s and %s", r.service.describe(first.result), r.service.describe(second.result)),
		lost:  lostUpdate,
		twice: workWithoutKey,
	})
}

// meet holds the first message of a sample until a second request has ended or waits for it. It returns when both
// requests have ended.
func (r *race) meet(ctx context.Context, s sample, point testdb.Point, fate testdb.Fate, second *message) error {
	if err := r.checkMet(); err != nil && r.misses >= maxMisses {
		return err
	}

	h, err := r.hold(ctx, s, point, fate)
	if err != nil {
		return err
	}

	request := r.service.start(ctx, second)
	met, err := poll(ctx, arrivalTime+3*r.latency, func() (bool, error) {
		if request.endsWithin(firstPollInterval) {
			return true, nil
		}
		return h.trap.BlocksAnother(ctx)
	})
	if err != nil {
		return err
	}

	if met {
		r.meetings++
		r.runsTwoAtOnce = true
	} else {
		r.misses++
	}

	if err := r.spring(ctx, h); err != nil {
		return err
	}
	<-request
	return nil
}

// checkMet fails if the trial has shown nothing.
func (r *race) checkMet() error {
	switch {
	case r.meetings > 0:
		return nil
	case !r.service.hasSecond():
		return errNeverMet
	case r.runsTwoAtOnce:
		return nil // only copies wait, so the processes share a lock on the key, and that has been tested
	default:
		return errSecondWaits
	}
}

// tryBurst finds transactions that leak from one request into another. A pool may hand a request the same
// connection each time until it runs out, as it does under the service's other traffic. So a crowd follows.
func (r *run) tryBurst(ctx context.Context) error {
	if r.service.isSerial() {
		return r.burst(ctx, 1)
	}
	if err := r.burst(ctx, burstConcurrency); err != nil {
		return err
	}

	// The service need not bear the crowd, so only wrong work is a flaw.
	err := r.burst(ctx, crowdConcurrency)
	if found, ok := errors.AsType[*finding](err); ok && found.cause != sharesTransactions {
		return warning(found.cause, found.did, found.saw)
	}
	return err
}

func (r *run) burst(ctx context.Context, concurrency int) error {
	s, err := r.newSample(ctx, burstSize)
	if err != nil {
		return err
	}

	if err := r.db.FailSomeWrites(ctx); err != nil {
		return err
	}
	if err := r.sendUnsettled(ctx, s, concurrency); err != nil {
		return err
	}

	if err := r.db.Disarm(ctx); err != nil {
		return err
	}
	if err := r.sendUnsettled(ctx, s, concurrency); err != nil {
		return err
	}

	return r.expectOnce(ctx, s, suspicion{
		did:   fmt.Sprintf("sent %d messages, %d at a time, while one write in three failed", burstSize, concurrency),
		saw:   "those that failed were retried",
		lost:  sharesTransactions,
		twice: sharesTransactions,
	})
}

// sendUnsettled makes one attempt at each message that needs one. It starts no more after a request has timed out,
// because a blocked service would make each take that long.
func (r *run) sendUnsettled(ctx context.Context, s sample, concurrency int) error {
	group, goOn := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)

	for _, m := range s.messages {
		group.Go(func() error {
			if goOn.Err() != nil || m.succeeded() || m.rejected() {
				return nil
			}

			r.service.send(ctx, m)
			if m.result.Outcome == forward.Unreachable || errors.Is(m.result.Err, forward.ErrTimeout) {
				return m.result.Err
			}
			return nil
		})
	}

	_ = group.Wait() // the messages keep their results
	return ctx.Err()
}
