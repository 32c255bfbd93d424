//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

var alwaysDeferring = fixture.Always(testkit.Action{Status: http.StatusTooManyRequests})

// Catches: a backup for each begun message at each pause and restart, whose redrive can repeat the work.
func TestNoLossAndNoBackupUnderATTLOfHours(t *testing.T) {
	t.Parallel()
	s := newStand(t, alwaysDeferring)
	s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-message-ttl": 7_200_000})
	settings := env{"RETRY_HOLD": "1s", "RETRY_BACKOFF": "1s"}
	r := s.start(settings)
	s.Publish("a")
	s.Begun("a", 3)

	r.pauseAndWait()
	r.waitSettled("parked", 1)
	requests := len(s.Service.Journal.ByKey("a"))
	r.resume()
	s.Begun("a", requests+1)
	r.Terminate()

	s.Service.Behave(nil)
	s.start(settings).waitSettled("done", 1)
	s.NoDeadLetters()
}

// Catches: a backup of an ordered message that the queue's own dead-letter exchange would keep.
func TestNoLossAndNoBackupWhereTheExchangeKeepsAnOrderedMessage(t *testing.T) {
	t.Parallel()
	s := newStand(t, alwaysDeferring)
	s.withExchange()
	s.underPolicy("$", object{"message-ttl": 604_800_000})
	r := s.start(orderly("queue"), s.withPolicies())
	s.Publish("a")
	s.Begun("a", 2)
	r.Terminate()

	s.Service.Behave(nil)
	s.start(orderly("queue"), s.withPolicies()).waitSettled("done", 1)
	s.NoDeadLetters()
}

// Catches: check calls a permission optional, without which begun work expires.
func TestNoLossOfBegunWorkWithThePermissionThatCheckNames(t *testing.T) {
	t.Parallel()
	s := newStand(t, alwaysDeferring)
	s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-message-ttl": 2000})
	const ownQueues = `\.(dead|wait\..*)$`
	report := s.run(s.asLimitedUser(ownQueues), "check", "--timeout", "1m").out
	must.Contain(t, report, "x-message-ttl, a restart or a pause can then lose messages")
	advice := regexp.MustCompile(`add (\S+) to the user's configure pattern`).FindStringSubmatch(report)
	if advice == nil {
		t.Fatalf("check names no permission:\n%s", report)
	}

	r := s.start(s.asLimitedUser(ownQueues+"|"+advice[1]), env{"RETRY_HOLD": "4s", "RETRY_BACKOFF": "4s"})
	s.outlive(r, "")
	r.Terminate()
	s.DeadLetter("a", "max-age")
}
