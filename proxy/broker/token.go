package broker

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/wait"
)

// A password that is an OAuth 2 token expires. RabbitMQ 3.10 then refuses every operation, and later versions close the
// connection, which counts towards the delivery limit of its messages. So an open connection gets each new token from
// the password file (https://www.rabbitmq.com/docs/oauth2#token-expiration).

const (
	// tokenPoll is how often the password file is read while a connection uses a token.
	tokenPoll = 500 * time.Millisecond
	// retestPause is the shortest time between two tests of the same token.
	retestPause = 5 * time.Second
	// tokenTestTimeout limits a test.
	tokenTestTimeout = 15 * time.Second
	// expiryMargin is how long before its token expires a connection takes a new one that could not be tested. It covers
	// a test that times out, and a broker whose clock is ahead.
	expiryMargin = time.Minute

	forTestingTokens Purpose = "token test"

	renewalReason    = "the password file has changed"
	expiredTokenHint = "the token has expired: work resumes as soon as RABBITMQ_PASSWORD_FILE has a valid one"
	refusedTokenHint = "before the old token expires, put a complete, valid JWT of the same user in " +
		"RABBITMQ_PASSWORD_FILE; if the broker has refused this one, its log says why"
	refusedUpdateHint = "the broker's log says why it has refused the new token: connecting again with that token"
)

var errCancelledWithToken = errorf(endCancelled,
	"the broker cancelled the consumer: a renewed token lacks the read scope for the queue, or the queue was deleted, "+
		"or it moved to another node, or a message was held for longer than consumer_timeout")

// renewals maps each *Connection with a running renewal to a channel that is closed when that renewal has ended.
// Connection is the library's type, so it cannot hold the channel itself.
var renewals sync.Map

// IsTokenExpired reports whether the broker has closed a channel or connection because the login's token has expired.
// It uses the code of a missing permission for that.
func IsTokenExpired(err error) bool {
	reply, ok := errors.AsType[*AMQPError](err)
	if !ok {
		return false
	}
	return strings.Contains(reply.Reason, "token has expired") || strings.Contains(reply.Reason, "credential expired")
}

// isUpdateRefused reports whether the broker has closed a connection because of the new token that it was given.
func isUpdateRefused(reply *AMQPError) bool {
	return strings.Contains(reply.Reason, "New secret was refused") || strings.Contains(reply.Reason, "Secret update failed")
}

// usesToken reports whether an open connection has logged in with a token.
func usesToken(conn *Connection) bool {
	_, isRenewed := renewals.Load(conn)
	return isRenewed
}

// tokenRenewal keeps the token of one connection current. Each connection has its own, because an update has no
// timeout: on a publisher that an alarm blocks, it waits until the alarm or the connection ends.
type tokenRenewal struct {
	broker   *Broker
	conn     *Connection
	endpoint config.Endpoint
	login    config.Login // what conn uses now
	log      *slog.Logger

	pending pendingToken
}

// pendingToken is the latest token that the connection has not taken.
type pendingToken struct {
	token    string
	verdict  tokenVerdict
	since    time.Time // the first test with this verdict
	nextTest time.Time
}

// start renews the token in the background until the connection ends. Disconnect waits for that.
func (r *tokenRenewal) start() {
	ended := make(chan struct{})
	renewals.Store(r.conn, ended)

	go func() {
		r.run()
		renewals.Delete(r.conn)
		close(ended)
	}()
}

// awaitRenewalEnd waits until the renewal of a closed connection has ended, and so has closed its spare connection.
func awaitRenewalEnd(conn *Connection, deadline time.Time) {
	ended, isRunning := renewals.Load(conn)
	if !isRunning {
		return
	}

	wait.AtMost(time.Until(deadline), ended.(chan struct{}))
}

// run renews the token until the connection ends.
func (r *tokenRenewal) run() {
	ctx, cancel := context.WithCancel(context.Background())
	closed := r.conn.NotifyClose(make(chan *AMQPError, 1))
	go func() {
		<-closed
		cancel()
	}()

	for wait.Sleep(ctx, tokenPoll) == nil {
		r.renewIfChanged(ctx)
	}
}

// renewIfChanged gives the connection the token from the password file, if that token is new and passes its test. A
// token that cannot be tested is taken only near the old one's expiry, when the connection has little to lose.
// Otherwise the connection keeps its token, whose expiry is reported like any outage.
func (r *tokenRenewal) renewIfChanged(ctx context.Context) {
	cfg, endpoints, err := r.broker.readSettings()
	if err != nil {
		return
	}

	next, err := cfg.Login(endpoints[0]) // all endpoints have the same credentials
	if err != nil || next.Password == r.login.Password || next.Password == "" || !r.isTestDue(next.Password) {
		return
	}

	verdict, cause := r.test(ctx, &cfg, next)
	if ctx.Err() != nil {
		return
	}

	mustRisk := verdict == tokenUntested && r.isNearExpiry()
	if verdict != tokenPassed && !mustRisk {
		r.postpone(next.Password, verdict, cause)
		return
	}

	_ = r.conn.UpdateSecret(next.Password, renewalReason) // fails only if the connection ends, which its owner reports
	r.login = next
}

func (r *tokenRenewal) isTestDue(token string) bool {
	if token != r.pending.token || !time.Now().Before(r.pending.nextTest) {
		return true
	}
	return r.pending.verdict == tokenUntested && r.isNearExpiry()
}

// isNearExpiry reports whether the connection's token expires within expiryMargin, or has expired.
func (r *tokenRenewal) isNearExpiry() bool {
	expiry, expires := JWTExpiry(r.login.Password)
	return expires && time.Until(expiry) < expiryMargin
}

// postpone schedules the next test of a token, and logs the verdict if it is new.
func (r *tokenRenewal) postpone(token string, verdict tokenVerdict, cause error) {
	if token != r.pending.token || verdict != r.pending.verdict {
		r.pending = pendingToken{token: token, verdict: verdict, since: time.Now()}
		r.logVerdict(verdict, cause)
	}

	pause := retestPause
	if verdict == tokenUntested { // a limit can last for good, and the broker logs each refused connection
		pause = max(pause, time.Since(r.pending.since))
	}
	r.pending.nextTest = time.Now().Add(pause)
}

func (r *tokenRenewal) logVerdict(verdict tokenVerdict, cause error) {
	if verdict == tokenUntested {
		r.log.Info("the new token cannot be tested now: a connection to the broker takes it after a later test, "+
			"or a minute before the old one expires", "error", cause.Error())
		return
	}

	r.log.Warn("the new token has failed its test: a connection to the broker keeps the old one",
		"error", cause.Error(), "hint", refusedTokenHint)
}
