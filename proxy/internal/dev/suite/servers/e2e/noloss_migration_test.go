//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const forwardedWithoutID = "messages without an ID are forwarded without deduplication"

// Every block of the page is used as it is written, in its order.
func TestNoLossInFollowingTheMigrationGuide(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	topology := s.declareShopTopology()
	shop := s.startPHPShop()
	guide := s.openMigrationGuide(topology, shop.url)
	orders := &shopOrders{shop: shop, topology: topology}

	// 1. Bind your dead-letter exchange. 2. Add an HTTP handler.
	guide.run(guide.next("sh"), nil)
	shop.writeFromRecipe("process.php", "## The inbox")
	shop.writeFromRecipe("orders.php", "## The route")
	must.Equal(t, "the answer to a GET", http.StatusMethodNotAllowed, shop.get("/orders.php"))
	stopConsumer := shop.startConsumer()
	orders.publishWithResends()

	// 3. Start rabbitonce beside the consumer, which rejects orders that have waited.
	guide.configure()
	must.Omit(t, guide.run(guide.next("sh"), nil), "with the routing key")
	sidecar := s.start(guide.settings)
	sidecar.WaitConsuming()
	orders.publishWithResends()
	orders.awaitAll()

	shop.breakScripts("worker.php", "orders.php")
	orders.publish(4, "failing", "sound") // without an ID, a retry waits inside rabbitonce
	s.Until("the error queue has the failing orders", func() (bool, error) {
		ready, _, err := s.Client.Depth(topology.failed)
		return ready >= 4, err
	})
	shop.breakScripts()

	// 4. Stop the consumer.
	orders.publishWithResends()
	s.wantReturnsAsInTheGuide(topology, stopConsumer())
	must.Contain(t, guide.run(guide.next("sh"), sidecar), "broker-rejected")
	orders.publishWithResends()
	orders.awaitAll()

	// 5. Skip duplicates.
	must.Contain(t, guide.run(guide.next("sh"), sidecar), forwardedWithoutID)
	guide.configure()
	sidecar.Terminate()
	sidecar = s.start(guide.settings)
	orders.publishWithResends()
	orders.awaitAll()
	sidecar.WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)

	// Back: 1. Return to observe mode. The handler leaves retries and dead letters behind.
	guide.configure()
	sidecar.Terminate()
	sidecar = s.start(guide.settings)
	shop.breakScripts("orders.php")
	orders.publish(1, "invalid", "invalid")
	orders.publish(1, "failing", "failing")
	sidecar.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, 2)
	sidecar.WaitLog("settled", "fate", "parked")

	// 2. Hand over.
	stopConsumer = shop.startConsumer()
	orders.publishWithResends()
	guide.run(guide.next("sh"), sidecar)
	sidecar.Terminate()
	must.Contain(t, guide.run(guide.next("sh"), nil), "2 dead letter(s)")
	orders.publishWithResends()
	orders.awaitAll()

	// 3. Clean up.
	count := guide.next("sh")
	s.UntilEvery(time.Second, "all queues are empty", func() (bool, error) {
		out, err := guide.try(count, nil)
		if err != nil { // other tests delete their queues meanwhile
			return false, fmt.Errorf("%w: %s", err, out)
		}

		queues := []string{s.Queue, s.Queue + ".wait.5s", s.Dead, topology.failed}
		holdsMessages := func(queue string) bool { return !strings.Contains(out, queue+"\t0\n") }
		return !slices.ContainsFunc(queues, holdsMessages), fmt.Errorf("the counts are %s", out)
	})
	guide.run(guide.next("sh"), nil)

	must.Equal(t, "rejected after the rollback", 0, len(stopConsumer()))
	must.Equal(t, "blocks that were not followed", 0, len(guide.blocks))
	orders.wantNoneWithAnIDTwice()
}

// shopOrders publishes orders, half of them without an ID.
type shopOrders struct {
	shop     *phpShop
	topology shopTopology
	all      []testkit.Message
}

// publish sends n orders of each kind.
func (o *shopOrders) publish(n int, kindWithID, kindWithoutID string) {
	for range n {
		o.publishOne(kindWithID, fmt.Sprintf("Zürich+%d 100%%", len(o.all))) // its key is percent-encoded
	}
	for range n {
		o.publishOne(kindWithoutID, "")
	}
}

func (o *shopOrders) publishOne(kind, id string) {
	s := o.shop.stand
	order := o.topology.event(amqp.Publishing{MessageId: id, Body: fmt.Appendf(nil, "%s-%d", kind, len(o.all))})
	o.all = append(o.all, order)
	s.Must(s.Client.Publish(s.Ctx, order))
}

// publishWithResends publishes again every sound order that has an ID, and then new ones.
func (o *shopOrders) publishWithResends() {
	s := o.shop.stand
	for _, order := range o.all {
		if order.MessageId != "" && strings.HasPrefix(string(order.Body), "sound") {
			s.Must(s.Client.Publish(s.Ctx, order))
		}
	}
	o.publish(10, "sound", "sound")
}

func (o *shopOrders) awaitAll() {
	o.shop.stand.Helper()
	o.shop.stand.Eventually("every order is done", func() error {
		placed := o.shop.placed()
		for _, order := range o.all {
			if placed[string(order.Body)] == 0 {
				return fmt.Errorf("%s with the ID %q is not", order.Body, order.MessageId)
			}
		}
		return nil
	})
}

func (o *shopOrders) wantNoneWithAnIDTwice() {
	placed := o.shop.placed()
	for _, order := range o.all {
		if order.MessageId != "" {
			must.Equal(o.shop.stand, "executions of "+string(order.Body), 1, placed[string(order.Body)])
		}
	}
}

// wantReturnsAsInTheGuide compares a delivery that has waited with what step 3 says.
func (s *stand) wantReturnsAsInTheGuide(topology shopTopology, deliveries []amqp.Delivery) {
	s.Helper()
	i := slices.IndexFunc(deliveries, func(d amqp.Delivery) bool { return d.RoutingKey == s.Queue })
	if i < 0 {
		s.Fatal("the consumer has rejected no order that had waited")
	}

	d := deliveries[i]
	must.Equal(s, "the exchange", "", d.Exchange)
	for header, original := range map[string]any{
		"x-rabbitonce-parked-routing-key": orderCreated,
		"x-rabbitonce-parked-exchange":    topology.exchange,
	} {
		must.Equal(s, header, original, d.Headers[header])
		must.Contain(s, doctest.Read(s, migrationPage), header)
	}
}

func TestNoLossOfAConsumersRetryCount(t *testing.T) {
	t.Parallel()
	const header = "x-rabbitonce-parked-x-death"
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusInternalServerError}))
	topology := s.declareShopTopology()
	s.Must(s.Client.Bind(s.Queue, orderCreated, topology.deadLetterExchange)) // a retry loop without a delay
	s.Must(s.Client.Publish(s.Ctx, topology.event(fixture.Message("a"))))

	connection, err := testkit.Connect(s.Broker.URL)
	s.Must(err)
	defer connection.Close()
	channel, err := connection.Channel()
	s.Must(err)
	for range 4 {
		s.Must(s.get(channel).Reject(false))
	}

	r := s.start(rollOutEnv)
	r.WaitLog("settled", "fate", "parked")
	r.Terminate()

	returned := s.get(channel)
	rejections := func(header string) int64 {
		for _, entry := range returned.Headers[header].([]any) {
			if death := entry.(amqp.Table); death["queue"] == s.Queue {
				return death["count"].(int64)
			}
		}
		return 0
	}
	must.Equal(t, "the count in x-death", int64(0), rejections("x-death"))
	must.Equal(t, "the count in "+header, int64(4), rejections(header))
	must.Contain(t, doctest.Read(t, migrationPage), header, "the count restarts at 0")
}

// A retry that is due cannot return to a full queue. Its wait queue then looks empty over AMQP.
func TestNoLossInDeletingWaitQueuesByTheAdvisedCount(t *testing.T) {
	t.Parallel()
	const count = "list_queues name messages"
	s := newStand(t, nil)
	s.Queue += ".full"
	s.Must(s.Client.DeclareClassic(s.Queue, amqp.Table{"x-max-length": int64(1), "x-overflow": "reject-publish"}))

	wait := broker.WaitQueue(s.Queue, 5*time.Second)
	s.Must(s.Client.DeclareQuorum(wait.Queue, wait.Arguments))
	s.Publish("fills the queue")
	s.Must(s.Client.PublishTo(s.Ctx, wait.Queue, fixture.Message("retry")))

	s.holdsReady(wait.Queue, 0)
	s.Outage(6 * time.Second) // the broker refreshes its counts every five seconds
	s.UntilEvery(time.Second, "the broker counts the retry", func() (bool, error) {
		out, err := s.Broker.Ctl(s.Ctx, strings.Fields(count)...)
		return strings.Contains(out, wait.Queue+"\t1\n"), err
	})

	must.Contain(t, doctest.Read(t, migrationPage), "rabbitmqctl "+count)
	must.Contain(t, s.run(rollOutEnv, "check", "--timeout", "1m").out, "empty by `rabbitmqctl list_queues -p / name messages`")
}

func TestNoLossOfProtectionGoesUnreported(t *testing.T) {
	t.Parallel()
	for level, settings := range map[string]env{
		"warn": {"DEDUP_MODE": "observe"},
		"info": {"DEDUP_MODE": "observe", "DEDUP_ON_MISSING_ID": "forward"},
	} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			r := s.start(settings)
			s.Publish("")
			r.WaitLog("settled")

			must.Contain(t, r.Logs.Text(), `"level":"`+strings.ToUpper(level)+`","msg":"`+forwardedWithoutID)

			_, page, err := r.Get(s.Ctx, "/")
			s.Must(err)
			if !regexp.MustCompile(`class="notice ` + level + `\w*"><h2>Messages without an ID`).Match(page) {
				t.Errorf("the status page has no such notice:\n%s", page)
			}

			line := regexp.MustCompile(`(?m)^` + level + ` .*` + forwardedWithoutID + `.*DEDUP_ID_FROM`)
			s.UntilEvery(fixture.SlowPoll, "check reaches the process", func() (bool, error) {
				out := r.command(s.Settings(settings), "check", "--timeout", "1m").out
				reached := strings.Contains(out, "process of ")
				if reached && !line.MatchString(out) {
					t.Errorf("check has no line %s", line)
				}
				return reached, nil
			})
		})
	}
}
