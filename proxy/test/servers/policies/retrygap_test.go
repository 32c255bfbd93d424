//go:build e2e

package policies

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const gapClosed = "the dead-letter queue is bound, to keep retried messages that the broker dead-letters"

// asChecklistUser logs in with the permissions of the manual's checklist.
func (r routing) asChecklistUser() fixture.Env {
	own := "^" + regexp.QuoteMeta(r.Queue) + `(\.dead.*|\.wait\..*)?$`
	r.Manage(http.MethodPut, "users/"+r.Queue, fixture.Object{"password": "narrow", "tags": "management"}, nil)
	r.Grant(r.Queue, "/", fixture.Permissions{Configure: own, Write: `^amq\.default$`, Read: own})

	login := fixture.Env{"RABBITMQ_URL": "amqp://" + r.Queue + ":narrow@" + r.Broker.Addr + "/"}
	return r.Settings(r.WithPolicies(), login)
}

// awaitPrinted repeats check until it says something that matches, because the API takes some seconds to name a new policy.
func (r routing) awaitPrinted(settings fixture.Env, pattern string) (match string) {
	r.Helper()
	r.UntilEvery(fixture.SlowPoll, "check prints "+pattern, func() (bool, error) {
		match = r.printed(settings, pattern)
		return match != "", nil
	})
	return match
}

// printed returns the first match of a pattern in what check says, or "".
func (r routing) printed(settings fixture.Env, pattern string) string {
	r.Helper()
	var report struct {
		Findings []struct{ Message, Remedy string }
	}
	r.Must(json.Unmarshal([]byte(r.RunCommand(settings, "check", "--json", "--timeout", "1m").Out), &report))

	var text strings.Builder
	for _, f := range report.Findings {
		text.WriteString(f.Message + "\n" + f.Remedy + "\n")
	}
	return regexp.MustCompile(pattern).FindString(text.String())
}

// deadLetterBindings counts the bindings from orders-dlx to the dead-letter queue.
func (r routing) deadLetterBindings() int {
	var bindings []struct{ Destination string }
	r.Manage(http.MethodGet, "exchanges/%2F/"+url.PathEscape(r.full("orders-dlx"))+"/bindings/source", nil, &bindings)

	count := 0
	for _, b := range bindings {
		if b.Destination == r.Dead {
			count++
		}
	}
	return count
}

// Catches: a retry that expires while no replica runs, behind an exchange that is bound by the publishers' key.
func TestAnExpiredRetryIsKept(t *testing.T) {
	t.Parallel()
	for kind, key := range map[string]string{"direct": "created", "topic": "created.#"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := newRoutingTo(t, testkit.Action{Status: http.StatusServiceUnavailable})
			r.addSource(fixture.Object{"queue-type": "quorum", dlxKey: "orders-dlx", "message-ttl": 5000})
			r.addDeadLetterExchange(kind, key)
			settings := r.asChecklistUser().With(fixture.Env{"RETRY_BACKOFF": "10s", "RETRY_HOLD": "1s"})

			r.wantDangers(settings, "lacks a permission")
			refused := r.Start(settings)
			refused.WaitMetric(`rabbitonce_notice{name="unrouted-retries",queue="{queue}",severity="warning"}`, 1)
			refused.Terminate()
			r.WaitConsumers(r.Queue, 0)

			follow(r.Deployment, r.awaitPrinted(settings, `rabbitmqctl set_permissions .*`))
			r.wantDangers(settings)
			must.Equal(t, "bindings after check", 0, r.deadLetterBindings())

			replica := r.Start(settings)
			replica.WaitLog(gapClosed)
			r.wantDangers(settings)
			r.publishFresh("retried")
			replica.WaitLog("settled", "fate", "parked")
			replica.Terminate()
			must.Omit(t, replica.Logs.Text(), riskLine)

			r.WaitDepth(r.Dead, 1)
			must.Contain(t, r.RunCommand(settings, "dead-letters", r.Queue).Out, "broker-expired")
		})
	}
}

// Catches: a printed policy that leaves a danger, changes the team's queues, or drops the keys of the policy that it outranks.
func TestThePrintedPolicyKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	const letters = 5

	for name, keys := range map[string]fixture.Object{
		"a TTL":          {"message-ttl": 2000, "expires": anHour},
		"a length limit": {"max-length": 2, "overflow": "drop-head", "delivery-limit": 50},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRouting(t)
			r.addSource(fixture.Object{"queue-type": "quorum"})
			r.addDeadLetterExchange("fanout", "")
			r.addQueue("orders.dead", fixture.Object{"queue-type": "quorum"})
			settings := r.asChecklistUser()

			keys[dlxKey] = "orders-dlx"
			r.setPolicy("orders", `^orders($|\.)`, 0, keys)
			command := r.awaitPrinted(settings, `rabbitmqctl set_policy .* rabbitonce-.*\}'`)
			must.Contain(t, command, r.full("orders-dlx"))

			follow(r.Deployment, command)
			r.UntilEvery(fixture.SlowPoll, "no danger is left", func() (bool, error) {
				return !regexp.MustCompile(`(?m)^\w+ (dead letters|wait queues) `).MatchString(r.dangers(settings)), nil
			})

			ids := fixture.IDs("order", letters)
			r.PublishDeadLetters(ids...)
			r.Publish(ids...) // the shared policy still applies to the source queue, which so shows when it would have struck
			r.Until("the source queue drops a message", func() (bool, error) {
				ready, _, err := r.Client.Depth(r.full("orders-failed"))
				return ready > 0, err
			})
			r.WantReady(r.Dead, letters)
		})
	}
}

// Catches: dead letters that expire although the operator has followed the remedy to its end.
func TestEarlierDeadLettersOutliveTheirExpiry(t *testing.T) {
	t.Parallel()
	r := newRouting(t)
	r.addSource(nil)
	r.addQueue("orders.dead", fixture.Object{"queue-type": "quorum"})
	r.setPolicy("orders", `^orders($|\.)`, 0, fixture.Object{"message-ttl": anHour})
	settings := r.asChecklistUser()

	advice := r.awaitPrinted(settings, `rabbitmqctl set_policy .* rabbitonce-.*`)
	steps := regexp.MustCompile(`^(.*\}')\. .* with (rabbitonce .*), and at once .* with (rabbitonce .*)$`)
	commands := steps.FindStringSubmatch(advice)
	must.Equal(t, "the parts of "+advice, 4, len(commands))

	folder := t.TempDir()
	r.PublishDeadLetters("a", "b")
	follow(r.Deployment, commands[1])
	r.Paste(settings, "cd "+folder+" && "+commands[2]+" --yes", "discarded: 2")
	_, err := os.Stat(filepath.Join(folder, r.Dead+".jsonl"))
	r.Must(err)

	r.WaitDepth(r.Dead, 0)
	r.Paste(settings, "cd "+folder+" && "+commands[3], "imported: 2")
	r.WaitDepth(r.Dead, 2)
}
