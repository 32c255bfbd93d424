package forward

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"rabbitonce/forward/internal/fastcgi"
)

// A new connection that ends or speaks before the second write has one of three causes:
//   - The server has stopped.
//   - The port ends every connection, as Docker's proxy does while its service is down.
//   - The server takes its first read for the whole request, and so refuses the knock.
//
// A trial on another connection tells them apart: it is silent for a while before the knock, and again after it. A server
// that hangs up only after the knock gets whole requests, for as long as it answers them.
const (
	trialSilence = 200 * time.Millisecond

	// A server needs a moment to refuse a knock, and a request that is completed in that moment has an unknown outcome.
	// So until the server has answered after a knock, a new connection stays silent for firstDoubt. Each request that then
	// ends without an answer doubles that time.
	firstDoubt   = 20 * time.Millisecond
	longestDoubt = 320 * time.Millisecond
)

var (
	errPortCloses = &redactedError{
		text: "the port ends each connection before it reads a request: if it belongs to a proxy, such as Docker's, " +
			"start the service behind it. Otherwise look at the service's log, or " + correctPort,
		err: errStale,
	}
	errPHPCloses = fmt.Errorf("%w: %w (check listen.allowed_clients)", fastcgi.ErrNoAnswer, errPortCloses)
)

// opening is how a request begins on a local connection.
type opening uint8

const (
	knockFirst opening = iota
	knockOnTrial
	sendWhole
)

// knockStage is how far a request has come on a new connection that wants a knock.
type knockStage uint8

const (
	noKnock knockStage = iota
	connected
	knocked
)

// knocks is the state of one request's knocks.
type knocks struct {
	opening opening
	doubt   time.Duration
	reached knockStage // on the latest connection
	hungUp  bool       // the server has ended that connection, or has spoken, before the second write
}

// silences returns how long a new connection stays silent before the knock, and after the server has read it.
func (k *knocks) silences() (before, after time.Duration) {
	if k.opening == knockOnTrial {
		return trialSilence, max(trialSilence, k.doubt)
	}
	return 0, k.doubt
}

// knocker has what the knocks of a client share. It is safe for concurrent use.
type knocker struct {
	sockets socketTable
	line    line

	doubt      atomic.Int64 // a time.Duration; 0 once the server has answered after a knock
	isRefused  atomic.Bool
	portCloses atomic.Bool // a trial has ended before its knock, and no probe has passed since
}

// sendPastHangUps makes the request. It takes another connection after a hang-up that came before the second write.
func (p *post) sendPastHangUps(ctx context.Context) Result {
	k := &p.client.knocker

	p.knocks.doubt = time.Duration(k.doubt.Load())
	if k.isRefused.Load() {
		p.knocks.opening = sendWhole
	}
	result := p.sendOnLiveConn(ctx)

	if p.knocks.hungUp {
		p.knocks.opening = knockOnTrial
		result = p.sendOnLiveConn(ctx)
	}

	switch {
	case p.knocks.hungUp && p.knocks.reached == knocked:
		p.knocks.opening = sendWhole
		result = p.sendOnLiveConn(ctx)
	case p.knocks.hungUp:
		k.portCloses.Store(true)
		result = p.unreachable(ctx, p.client.portClosesError())
	}

	k.learn(&p.knocks, &result)
	return result
}

// learn notes what a request's result shows about knocks.
func (k *knocker) learn(request *knocks, result *Result) {
	isRefused := request.opening == sendWhole && result.Status != 0
	if k.isRefused.Load() != isRefused {
		k.isRefused.Store(isRefused)
	}

	if doubt := doubtAfter(request, result); doubt != request.doubt {
		k.doubt.Store(int64(doubt))
	}
}

// doubtAfter returns how long the next new connection stays silent after its knock.
func doubtAfter(request *knocks, result *Result) time.Duration {
	switch {
	case request.opening == sendWhole:
		return max(request.doubt, firstDoubt)
	case request.reached != knocked:
		return request.doubt
	case result.Status != 0 && result.Status != http.StatusBadRequest:
		return 0
	case result.Outcome == Unknown && result.Status == 0 && !errors.Is(result.Err, ErrTimeout):
		return min(max(2*request.doubt, firstDoubt), longestDoubt)
	default:
		return request.doubt
	}
}

// recheckPortCloses returns an error if a port that has ended every connection ends this new one too.
func (c *Client) recheckPortCloses(ctx context.Context, conn *conn) error {
	if !c.knocker.portCloses.Load() {
		return nil
	}

	conn.watch(ctx) // cannot fail on a new connection
	if err := conn.awaitSilence(trialSilence); err != nil {
		return preferContextCause(ctx, c.portClosesError())
	}

	c.knocker.portCloses.Store(false)
	return nil
}

func (c *Client) portClosesError() error {
	if c.target.php != nil {
		return errPHPCloses
	}
	return errPortCloses
}
