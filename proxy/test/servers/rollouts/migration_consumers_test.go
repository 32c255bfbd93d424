//go:build e2e

package rollouts

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// Each team migrates and rolls back. The application's own books must show each order done once, unless it is kept.
func TestTheMigrationGuideFitsEachConsumer(t *testing.T) {
	t.Parallel()
	for name, follow := range map[string]func(*testing.T){
		"it publishes failures under their key": migrateARepublishingConsumer,
		"its delay queue is listed":             migrateWithADelayQueue,
		"it has its own orders.dead":            migrateWithOwnDeadLetters,
		"it stopped before rabbitonce began":    rollBackAfterRabbitonceHasBound,
		"it has no inbox":                       migrateWithoutAnInbox,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			follow(t)
		})
	}
}

// The same teams lose or repeat orders if they leave a step out.
func TestARollbackFailsWithoutItsPrecautions(t *testing.T) {
	t.Parallel()

	t.Run("no rehearsal", func(t *testing.T) {
		t.Parallel()
		m := newRepublishingTeam(t)
		m.restart()
		m.trade()

		m.books.setSoldOut(true)
		m.leaveWaiting(2, scarceArticle)
		m.stopSidecar()
		m.startConsumer()

		m.Until("both retries reach no queue", func() (bool, error) { return m.unroutable.Load() >= 2, nil })
		must.Equal(t, "orders that are neither done nor kept", 2, len(m.missing()))
	})

	t.Run("unknown outcomes still wait", func(t *testing.T) {
		t.Parallel()
		m := newTeamWithoutAnInbox(t)
		m.restart()
		m.trade()

		m.leaveWaiting(2, lateArticle)
		m.stopSidecar()
		m.startConsumer()

		m.Until("both orders are done twice", func() (bool, error) { return len(m.repeated()) == 2, nil })
	})
}

// newRepublishingTeam has no dead-letter exchange. Its consumer publishes a failure to a retry exchange, and after the
// second try to an error exchange, both under the delivery's key. The delay queue returns messages by their key.
func newRepublishingTeam(t *testing.T) *team {
	m := newTeam(t, &books{hasInbox: true}, ".failed")
	retry, errorExchange := m.Queue+".retry", m.Queue+".errors"
	m.declareSource(nil)
	m.declareBehind(retry, amqp.ExchangeDirect, retry, amqp.Table{"x-message-ttl": 200, "x-dead-letter-exchange": m.topology.Exchange})
	m.declareBehind(errorExchange, amqp.ExchangeDirect, m.errorQueue, nil)

	m.onFailure = func(delivery amqp.Delivery) error {
		if delivery.Headers["retried"] != nil {
			return m.republish(delivery, errorExchange, delivery.RoutingKey)
		}

		headers := amqp.Table{"retried": true}
		maps.Copy(headers, delivery.Headers)
		delivery.Headers = headers
		return m.republish(delivery, retry, delivery.RoutingKey)
	}
	return m
}

func migrateARepublishingConsumer(t *testing.T) {
	m := newRepublishingTeam(t)
	m.startConsumer()

	must.Equal(t, "the first rehearsal passes", false, m.rehearse())
	m.bind("orders.retry", "orders.retry")
	m.bind("shop", "orders")
	must.Equal(t, "the rehearsal passes with a binding missing", false, m.rehearse())
	m.bind("orders.errors", "failed")
	must.Equal(t, "the last rehearsal passes", true, m.rehearse())

	// rabbitonce never finishes these, so each ends with the consumer, some after a wait queue.
	m.startBeside()
	m.books.setSoldOut(true)
	failures := m.publish(4, scarceArticle)
	m.WaitDepth(m.errorQueue, len(failures))
	m.books.setSoldOut(false)

	must.Contain(t, m.retireConsumer(), "0 dead letter(s)")
	m.guide.turnTo(casesPage, "## Your own retry queues")
	m.guide.run(m.guide.next("sh"), nil)
	m.awaitDone(failures)

	m.skipDuplicates()
	m.rollBack()
	m.cleanUp("orders.dead")
	m.wantEachDoneOnceOrKept()
}

// The team has never bound its error queue by the queue's name, so rabbitonce has bound its own. After the rollback, the
// consumer's failures must reach the error queue, and that alone.
func rollBackAfterRabbitonceHasBound(t *testing.T) {
	m := newTeam(t, &books{hasInbox: true}, ".failed")
	m.declareSource(amqp.Table{"x-dead-letter-exchange": m.topology.DeadLetterExchange})
	m.declareBehind(m.topology.DeadLetterExchange, amqp.ExchangeDirect, m.errorQueue, nil)

	m.restart()
	m.sidecar.WaitLog(gapClosed)
	m.trade()

	m.guide.turnTo(rollbackPage, "## Before you begin")
	m.guide.run(m.guide.next("sh"), nil)

	m.rollBack()
	m.cleanUp("orders.dead") // waits until that queue is empty
	m.wantEachDoneOnceOrKept()
}

// The consumer rejects into a quorum queue with a delivery limit, which returns messages by their key after a TTL. It sets
// an order with an unknown article aside when that has come round.
func migrateWithADelayQueue(t *testing.T) {
	m := newTeam(t, &books{hasInbox: true}, ".delay")
	delay := m.topology.Failed
	m.errorQueue = m.Queue + ".aside"
	m.declareSource(amqp.Table{"x-dead-letter-exchange": m.topology.DeadLetterExchange})
	m.declareBehind(m.topology.DeadLetterExchange, amqp.ExchangeDirect, delay,
		amqp.Table{"x-message-ttl": 4000, "x-delivery-limit": 3, "x-dead-letter-exchange": m.topology.Exchange})
	m.Must(m.Client.DeclareClassic(m.errorQueue, nil))

	var rejections atomic.Int64
	m.onFailure = func(delivery amqp.Delivery) error {
		cameRound := delivery.Exchange != "" && delivery.Headers["x-death"] != nil
		if cameRound && strings.Contains(string(delivery.Body), unknownArticle) {
			return m.republish(delivery, "", m.errorQueue)
		}

		rejections.Add(1)
		return delivery.Reject(false)
	}

	m.startConsumer()
	m.bind("dlx", "failed")
	m.bind("shop", "orders")
	must.Equal(t, "the rehearsal passes", true, m.rehearse())

	// RabbitMQ 4.3 counts the consumer's rejections towards the delivery limit, and earlier versions count the looks.
	m.books.setSoldOut(true)
	rejections.Store(0)
	circling := m.publish(10, scarceArticle)
	m.Until("the orders are rejected twice", func() (bool, error) { return rejections.Load() >= 20, nil })

	// A look that comes too late for one round is repeated in the next.
	m.guide.turnTo(migrationPage, "## 4. Stop the consumer")
	list, _, _ := strings.Cut(m.guide.next("sh"), "\n")
	showsSome := regexp.MustCompile(`(?m)^[1-9]\d* dead letter`)
	for range 5 {
		m.Until("the list shows waiting orders", func() (bool, error) {
			out := m.guide.run(list, nil)
			return showsSome.MatchString(out), fmt.Errorf("it is %s", out)
		})
	}

	m.books.setSoldOut(false)
	m.awaitDone(circling)

	m.startBeside()
	m.retireConsumer()
	m.skipDuplicates()
	m.rollBack()
	m.books.setSoldOut(false)
	m.cleanUp("orders.dead")
	m.wantEachDoneOnceOrKept()
}

// declareSoundly lets a fanout exchange take the consumer's rejects, whatever their key.
func (m *team) declareSoundly() {
	m.declareSource(amqp.Table{"x-dead-letter-exchange": m.topology.DeadLetterExchange})
	m.declareBehind(m.topology.DeadLetterExchange, amqp.ExchangeFanout, m.errorQueue, nil)
}

func migrateWithOwnDeadLetters(t *testing.T) {
	const deadLetters = "orders.dead.rabbitonce"
	doctest.Mention(t, doctest.Section(t, migrationPage, "## 3. Start rabbitonce beside the consumer"), "DEADLETTER_QUEUE="+deadLetters)
	doctest.Mention(t, doctest.Section(t, rollbackPage, "## 3. Clean up"), "DEADLETTER_QUEUE")

	m := newTeam(t, &books{hasInbox: true}, ".dead")
	m.declareSoundly()
	m.startConsumer()
	must.Equal(t, "the rehearsal passes", true, m.rehearse())

	m.books.setSoldOut(true)
	failures := m.publish(2, scarceArticle)
	m.WaitDepth(m.errorQueue, len(failures))
	m.books.setSoldOut(false)

	m.guide.settings["DEADLETTER_QUEUE"] = m.guide.names.Replace(deadLetters)
	m.startBeside()
	m.retireConsumer()
	m.awaitDone(failures)

	m.skipDuplicates()
	m.rollBack()
	m.cleanUp(deadLetters)

	m.publish(5, unknownArticle)
	m.wantEachDoneOnceOrKept()
}

// newTeamWithoutAnInbox has a search, which finds out nothing about the orders that got 504. So those keep waiting.
func newTeamWithoutAnInbox(t *testing.T) *team {
	m := newTeam(t, &books{}, ".failed")
	m.declareSoundly()

	application := strings.TrimSuffix(m.guide.settings["FORWARD_URL"], "/orders.php")
	m.guide.settings = m.guide.settings.With(fixture.Env{
		"FORWARD_BODY":           "jq:. + {reference: $mark}",
		"FORWARD_HEALTH_PATH":    "/health",
		"FORWARD_STATUS_UNKNOWN": "499-599",
		"FORWARD_TIMEOUT":        "10s",
		"FORWARD_ON_UNKNOWN":     "lookup",
		"FORWARD_LOOKUP_URL":     application + "/search?reference={mark}",
		"FORWARD_LOOKUP_TEXT":    "{mark}",
	})
	return m
}

func migrateWithoutAnInbox(t *testing.T) {
	m := newTeamWithoutAnInbox(t)
	m.startConsumer()
	must.Equal(t, "the rehearsal passes", true, m.rehearse())
	m.trade()

	m.retireConsumer()
	m.guide.run("rabbitonce check --env-file rabbitonce.env", nil)
	m.restart()
	m.trade()

	saved := m.leaveWaiting(2, lateArticle)
	m.trade()
	unsaved := m.leaveWaiting(1, lostArticle)

	m.guide.turnTo(rollbackPage, "### Without an inbox")
	m.guide.configure()
	m.restart()
	m.trade()
	m.sidecar.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 3)
	m.awaitEmpty()

	m.stopSidecar()
	m.startConsumer()
	must.Contain(t, m.sendDeadLettersBack(), "3 dead letter(s)")
	m.trade()

	for _, o := range slices.Concat(saved, unsaved) {
		action := "retry"
		if m.books.executions(o.Number) > 0 {
			action = "done --yes"
		}
		m.guide.run("rabbitonce dead-letters "+action+" orders --reason unknown-outcome --id "+o.Number, nil)
	}

	m.cleanUp("orders.dead")
	m.wantEachDoneOnceOrKept()
}
