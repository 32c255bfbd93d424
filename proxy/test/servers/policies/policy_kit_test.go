//go:build e2e

package policies

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
)

// Both options refuse the default of FORWARD_ON_UNKNOWN.
var (
	ordered   = fixture.RetryPolicy.With(fixture.Env{"ORDERING": "queue"})
	rejecting = fixture.RetryPolicy.With(fixture.Env{"DEADLETTER_MODE": "reject"})
)

// underPolicy sets the deployment's policy on the queues whose names are that of the deployment's queue followed by this pattern.
func underPolicy(d *fixture.Deployment, suffix string, definition fixture.Object) {
	d.Helper()
	d.Manage(http.MethodPut, "policies/%2F/"+url.PathEscape(d.Queue),
		fixture.Object{"pattern": "^" + regexp.QuoteMeta(d.Queue) + suffix, "definition": definition, "apply-to": "queues"}, nil)
}

// namesDanger wants the deployment's policy, a key and a queue in the log, the metrics and from check.
func namesDanger(r *fixture.Replica, settings fixture.Env, action, queue, key string) {
	d := r.Deployment
	d.Helper()
	r.WaitLog(riskLine, "policy", d.Queue, "key", key, "affected_queue", queue, "action", action)
	r.WaitMetric(fmt.Sprintf(`rabbitonce_queue_danger{action=%q,affected_queue=%q,key=%q,policy="{queue}",queue="{queue}"}`, action, queue, key), 1)
	level := map[string]string{"warn": "warn", "refuse": "FAIL"}[action]
	line := regexp.MustCompile(`(?m)^` + level + ` .*the policy ` + regexp.QuoteMeta(d.Queue) + ` sets ` + key + ` .* on the queue ` + regexp.QuoteMeta(queue) + `:`)
	if got := r.RunCommand(d.Settings(d.WithPolicies(), settings), "check", "--timeout", "1m"); !line.MatchString(got.Out) {
		d.Errorf("check has no line %s:\n%s", line, got.Out)
	}
}

// neverReturned wants no return that counts towards a delivery limit.
func neverReturned(d *fixture.Deployment, messages []amqp.Delivery) {
	d.Helper()
	for _, m := range messages {
		if count, _ := m.Headers["x-delivery-count"].(int64); count > 0 {
			d.Errorf("%s has %d counted return(s)", m.MessageId, count)
		}
	}
}
