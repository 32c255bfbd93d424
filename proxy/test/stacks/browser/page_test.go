//go:build stacks

package browser

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// traffic is how long messages are published before the page is looked at: minutes, for a chart that has something to show.
var traffic = flag.Duration("page.traffic", 12*time.Second, "how long messages are published before the page is looked at")

// testTimeout bounds a test, beyond its traffic.
const testTimeout = 4 * time.Minute

const (
	longName = "warehouse.eu-central-1.stock-corrections.from-the-nightly-inventory-run.priority-high.version-2"
	oddName  = "<script>alert(1)</script>"
)

// pageTest is a process of the program in front of a service, its ways to the servers, and a browser.
type pageTest struct {
	ctx           context.Context
	client        *testkit.Client
	service       *testkit.Service
	broker, store *testkit.FaultProxy
	replica       *testkit.Replica
	browser       *chromium
}

func newPageTest(t *testing.T, behaviour testkit.Behaviour, queues []string, settings map[string]string) *pageTest {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout+*traffic)
	t.Cleanup(cancel)
	f := fixture.New(t)
	s := &pageTest{ctx: ctx, client: f.Dial(shared.Broker.URL), service: f.StartService(behaviour)}
	for _, queue := range queues {
		must.Succeed(t, s.client.DeclareClassic(queue, nil))
		must.Succeed(t, s.client.DeclareClassic(queue+".dead", nil))
	}
	s.broker, s.store = f.StartFaultProxy(shared.Broker.Addr, testkit.AMQP), f.StartFaultProxy(shared.Redis.Addr, testkit.RESP)
	env := map[string]string{
		"RABBITMQ_URL": shared.Broker.URLVia(s.broker.Addr), "REDIS_URL": shared.Redis.URLVia(s.store.Addr), "QUEUES": strings.Join(queues, ","),
		"QUEUES_VERBATIM": "true",
		"FORWARD_URL":     s.service.URL + "/work", "DEDUP_PREFIX": t.Name(), "ADMIN_ADDR": "", "RETRY_BACKOFF": "2s,4s", "RETRY_MAX_ATTEMPTS": "3",
	}
	maps.Copy(env, settings)
	s.replica = f.StartReplica(shared.Binary, env)
	s.browser = startChromium(t)
	return s
}

// sampled waits until the page knows what was just counted, which takes a few seconds.
func (s *pageTest) sampled(t *testing.T) {
	t.Helper()
	err := s.replica.WaitFor(s.ctx, "/", func(_ int, body []byte) bool {
		return strings.Contains(string(body), "<b>1</b> dead") && strings.Contains(string(body), " done in the last minute")
	})
	must.Succeed(t, err)
}

// until waits until /status has these words, each as often as it is given.
func (s *pageTest) until(t *testing.T, words ...string) {
	t.Helper()
	err := s.replica.WaitFor(s.ctx, "/status", func(_ int, body []byte) bool {
		rest := string(body)
		for _, w := range words {
			if !strings.Contains(rest, w) {
				return false
			}
			rest = strings.Replace(rest, w, "", 1)
		}
		return true
	})
	must.Succeed(t, err)
}

// untilWorking waits until that many queues have their consumer and their service. They start one by one.
func (s *pageTest) untilWorking(t *testing.T, queues int) {
	t.Helper()
	err := s.replica.WaitFor(s.ctx, "/status", func(_ int, body []byte) bool {
		var now status.Status
		must.Succeed(t, json.Unmarshal(body, &now))
		return len(slices.DeleteFunc(now.Queues, func(q status.Queue) bool { return !q.Consumer.Up || !q.Service.Up })) == queues
	})
	must.Succeed(t, err)
}

// untilStoreKeepsUp waits until a queue has finished that many messages, and no queue reports a slow store. On a busy
// machine the store really is slow under traffic, and that notice takes the headline. It must end after the traffic.
func (s *pageTest) untilStoreKeepsUp(t *testing.T, queue string, done uint64) {
	t.Helper()
	hasFinished := func(q status.Queue) bool { return q.Name == queue && q.Counts["done"] >= done }
	isLimited := func(q status.Queue) bool { return q.SlowStore != nil }

	err := s.replica.WaitFor(s.ctx, "/status", func(_ int, body []byte) bool {
		var now status.Status
		must.Succeed(t, json.Unmarshal(body, &now))
		return slices.ContainsFunc(now.Queues, hasFinished) && !slices.ContainsFunc(now.Queues, isLimited)
	})
	must.Succeed(t, err)
}

func (s *pageTest) publish(t *testing.T, queue string, messages ...amqp.Publishing) {
	t.Helper()
	must.Succeed(t, s.client.PublishTo(s.ctx, queue, messages...))
}

func order(id, kind string) amqp.Publishing {
	return amqp.Publishing{MessageId: id, ContentType: "application/json", Body: []byte("{}"), Headers: amqp.Table{"do": kind}}
}

// wants fails unless the page says all of this.
func (s seen) wants(t *testing.T, headline string, words ...string) {
	t.Helper()
	must.Equal(t, "headline", headline, s.Headline)
	must.Contain(t, s.Text, words...)
}

// work obeys a message's header: most are done.
func work(r testkit.Received) testkit.Action {
	switch r.Header.Get("RabbitMQ-Header-do") {
	case "fail":
		if r.Attempt == "1" {
			return testkit.Action{Status: 500}
		}
	case "reject":
		return testkit.Action{Status: 422}
	case "lose":
		if r.Attempt == "1" {
			return testkit.Action{Close: true}
		}
	}
	return testkit.Action{Delay: 5 * time.Millisecond}
}

// TestPage goes through the states of one process, each looked at in several ways.
func TestPage(t *testing.T) {
	t.Parallel()
	s := newPageTest(t, work, []string{"orders", "refunds", longName}, map[string]string{"FORWARD_ON_UNKNOWN": "retry"})
	s.until(t, `"state": "consuming"`)

	t.Run("quiet", func(t *testing.T) {
		page := s.browser.see(t, s.replica.HealthURL, "quiet", desk)
		page.wants(t, "All 3 queues are consumed", "No message arrived")
	})

	orders := s.traffic(t)
	s.sampled(t)
	s.untilStoreKeepsUp(t, "orders", orders)
	t.Run("all well, with traffic", func(t *testing.T) {
		for _, l := range []look{desk, night, phone, plain, docsDay, docsNight} {
			page := s.browser.see(t, s.replica.HealthURL, "traffic", l)
			page.wants(t, "Dead letters are waiting (refunds)", "1 in refunds.dead", "rabbitonce console",
				"All 3 queues are consumed", "Duplicates stopped", "rejected", "rabbitonce dead-letters refunds", "0 in the queue", longName)
			if page.Charts < 5 {
				t.Errorf("%d charts", page.Charts)
			}
		}
	})

	t.Run("it keeps itself up to date, and what was opened open", func(t *testing.T) {
		s.browser.at(t, desk)
		s.browser.open(t, s.replica.HealthURL+"/")
		var kept bool
		s.browser.ask(t, `(async () => {
			const before = document.body.dataset.now, main = document.querySelector("main");
			document.getElementById("q1").open = false;
			while (document.querySelector("main") === main) await new Promise(done => setTimeout(done, 50));
			return !document.getElementById("q1").open && document.getElementById("q0").open;
		})()`, &kept)
		if !kept {
			t.Error("what the reader had closed is open again")
		}
		s.browser.quiet(t, s.replica.HealthURL)
	})

	t.Run("store down", func(t *testing.T) {
		s.store.Refuse()
		s.store.Reset()
		s.publish(t, "orders", order("noticed", "work")) // the store is asked when there is something to claim
		s.until(t, `"missing"`, "store: ", `"waiting": 1`)
		for _, l := range []look{desk, night, phone} {
			page := s.browser.see(t, s.replica.HealthURL, "store-down", l)
			page.wants(t, "The store (Redis) does not answer or refuses writes", "All 3 queues are stopped", "REDIS_URL", "all 3 queues", "1 waiting")
		}
		must.Succeed(t, s.store.Reopen())
		s.until(t, `"state": "consuming"`)
	})

	t.Run("broker down", func(t *testing.T) {
		s.broker.Refuse()
		s.broker.Reset()
		const unreachable = `"why": "unreachable"`
		s.until(t, unreachable, unreachable, unreachable)
		for _, l := range []look{desk, phone} {
			page := s.browser.see(t, s.replica.HealthURL, "broker-down", l)
			page.wants(t, "The broker cannot be reached", "All 3 queues are stopped", "RABBITMQ_URL")
		}
		must.Succeed(t, s.broker.Reopen())
		s.until(t, `"state": "consuming"`)
	})

	t.Run("one queue is missing", func(t *testing.T) {
		must.Succeed(t, s.client.Delete("refunds"))
		s.until(t, `"why": "queue-missing"`)
		page := s.browser.see(t, s.replica.HealthURL, "queue-missing", desk)
		page.wants(t, "There is no such queue (refunds)", "1 of 3 queues is stopped", "Create the queue", "NOT_FOUND")
	})

	t.Run("an old page says so", func(t *testing.T) {
		s.browser.at(t, desk)
		s.browser.open(t, s.replica.HealthURL+"/")
		must.Succeed(t, s.replica.Kill())
		var said string
		s.browser.ask(t, `(async () => {
			const age = document.getElementById("age");
			while (age.hidden) await new Promise(done => setTimeout(done, 50));
			return age.textContent;
		})()`, &said)
		must.Contain(t, said, "does not answer")
		s.browser.picture(t, "old-light", true)
	})
}

// traffic publishes messages of all kinds for a while, more and fewer. It returns the number of different orders.
func (s *pageTest) traffic(t *testing.T) (orders uint64) {
	t.Helper()
	const pause = 250 * time.Millisecond
	rounds := int(*traffic / pause)
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for round := range rounds {
		for i := range 6 + 8*(round%120)/60 {
			id := fmt.Sprintf("order-%d-%d", round, i)
			s.publish(t, "orders", order(id, "work"))
			orders++
			if i == 0 && round%7 == 0 {
				s.publish(t, "orders", order(id, "work"))
			}
		}
		s.publish(t, "refunds", order(fmt.Sprintf("refund-%d", round), "work"))
		switch {
		case round == rounds/2:
			s.publish(t, "refunds", order("refused", "reject"))
		case round == rounds/2+4:
			s.publish(t, "refunds", order("lost", "lose")) // it waits for a minute, so not in the queue whose waiting messages are counted
		case round%40 == 20:
			s.publish(t, "orders", order(fmt.Sprintf("failed-%d", round), "fail"))
			orders++
		}
		<-tick.C
	}
	s.until(t, `"duplicates": `+fmt.Sprint((rounds+6)/7))
	return orders
}

// TestPageBrake shows the brake of a queue whose service refuses everything.
func TestPageBrake(t *testing.T) {
	t.Parallel()
	refuse := func(testkit.Received) testkit.Action { return testkit.Action{Status: 404} }
	noDeadLetters := map[string]string{"RETRY_MAX_ATTEMPTS": "1000"} // however long the browser takes
	s := newPageTest(t, refuse, []string{"invoices"}, noDeadLetters)
	s.until(t, `"state": "consuming"`)
	for i := range 8 {
		s.publish(t, "invoices", order(fmt.Sprint(i), "work"))
	}
	s.until(t, `"brake"`)
	for _, l := range []look{desk, night, phone} {
		page := s.browser.see(t, s.replica.HealthURL, "brake", l)
		page.wants(t, "The service of invoices answers 404, so retries are held",
			"The queue is consumed", "The brake is on for retries", "FORWARD_URL", "rabbitonce resume invoices")
	}
}

// TestPageOfManyQueues has fifty queues, one with a script as its name, and a service that is down.
func TestPageOfManyQueues(t *testing.T) {
	t.Parallel()
	queues := []string{oddName}
	for i := range 49 {
		queues = append(queues, fmt.Sprintf("tenant-%02d.orders", i))
	}
	down := fixture.New(t).StartFaultProxy(shared.Redis.Addr, testkit.RESP) // only for an address that refuses connections
	down.Refuse()
	s := newPageTest(t, work, queues, map[string]string{"QUEUE_TENANT_07_ORDERS_FORWARD_URL": "http://" + down.Addr})
	s.untilWorking(t, len(queues)-1)
	s.until(t, "connection refused")
	for _, l := range []look{desk, phone} {
		page := s.browser.see(t, s.replica.HealthURL, "many", l)
		page.wants(t, "The service of tenant-07.orders cannot be reached", "1 of 50 queues is stopped", oddName, "tenant-07.orders", "FORWARD_URL")
	}
}

// TestPageNamesTheCauseOfRetries has one failing message, too few for the brake.
func TestPageNamesTheCauseOfRetries(t *testing.T) {
	t.Parallel()
	s := newPageTest(t, work, []string{"new payments"}, map[string]string{"FORWARD_STATUS_FAIL": "500", "RETRY_BACKOFF": "1h"})
	s.publish(t, "new payments", order("1", "fail"))
	s.until(t, `"retrying": 1`)
	page := s.browser.see(t, s.replica.HealthURL, "retrying", desk)
	page.wants(t, "The service of new payments answers 500", "rabbitonce inspect 'new payments'")
}
