//go:build e2e

package rollouts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const movingPage = "docs/4-options/moving.md"

// brokerMove follows docs/4-options/moving.md. The deployment's broker is the old one.
type brokerMove struct {
	*fixture.Deployment

	target       *testkit.Broker
	targetClient *testkit.Client
	addresses    *strings.Replacer // from the page's to the test's
	settings     fixture.Env
	finished     atomic.Bool // until then, the service lets neither retries nor dead letters succeed
}

// Catches: a step of the manual that loses, strands or repeats a message.
func TestMovingToAnotherBroker(t *testing.T) {
	t.Parallel()
	m := newBrokerMove(t)

	old := m.Start(m.settings)
	early, retries, rejected := fixture.IDs("early", 20), fixture.IDs("retry", 8), fixture.IDs("rejected", 4)
	m.Publish(slices.Concat(early, retries, rejected)...)
	old.WaitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="orders"}`, float64(len(retries)))
	old.WaitMetric(`rabbitonce_dead_letters_total{queue="orders",reason="rejected"}`, float64(len(rejected)))
	stopTraffic := m.startTraffic(m.Client, "before")

	m.follow("## 1. Copy the definitions")

	const startReplicas = "## 2. Start replicas on the new broker"
	for line := range strings.FieldsSeq(m.block(doctest.Section(t, movingPage, startReplicas), "")) {
		name, value, _ := strings.Cut(line, "=")
		m.settings[name] = value
	}
	m.follow(startReplicas)
	m.Start(m.settings).WaitConsuming()

	before := stopTraffic()
	stopTraffic = m.startTraffic(m.targetClient, "after")
	m.publishToTarget(m.Queue, slices.Concat(early, before)...) // duplicates
	m.awaitEmpty(func(queue string) bool { return queue == m.Queue })
	old.Terminate()

	m.follow("## 4. Shovel retries and dead letters")
	m.finished.Store(true)

	everyQueue := func(string) bool { return true }
	m.awaitEmpty(everyQueue)
	m.Outage(10 * time.Second)
	m.awaitEmpty(everyQueue)
	m.follow("## 5. Retire the old broker")
	m.Must(m.Broker.Kill())

	orders := slices.Concat(early, before, stopTraffic())
	m.shell("rabbitonce redrive orders")
	m.Answered(slices.Concat(orders, retries, rejected)...)
	for _, id := range orders {
		m.Posts(id, 1)
	}
	for _, id := range rejected {
		m.Posts(id, 2)
	}
	for _, id := range retries {
		m.wantRetriedInSequence(id)
	}
	t.Logf("%d orders, %d of them on both brokers", len(orders), len(early)+len(before))

	m.freeStrandedRetries()
	m.wantWarningOfFederation()
}

func newBrokerMove(t *testing.T) *brokerMove {
	t.Helper()
	source := fixture.StartBroker(t, testkit.BrokerOptions{Management: true})
	plugins := []string{"rabbitmq_shovel", "rabbitmq_federation"}

	m := &brokerMove{target: fixture.StartBroker(t, testkit.BrokerOptions{Management: true, Plugins: plugins})}
	m.Deployment = fixture.NewDeploymentOn(t, source, fixture.Shared.Redis, m.answer)
	m.Defaults = fixture.RetryPolicy
	m.settings = fixture.Env{
		"DEDUP_PREFIX": m.Queue, "FORWARD_TIMEOUT": "10s", "RETRY_BACKOFF": "15s", "RETRY_MAX_ATTEMPTS": "100",
	}
	m.addresses = strings.NewReplacer(
		"USER:PASSWORD", "guest:guest",
		"old:5672", source.Addr,
		"new:5672", m.target.Addr,
		"old:15672", strings.TrimPrefix(source.ManagementURL, "http://"),
		"new:15672", strings.TrimPrefix(m.target.ManagementURL, "http://"),
	)

	m.Queue, m.Dead = "orders", "orders.dead"
	m.Declare(m.Queue)
	m.shell(`api -X PUT "$NEW/vhosts/shop"
api -X PUT "$NEW/permissions/shop/guest" -d '{"configure": ".*", "write": ".*", "read": ".*"}'`)
	m.targetClient = m.Dial(m.target.URL + "shop")
	return m
}

func (m *brokerMove) answer(r testkit.Received) testkit.Action {
	kind, _, _ := strings.Cut(r.Key, "-")

	switch {
	case m.finished.Load():
		return testkit.Action{}
	case kind == "rejected":
		return testkit.Action{Status: http.StatusUnprocessableEntity}
	case kind == "retry" && r.Number == 1:
		return testkit.Action{Status: http.StatusGatewayTimeout}
	case kind == "retry":
		return testkit.Action{Status: http.StatusInternalServerError}
	default:
		return testkit.Action{}
	}
}

// block returns the first fenced block of a language in text, with the test's addresses.
func (m *brokerMove) block(text, language string) string {
	m.Helper()

	found := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(text)
	if found == nil {
		m.Fatalf("no %q block in:\n%s", language, text)
	}
	return m.addresses.Replace(found[1])
}

// follow runs the commands below a heading, and returns their output.
func (m *brokerMove) follow(heading string) string {
	m.Helper()
	return m.shell(m.block(doctest.Section(m.T, movingPage, heading), "sh"))
}

// shell runs commands after the page's first block.
func (m *brokerMove) shell(commands string) string {
	m.Helper()
	script := m.block(doctest.Read(m.T, movingPage), "sh") + commands
	own := fixture.Env{"PATH": filepath.Dir(m.Binary.Path) + ":" + os.Getenv("PATH"), "ADMIN_ADDR": "none", "HEALTH_ADDR": "127.0.0.1:0"}

	out, err := m.Process(m.Settings(m.settings, own), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		m.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

// startTraffic publishes orders until stop is called, which returns their IDs.
func (m *brokerMove) startTraffic(client *testkit.Client, prefix string) (stop func() []string) {
	var ids []string
	var stopped atomic.Bool
	var publishing sync.WaitGroup

	publishing.Go(func() {
		for !stopped.Load() {
			id := fmt.Sprint(prefix, "-", len(ids))
			if err := client.PublishTo(m.Ctx, m.Queue, fixture.Message(id)); err != nil {
				m.Errorf("publish %s: %v", id, err)
				return
			}

			ids = append(ids, id)
			time.Sleep(50 * time.Millisecond)
		}
	})

	stop = func() []string {
		stopped.Store(true)
		publishing.Wait()
		return ids
	}
	m.Cleanup(func() { stop() })
	return stop
}

func (m *brokerMove) publishToTarget(queue string, ids ...string) {
	for _, id := range ids {
		m.Must(m.targetClient.PublishTo(m.Ctx, queue, fixture.Message(id)))
	}
}

// awaitEmpty repeats the page's count until the old broker shows 0 for the chosen queues.
func (m *brokerMove) awaitEmpty(chosen func(queue string) bool) {
	m.UntilEvery(time.Second, "the old queues are empty", func() (bool, error) {
		var queues []struct {
			Name     string
			Messages *int // nil until the broker has counted
		}
		m.Must(json.Unmarshal([]byte(m.follow("## 3. Switch the publishers")), &queues))

		for _, queue := range queues {
			isEmpty := queue.Messages != nil && *queue.Messages == 0
			if chosen(queue.Name) && !isEmpty {
				return false, fmt.Errorf("%s is not empty", queue.Name)
			}
		}
		return true, nil
	})
}

// wantRetriedInSequence wants flagged repeats that count on from the first attempt, of which only the last succeeds.
func (m *brokerMove) wantRetriedInSequence(id string) {
	posts := m.Service.Journal.ByKey(id)

	for i := 1; i < len(posts); i++ {
		m.Flagged(posts[i], i+1)
		if posts[i-1].Status == http.StatusOK {
			m.Errorf("%s was sent after its success", id)
		}
	}
}

// freeStrandedRetries follows the remedy for a wait queue that is declared as a shovel declares it.
func (m *brokerMove) freeStrandedRetries() {
	const waitQueue = "orders.wait.30s"
	stranded := fixture.IDs("stranded", 8)
	m.Must(m.targetClient.DeclareClassic(waitQueue, nil))
	m.publishToTarget(waitQueue, stranded...)

	must.Contain(m.T, m.shell("! rabbitonce check"),
		"It holds 8 message(s)", "move its messages to orders ("+output.ManualAddress+"docs/4-options/moving.md#stranded-retries)")

	m.follow("## Stranded retries")
	m.Answered(stranded...)
	m.Must(m.targetClient.Delete(waitQueue))
}

func (m *brokerMove) wantWarningOfFederation() {
	const warning = "the policy blue federates this queue"
	must.Omit(m.T, m.shell("rabbitonce check"), "federates")

	m.shell(`api -X PUT "$NEW/policies/shop/blue" \
-d '{"pattern": "", "apply-to": "queues", "definition": {"federation-upstream-set": "all"}}'`)
	m.UntilEvery(time.Second, warning, func() (bool, error) { // the API names a queue's policy with a delay
		return strings.Contains(m.shell("rabbitonce check"), warning), nil
	})
}
