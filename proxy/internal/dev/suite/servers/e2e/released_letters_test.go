//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

func TestNoLossBesideReleasedVersions(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{
		testkit.ReleasedCommit,
		"8829d9d9f280aef161d26e78307912fabf7dde3c",
		"da987b6e2b961e5404d3cdf4a83f5ce082ac2f19",
	} {
		t.Run(commit[:7], func(t *testing.T) {
			t.Parallel()
			released, err := testkit.BuildCommit(t.Context(), commit)
			must.Succeed(t, err)
			t.Cleanup(func() { _ = released.Remove() })

			if hasSQLStore := commit[:7] == "da987b6"; hasSQLStore {
				t.Run("records", func(t *testing.T) { openReleasedRecords(t, released) })
			}

			for name, test := range map[string]func(*testing.T){
				"all replicas paused": func(t *testing.T) { pauseBesideRelease(t, released) },
				"on every Redis":      func(t *testing.T) { shareRedisSetups(t, released, redisSetups()) },
				"mended":              func(t *testing.T) { mendReleasedDeadLetters(t, released) },
				"from the old":        func(t *testing.T) { serveWhatAnotherVersionLeft(t, released, shared.Binary) },
				"from the new":        func(t *testing.T) { serveWhatAnotherVersionLeft(t, shared.Binary, released) },
			} {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(t)
				})
			}
		})
	}
}

// serveWhatAnotherVersionLeft has one version declare and fill a wait queue and the dead-letter queue. While it is paused, the other
// takes these messages and puts them into the same queues. Then both consume.
func serveWhatAnotherVersionLeft(t *testing.T, first, second *testkit.Binary) {
	statuses := map[string]int{"delayed": http.StatusInternalServerError, "rejected": http.StatusUnprocessableEntity}
	s := newStand(t, func(r testkit.Received) testkit.Action { return testkit.Action{Status: statuses[r.Key]} })
	topology := s.declareShopTopology()
	settings := env{"RETRY_HOLD": "1s", "RETRY_BACKOFF": "5s", "RETRY_MAX_ATTEMPTS": "100"}
	publish := func() {
		for id := range statuses {
			s.Must(s.Client.Publish(s.Ctx, topology.event(fixture.Message(id))))
		}
	}
	awaitFailures := func(r *replica) {
		r.WaitLog("settled", "id", "delayed", "fate", "parked")
		r.WaitLog("settled", "id", "rejected", "fate", "dead_letter")
	}

	writer := s.startBinary(first, settings)
	publish()
	awaitFailures(writer)
	writer.wants(nil, 0, "", "pause", s.Queue, "--wait")

	reader := s.startBinary(second, settings)
	s.redriveAs(second)
	awaitFailures(reader)

	s.Service.Behave(nil)
	writer.wants(nil, 0, "", "resume", s.Queue)
	s.redriveAs(first)
	s.Answered("delayed", "rejected")
	publish() // duplicates
	s.Settled()

	s.NoDeadLetters()
	s.WantReady(topology.failed, 0)
	for id, posts := range s.Service.Journal.Keys() {
		for i, post := range posts {
			must.Equal(t, "only the last request succeeds for "+id, i == len(posts)-1, post.Status == http.StatusOK)
			must.Equal(t, "the body of "+id, posts[0].BodySHA256, post.BodySHA256)
			must.Equal(t, "the exchange of "+id, topology.exchange, post.Header.Get("RabbitMQ-Exchange"))
			must.Equal(t, "the routing key of "+id, orderCreated, post.Header.Get("RabbitMQ-Routing-Key"))
		}
	}
}

// mendReleasedDeadLetters has the replica that wrote the dead letters take the mended messages too.
func mendReleasedDeadLetters(t *testing.T, released *testkit.Binary) {
	s := newStand(t, fixture.ForPrefix("unknown", testkit.Action{Close: true}))
	r := s.startBinary(released, env{"FORWARD_ON_UNKNOWN": "deadletter"})
	s.Publish("unknown", "")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 1)
	s.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
	s.Publish("edited", "retried")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, 2)
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="missing-id"}`, 1)
	s.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusOK}))

	must.Equal(t, "rejected", 2, len(s.listLetters("--status", "422", "--since", "1h")))
	s.paste(env{"ADMIN_ADDR": "none"}, `echo '{"new":1}' | rabbitonce dead-letters edit `+s.Queue+" --id edited --file -", "with the ID edited")
	s.letters("edit", "--reason", "missing-id", "--keep-body")
	s.letters("retry", "--id", "retried")
	s.letters("done", "--id", "unknown", "--yes")
	s.Publish("unknown")
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, 3)
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)
	s.NoDeadLetters()
}
