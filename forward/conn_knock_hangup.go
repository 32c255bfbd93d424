package forward

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/forward/internal/fastcgi"
)

// A new connection that ends or speaks before the rest is written has one of three causes:
//   - The server has stopped.
//   - The port ends every connection, as Docker's proxy does while its service is down.
//   - The server takes its first read for the whole request, and so refuses the knock.
//
// A trial on another connection tells them apart: it is silent for a while before the knock. A server that hangs up only
// after the knock gets whole requests, for as long as it answers them.
const trialSilence = 200 * time.Millisecond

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
	reached knockStage // on the latest connection
	wasSent bool       // on that connection, be it new or reused
	hungUp  bool       // the server has ended that connection, or has spoken, before the rest is written
}

// silence returns how long a connection stays silent before the knock.
func (k *knocks) silence(isNew bool) time.Duration {
	if isNew && k.opening == knockOnTrial {
		return trialSilence
	}
	return 0
}

// knocker has what the knocks of a client share. It is safe for concurrent use.
type knocker struct {
	sockets socketTable
	line    line

	readsOn    atomic.Bool // the server has read the second byte of a knock, and has answered every request since
	wasSilent  atomic.Bool // it has once left a knock unanswered; asking after each cut-off request would slow the next
	isRefused  atomic.Bool
	portCloses atomic.Bool // a trial has ended before its knock, and no probe has passed since

	sendsDate   atomic.Bool // an answer had a Date header
	testAlone   sync.Once
	statusAlone atomic.Int64 // that a request and a knock alone have both got; otherwise 0
}

// sendPastHangUps makes the request. It takes another connection after a hang-up that came before the rest is written.
func (p *post) sendPastHangUps(ctx context.Context) Result {
	k := &p.client.knocker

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

	if result.Status == 0 || isRefused { // another program may have the port next
		k.readsOn.Store(false)
	}
	if isRefused {
		k.wasSilent.Store(false)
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
