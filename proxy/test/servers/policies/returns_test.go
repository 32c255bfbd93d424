//go:build e2e

package policies

import (
	"maps"
	"net/http"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// passThroughAWaitQueue publishes m, and leaves it in the source queue as it returns from a wait queue. No replica runs afterwards.
func passThroughAWaitQueue(d *fixture.Deployment, m amqp.Publishing) {
	d.Helper()
	paused := make(chan struct{})
	d.Service.Behave(fixture.Always(testkit.Action{Wait: paused, Status: http.StatusInternalServerError}))
	r := d.Start(fixture.Retry500, fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	m.Expiration = "3600000" // so the pause moves it
	publishKeyed(d, m)
	d.Begun(m.MessageId, 1)
	d.Until("the wait queue is prepared", func() (bool, error) { return d.Client.Exists(d.Queue + ".wait.200ms") })
	testkit.Sleep(d.Ctx, publish.SettlingTime) // or that wait would use up half of the time for the move

	r.CallAdmin(http.MethodPost, "/queues/"+d.Queue+"/pause")
	close(paused)
	r.WaitSettled("parked", 1)
	r.Terminate()
}

// passThroughTheDeadLetterQueue publishes m, and mends its dead letter while no replica runs.
func passThroughTheDeadLetterQueue(d *fixture.Deployment, m amqp.Publishing, mend func()) {
	d.Helper()
	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
	r := d.Start()
	publishKeyed(d, m)
	r.WaitSettled("dead_letter", 1)
	r.Terminate()
	mend()
}

// messageWithEverything has every property, and every header that the broker acts on.
func messageWithEverything() amqp.Publishing {
	at := time.Unix(1_700_000_000, 0)
	death := amqp.Table{"queue": "earlier", "reason": "rejected", "count": int64(4), "exchange": "", "routing-keys": []any{"earlier"}, "time": at}
	return amqp.Publishing{
		ContentType:     "application/json",
		ContentEncoding: "utf-8",
		DeliveryMode:    amqp.Transient,
		Priority:        3,
		CorrelationId:   "correlation",
		ReplyTo:         "replies",
		Expiration:      "3600000",
		MessageId:       "a",
		Timestamp:       at,
		Type:            "order",
		UserId:          "guest",
		AppId:           "shop",
		Body:            []byte(`{"old":1}`),
		Headers: amqp.Table{
			"tenant":              amqp.Table{"id": int32(7), "tags": []any{"eu", true}},
			"CC":                  []any{"audit"},
			"x-death":             []any{death},
			"x-first-death-queue": "earlier",
			"x-last-death-queue":  "earlier",
		},
	}
}

// visibleParts returns all that a consumer sees of a message, by the names of the AMQP specification.
func visibleParts(delivery amqp.Delivery) map[string]any {
	parts := map[string]any{}
	maps.Copy(parts, delivery.Headers)
	notOfTheMessage := []string{"Acknowledger", "ConsumerTag", "MessageCount", "DeliveryTag", "Headers"}
	for field, value := range reflect.ValueOf(delivery).Fields() {
		if !slices.Contains(notOfTheMessage, field.Name) {
			name := regexp.MustCompile(`\B[A-Z]`).ReplaceAllString(field.Name, "-$0")
			parts[strings.ToLower(name)] = value.Interface()
		}
	}
	return parts
}

// wantDocumentedChanges wants each difference in a row of the manual's table, and a difference for each row about this way.
// A row that says "sometimes" needs none.
func wantDocumentedChanges(t *testing.T, way string, before, after map[string]any) {
	t.Helper()
	changed := maps.Clone(before)
	maps.Copy(changed, after)
	maps.DeleteFunc(changed, func(name string, _ any) bool { return reflect.DeepEqual(before[name], after[name]) })

	for row := range strings.Lines(doctest.Section(t, "docs/5-reference/rabbitmq.md", "## Messages that come back")) {
		cells := strings.Split(row, "|")
		if !strings.HasPrefix(row, "| `") || !strings.Contains(cells[2], way) {
			continue
		}
		unexplained := len(changed)
		for _, pattern := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(cells[1], -1) {
			maps.DeleteFunc(changed, func(name string, _ any) bool {
				matches, _ := path.Match(pattern[1], name)
				return matches
			})
		}
		if len(changed) == unexplained && !strings.Contains(cells[2], "sometimes") {
			t.Errorf("the manual lists%sbut that is unchanged", cells[1])
		}
	}

	for name := range changed {
		t.Errorf("the manual does not say that %s changes: from %v to %v", name, before[name], after[name])
	}
}

// Catches: a change to a message that a team's own consumer would meet, and that the manual does not list.
func TestPropertiesChangeOnlyAsTheManualSays(t *testing.T) {
	t.Parallel()
	for way, travel := range map[string]func(*fixture.Deployment, amqp.Publishing){
		"wait": passThroughAWaitQueue,
		"redrive": func(d *fixture.Deployment, m amqp.Publishing) {
			passThroughTheDeadLetterQueue(d, m, func() { d.WantPutBack(1) })
		},
		"edit": func(d *fixture.Deployment, m amqp.Publishing) {
			edit := `echo '{"new":1}' | rabbitonce dead-letters edit ` + d.Queue + " --id a --file -"
			passThroughTheDeadLetterQueue(d, m, func() { d.Paste(fixture.Env{"ADMIN_ADDR": "none"}, edit, "with the ID a") })
		},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			withKeyedExchanges(d, "direct")
			publishKeyed(d, messageWithEverything())
			published := d.Take(d.Queue, 1)[0]

			travel(d, messageWithEverything())
			channel, _ := d.OpenChannel()
			returned := d.Get(channel)
			wantDocumentedChanges(t, way, visibleParts(published), visibleParts(returned))

			d.Must(returned.Nack(false, true))
			d.Service.Behave(nil)
			r := d.Start()
			d.AnsweredBy("a", 2)
			posts := d.Posts("a", 2)
			restored := []string{"Exchange", "Routing-Key", "Priority", "Header-CC", "Header-tenant"}
			if way == "wait" {
				restored = append(restored, "Header-x-death", "Header-x-first-death-queue")
			}
			for _, name := range restored {
				must.Equal(t, name+" at the service", posts[0].Header.Get("RabbitMQ-"+name), posts[1].Header.Get("RabbitMQ-"+name))
			}
			asAnotherTeam := d.Settings(fixture.Env{"DEDUP_PREFIX": "other"}) // for which the replica is another consumer
			must.Contain(t, r.RunCommand(asAnotherTeam, "check", "--timeout", "1m").Out, "consumers other than rabbitonce")
		})
	}
}
