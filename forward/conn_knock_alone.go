package forward

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A server that takes its first read for the whole request may need more than trialSilence to answer the knock. That
// looks just like an answer to the request. So a server's first answer waits for a test: another connection gets a knock
// and nothing more, for twice as long. If that brings the same status, the server is never knocked on again.
//
// An answer with a Date header is spared the test. It comes from a web server or an HTTP library, which reads on.
//
// Meanwhile the first results are not recorded, and a worker may stand idle. So the test ends after maxKnockAlone.
const maxKnockAlone = 2 * time.Second

var errAnswersKnock = errors.New(
	"the server gives the same answer to the first byte of a request alone, so it may not have read the rest. " +
		"Look up whether the work was done. To avoid this after each start, let the server read until a request is complete",
)

// doubtAnswerToKnock makes the outcome unknown if the server may have answered only the request's knock.
func (p *post) doubtAnswerToKnock(ctx context.Context, result *Result) {
	k := &p.client.knocker

	isHTTP := p.client.target.php == nil
	if !p.knocks.wasSent || result.Status == 0 || !isHTTP || k.sendsDate.Load() {
		return
	}

	k.testAlone.Do(func() {
		patience := min(2*(trialSilence+result.Elapsed), maxKnockAlone)
		if p.knockAlone(ctx, patience) == result.Status {
			k.statusAlone.Store(int64(result.Status))
		}
	})
	if k.statusAlone.Load() != int64(result.Status) {
		return
	}

	p.client.pool.reset() // the rest of a request may get an answer of its own
	*result = Result{
		Outcome: Unknown,
		Status:  result.Status,
		Elapsed: result.Elapsed,
		Err:     fmt.Errorf("post to %s: %w", p.client.target, errAnswersKnock),
	}
}

// knockAlone returns the status with which the server answers a knock that nothing follows, or 0 for none. patience counts
// from when the server has read the knock.
func (p *post) knockAlone(ctx context.Context, patience time.Duration) (status int) {
	limit := time.Now().Add(time.Until(p.deadline) / 2) // a caller may be waiting for the result
	ctx, cancel := context.WithDeadline(ctx, limit)
	defer cancel()

	conn, err := p.connect(ctx)
	if err != nil {
		return 0
	}
	defer conn.abort()

	_, err = p.client.knocker.sendByte(conn, p.head[:1], limit, readPatience)
	if err != nil && !errors.Is(err, errStale) { // a stale connection may have the answer
		return 0
	}

	timer := time.AfterFunc(patience, conn.interrupt)
	defer timer.Stop()

	conn.readLimit = maxAnswerHeader
	response, err := readFinalHeader(conn, false) //nolint:bodyclose // closing would read the body to its end
	if err != nil {
		return 0
	}
	return response.StatusCode
}
