//go:build e2e

package rollouts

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
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const (
	forwardedWithoutID = "messages without an ID are forwarded without deduplication"
	gapClosed          = "the dead-letter queue is bound, to keep retried messages that the broker dead-letters"
)

// Every block of the page is used as it is written, in its order.
func TestTheMigrationGuideLosesNoOrder(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	topology := d.DeclareShopTopology()
	shop := startPHPShop(d)
	guide := openMigrationGuide(d, topology, shop.url)
	orders := &shopOrders{shop: shop, topology: topology}

	// 1. Rehearse a retry. 2. Add an HTTP handler.
	guide.next("sh") // TestTheMigrationGuideFitsEachConsumer runs the rehearsal itself
	guide.run(guide.next("sh"), nil)
	shop.copyExample("process.php")
	shop.writeFromRecipe("orders.php", "## The route")
	must.Equal(t, "the answer to a GET", http.StatusMethodNotAllowed, shop.get("/orders.php"))
	stopConsumer := shop.startConsumer()
	orders.publishWithResends()

	// 3. Start rabbitonce beside the consumer, which rejects orders that have waited.
	guide.configure()
	must.Omit(t, guide.run(guide.next("sh"), nil), "with the routing key")
	sidecar := d.Start(guide.settings)
	sidecar.WaitConsuming()
	orders.publishWithResends()
	orders.awaitAll()

	shop.breakScripts("worker.php", "orders.php")
	orders.publish(4, "failing", "sound") // without an ID, a retry waits inside rabbitonce
	d.Until("the error queue has the failing orders", func() (bool, error) {
		ready, _, err := d.Client.Depth(topology.Failed)
		return ready >= 4, err
	})
	shop.breakScripts()

	// 4. Stop the consumer.
	orders.publishWithResends()
	wantReturnsAsInTheGuide(d, topology, stopConsumer())
	must.Contain(t, guide.run(guide.next("sh"), sidecar), "broker-rejected")
	orders.publishWithResends()
	orders.awaitAll()

	// 5. Skip duplicates.
	must.Contain(t, guide.run(guide.next("sh"), sidecar), forwardedWithoutID)
	guide.configure()
	sidecar.Terminate()
	sidecar = d.Start(guide.settings)
	orders.publishWithResends()
	orders.awaitAll()
	sidecar.WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)

	guide.next("sh") // only if rabbitonce has bound its dead letters, as in TestTheMigrationGuideFitsEachConsumer
	must.Omit(t, sidecar.Logs.Text(), gapClosed)

	// Back: 1. Return to observe mode. The handler leaves retries and dead letters behind.
	guide.configure()
	guide.next("") // only for teams without an inbox
	sidecar.Terminate()
	sidecar = d.Start(guide.settings)
	orders.publish(1, "sound", "sound") // a replica brakes early until its first success
	orders.awaitAll()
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
	guide.awaitEmpty(guide.next("sh"), d.Queue, d.Dead, topology.Failed)
	guide.run(guide.next("sh"), nil)

	must.Equal(t, "rejected after the rollback", 0, len(stopConsumer()))
	must.Equal(t, "blocks that were not followed", 0, len(guide.blocks))
	orders.wantNoneWithAnIDTwice()
}

// shopOrders publishes orders, half of them without an ID.
type shopOrders struct {
	shop     *phpShop
	topology fixture.ShopTopology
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
	d := o.shop.deployment
	order := o.topology.Event(amqp.Publishing{MessageId: id, Body: fmt.Appendf(nil, "%s-%d", kind, len(o.all))})
	o.all = append(o.all, order)
	d.Must(d.Client.Publish(d.Ctx, order))
}

// publishWithResends publishes again every sound order that has an ID, and then new ones.
func (o *shopOrders) publishWithResends() {
	d := o.shop.deployment
	for _, order := range o.all {
		if order.MessageId != "" && strings.HasPrefix(string(order.Body), "sound") {
			d.Must(d.Client.Publish(d.Ctx, order))
		}
	}
	o.publish(10, "sound", "sound")
}

func (o *shopOrders) awaitAll() {
	o.shop.deployment.Helper()
	o.shop.deployment.Eventually("every order is done", func() error {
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
			must.Equal(o.shop.deployment, "executions of "+string(order.Body), 1, placed[string(order.Body)])
		}
	}
}

// wantReturnsAsInTheGuide compares a delivery that has waited with what step 2 says.
func wantReturnsAsInTheGuide(d *fixture.Deployment, topology fixture.ShopTopology, deliveries []amqp.Delivery) {
	d.Helper()
	i := slices.IndexFunc(deliveries, func(delivery amqp.Delivery) bool { return delivery.RoutingKey == d.Queue })
	if i < 0 {
		d.Fatal("the consumer has rejected no order that had waited")
	}

	delivery := deliveries[i]
	must.Equal(d, "the exchange", "", delivery.Exchange)
	for header, original := range map[string]any{
		"x-rabbitonce-parked-routing-key": fixture.OrderCreated,
		"x-rabbitonce-parked-exchange":    topology.Exchange,
	} {
		must.Equal(d, header, original, delivery.Headers[header])
	}
}

func TestAConsumersRetryCountIsKept(t *testing.T) {
	t.Parallel()
	const header = "x-rabbitonce-parked-x-death"
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusInternalServerError}))
	topology := d.DeclareShopTopology()
	d.Must(d.Client.Bind(d.Queue, fixture.OrderCreated, topology.DeadLetterExchange)) // a retry loop without a delay
	d.Must(d.Client.Publish(d.Ctx, topology.Event(fixture.Message("a"))))

	connection, err := testkit.Connect(d.Broker.URL)
	d.Must(err)
	defer connection.Close()
	channel, err := connection.Channel()
	d.Must(err)
	for range 4 {
		d.Must(d.Get(channel).Reject(false))
	}

	r := d.Start(fixture.RollOutEnv)
	r.WaitLog("settled", "fate", "parked")
	r.Terminate()

	returned := d.Get(channel)
	rejections := func(header string) int64 {
		for _, entry := range returned.Headers[header].([]any) {
			if death := entry.(amqp.Table); death["queue"] == d.Queue {
				return death["count"].(int64)
			}
		}
		return 0
	}
	must.Equal(t, "the count in x-death", int64(0), rejections("x-death"))
	must.Equal(t, "the count in "+header, int64(4), rejections(header))
}

// A retry that is due cannot return to a full queue. Its wait queue then looks empty over AMQP.
func TestTheAdvisedCountSeesABlockedRetry(t *testing.T) {
	t.Parallel()
	const count = "list_queues name messages"
	d := fixture.NewDeployment(t, nil)
	d.Queue += ".full"
	d.Must(d.Client.DeclareClassic(d.Queue, amqp.Table{"x-max-length": int64(1), "x-overflow": "reject-publish"}))

	wait := broker.WaitQueue(d.Queue, 5*time.Second)
	d.Must(d.Client.DeclareQuorum(wait.Queue, wait.Arguments))
	d.Publish("fills the queue")
	d.Must(d.Client.PublishTo(d.Ctx, wait.Queue, fixture.Message("retry")))

	d.WaitDepth(wait.Queue, 0)
	d.Outage(6 * time.Second) // the broker refreshes its counts every five seconds
	d.UntilEvery(time.Second, "the broker counts the retry", func() (bool, error) {
		out, err := d.Broker.Ctl(d.Ctx, strings.Fields(count)...)
		return strings.Contains(out, wait.Queue+"\t1\n"), err
	})

	must.Contain(t, d.RunCommand(fixture.RollOutEnv, "check", "--timeout", "1m").Out, "empty by `rabbitmqctl list_queues -p / name messages`")
}

func TestMessagesWithoutAnIDAreReported(t *testing.T) {
	t.Parallel()
	for level, settings := range map[string]fixture.Env{
		"warn": {"DEDUP_MODE": "observe"},
		"info": {"DEDUP_MODE": "observe", "DEDUP_ON_MISSING_ID": "forward"},
	} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			r := d.Start(settings)
			d.Publish("")
			r.WaitLog(forwardedWithoutID)

			must.Contain(t, r.Logs.Text(), `"level":"`+strings.ToUpper(level)+`","msg":"`+forwardedWithoutID)

			_, page, err := r.Get(d.Ctx, "/")
			d.Must(err)
			if !regexp.MustCompile(`class="notice ` + level + `\w*"><h2>Messages without an ID`).Match(page) {
				t.Errorf("the status page has no such notice:\n%s", page)
			}

			line := regexp.MustCompile(`(?m)^` + level + ` .*` + forwardedWithoutID + `.*DEDUP_ID_FROM`)
			d.UntilEvery(fixture.SlowPoll, "check reaches the process", func() (bool, error) {
				out := r.RunCommand(d.Settings(settings), "check", "--timeout", "1m").Out
				reached := strings.Contains(out, "process of ")
				if reached && !line.MatchString(out) {
					t.Errorf("check has no line %s", line)
				}
				return reached, nil
			})
		})
	}
}
