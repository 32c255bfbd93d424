package forward

import (
	"context"
	"time"
)

// A server that stops resets the connections that it has not accepted yet. Their requests have reached no handler, but the
// reset looks like that of a worker that died after its commit. So a local server first gets only the request's first
// byte, the knock, and the rest once it has read that byte. No server can act on one byte. So if the connection ends
// before the rest is written, nothing was sent.
//
// A server that takes its first read for the whole request would answer the knock, maybe with a success. So until a server
// has shown that it reads on, the knock has a second byte, which must be read too. A runtime such as Node reads that byte
// even if its program does not, so the server must once also stay silent for trialSilence. conn_knock_alone.go finds
// one that answers even later.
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
	case !conn.local || p.knocks.opening == sendWhole || p.client.knocker.statusAlone.Load() != 0:
		return false
	case conn.used:
		return conn.reported && conn.lastTook >= worthKnock
	default:
		return isReported(p.client.knocker.sockets, conn.socket)
	}
}

// knock writes the request's first byte or two, and waits until the server has read them. It returns the rest of the head.
// After an error, the request must not be continued.
func (p *post) knock(ctx context.Context, conn *conn) (rest []byte, err error) {
	k := &p.client.knocker
	isNew := !conn.used

	began := time.Now()
	defer func() { p.waited += time.Since(began) }()
	limit := began.Add(p.deadline.Sub(began) / 2) // leave the handler half of the time

	// A server that stops closes its listener first. Tomcat then reads the next request of a connection, and drops it.
	if !isNew && hasLostListener(k.sockets, conn.socket) {
		return nil, errStale
	}

	if isNew {
		p.knocks.reached = connected
	}
	if err := conn.awaitSilence(min(p.knocks.silence(isNew), time.Until(limit))); err != nil {
		return nil, err
	}
	if err := p.checkAllowed(ctx); err != nil {
		return nil, err
	}

	if isNew {
		p.knocks.reached = knocked
	}
	p.knocks.wasSent = true
	wasRead, err := k.sendByte(conn, p.head[:1], limit, readPatience)
	needsProof := isNew && (p.knocks.opening == knockOnTrial || !k.readsOn.Load())
	if err != nil || !wasRead || !needsProof {
		return p.head[1:], err
	}

	wasRead, err = k.sendByte(conn, p.head[1:2], limit, time.Until(limit))
	if err != nil || !wasRead {
		return p.head[2:], err
	}

	if !k.wasSilent.Load() {
		if err := conn.awaitSilence(min(trialSilence, time.Until(limit))); err != nil {
			return nil, err
		}
		k.wasSilent.Store(true)
	}

	k.readsOn.Store(true)
	return p.head[2:], nil
}

// sendByte writes one byte, and returns when the server has read it, or the wait for that should end. patience is how long a
// server that has accepted may leave it unread.
func (k *knocker) sendByte(conn *conn, one []byte, limit time.Time, patience time.Duration) (wasRead bool, err error) {
	if _, err := conn.Write(one); err != nil {
		return false, err
	}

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

		if err := conn.checkSilent(); err != nil {
			return false, err
		}

		onlyPeeks := now.Sub(lastQueued) >= patience
		if end == endRead || end == endUnseen || onlyPeeks || now.After(limit) {
			return end == endRead, nil
		}
		pauses.isQueued = end == endQueued
	}
}
