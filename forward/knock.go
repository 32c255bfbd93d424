package forward

import (
	"context"
	"time"
)

// A server that stops resets the connections that it has not accepted yet. Their requests have reached no handler, but the
// reset looks like that of a worker that died after its commit. So a local server first gets only the request's first
// byte, the knock, and the rest once it has read that byte. No server can act on one byte. So if the connection ends
// before the second write, nothing was sent.
//
// The kernel's report only chooses the moment of that write. If it is wrong, the request is as safe as without a knock.
// If there is none, the request is written at once.
const (
	// worthKnock is how long a connection's previous request must have taken for the next one to knock too. A server that
	// reloads drops what arrives on an idle connection. With a quicker service, a second write would cost too much.
	worthKnock = 20 * time.Millisecond

	// readPatience is how long a server that has accepted may leave the knock unread. Some only peek at the first bytes.
	readPatience = 100 * time.Millisecond
)

// wantsKnock reports whether the request must begin with a knock on this connection.
func (p *post) wantsKnock(conn *conn) bool {
	switch {
	case !conn.local || p.knocks.opening == sendWhole:
		return false
	case conn.used:
		return conn.reported && conn.lastTook >= worthKnock
	default:
		return isReported(p.client.knocker.sockets, conn.socket)
	}
}

// knock writes the request's first byte, and waits until the server has read it. After an error, the request must not be
// continued.
func (p *post) knock(ctx context.Context, conn *conn) error {
	k := &p.client.knocker
	isNew := !conn.used

	began := time.Now()
	defer func() { p.waited += time.Since(began) }()
	limit := began.Add(p.deadline.Sub(began) / 2) // leave the handler half of the time

	// A server that stops closes its listener first. Tomcat then reads the next request of a connection, and drops it.
	if !isNew && hasLostListener(k.sockets, conn.socket) {
		return errStale
	}

	var before, after time.Duration
	if isNew {
		before, after = p.knocks.silences()
		p.knocks.reached = connected
	}

	if err := conn.awaitSilence(min(before, time.Until(limit))); err != nil {
		return err
	}
	if err := p.checkAllowed(ctx); err != nil {
		return err
	}

	if isNew {
		p.knocks.reached = knocked
	}
	if _, err := conn.Write(p.head[:1]); err != nil {
		return err
	}
	if err := k.awaitRead(conn, limit); err != nil {
		return err
	}
	return conn.awaitSilence(min(after, time.Until(limit)))
}

// awaitRead returns when the server has read the knock, or the wait for that should end.
func (k *knocker) awaitRead(conn *conn, limit time.Time) error {
	pauses := pauses{line: &k.line, since: time.Now()}
	defer pauses.leaveLine()

	lastQueued := pauses.since
	for {
		pauses.sleep() // also at first, because the server needs a moment to wake up

		end := serverEndOf(k.sockets, conn.socket)
		conn.reported = end != endUnseen

		now := time.Now()
		if end == endQueued || end == endOverflow {
			lastQueued = now
		}

		onlyPeeks := now.Sub(lastQueued) >= readPatience
		if end == endRead || end == endUnseen || onlyPeeks || now.After(limit) {
			return nil
		}
		if err := conn.checkSilent(); err != nil {
			return err
		}
		pauses.isQueued = end == endQueued
	}
}
