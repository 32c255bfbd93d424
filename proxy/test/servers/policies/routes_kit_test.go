//go:build e2e

package policies

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// routing builds a team's exchanges, queues and policies around a deployment, whose service answers 422. In every name and text,
// "orders" stands for the deployment's queue. Publishers send to the exchange orders-work, with the routing key "created".
type routing struct{ *fixture.Deployment }

func newRouting(t *testing.T) routing {
	return newRoutingTo(t, testkit.Action{Status: http.StatusUnprocessableEntity})
}

func newRoutingTo(t *testing.T, answer testkit.Action) routing {
	r := routing{fixture.NewDeployment(t, fixture.AfterWarmUp(fixture.Always(answer)))}
	r.Must(r.Client.Delete(r.Dead))
	r.Must(r.Client.Delete(r.Queue))

	// With a long name, the broker cuts off the error text from which a queue's arguments are read.
	r.Queue = "routing" + path.Ext(r.Queue) + "q"
	r.Dead = r.Queue + ".dead"
	r.DeleteQueuesAtEnd()
	r.addExchange("orders-work", "direct")
	r.addQueue("orders-failed", nil)
	return r
}

func (r routing) full(name string) string { return strings.ReplaceAll(name, "orders", r.Queue) }

func (r routing) brief(text string) string {
	return strings.NewReplacer(r.Queue, "orders", regexp.QuoteMeta(r.Queue), "orders").Replace(text)
}

// fullValues also puts a prefix before each key.
func (r routing) fullValues(prefix string, keys fixture.Object) fixture.Object {
	all := fixture.Object{}
	for key, value := range keys {
		if text, ok := value.(string); ok {
			value = r.full(text)
		}
		all[prefix+key] = value
	}
	return all
}

// addSource replaces the source queue. The keys are its arguments, spelled as in a policy.
func (r routing) addSource(keys fixture.Object) {
	r.addQueue("orders", keys)
	r.addBinding("orders-work", "created", "orders")
}

func (r routing) addQueue(name string, keys fixture.Object) {
	declare := r.Client.DeclareClassic
	if keys["queue-type"] == "quorum" {
		declare = r.Client.DeclareQuorum
	}
	r.Redeclare(r.full(name), declare, amqp.Table(r.fullValues("x-", keys)))
}

func (r routing) addExchange(name, kind string) { r.Must(r.Client.DeclareExchange(r.full(name), kind)) }

func (r routing) addBinding(exchange, key, queue string) {
	r.Must(r.Client.Bind(r.full(queue), r.full(key), r.full(exchange)))
}

func (r routing) addExchangeBinding(source, destination string) {
	r.Manage(http.MethodPost, r.full("bindings/%2F/e/"+source+"/e/"+destination), fixture.Object{"routing_key": ""}, nil)
}

// addDeadLetterExchange binds orders-failed to orders-dlx with these keys.
func (r routing) addDeadLetterExchange(kind string, keys ...string) {
	r.addExchange("orders-dlx", kind)
	for _, key := range keys {
		r.addBinding("orders-dlx", key, "orders-failed")
	}
}

// addRetryLoop leads from orders-dlx through a delay queue back to the source, as Sneakers' Maxretry does with the key #.
func (r routing) addRetryLoop(key string) {
	r.addExchange("orders-dlx", "topic")
	r.addExchange("orders-requeue", "topic")
	r.addQueue("orders-delay", fixture.Object{"message-ttl": 100, "dead-letter-exchange": "orders-requeue"})
	r.addBinding("orders-dlx", "#", "orders-delay")
	r.addBinding("orders-requeue", key, "orders")
}

func (r routing) setPolicy(name, pattern string, priority int, definition fixture.Object) {
	policy := fixture.Object{"pattern": r.full(pattern), "priority": priority, "definition": r.fullValues("", definition)}
	r.Manage(http.MethodPut, "policies/%2F/"+r.full(name), policy, nil)
}

// asReader reads policies as a user without a right on any queue or exchange.
func (r routing) asReader() fixture.Env {
	r.Manage(http.MethodPut, "users/"+r.Queue, fixture.Object{"password": "reader", "tags": "management"}, nil)
	r.Manage(http.MethodPut, "permissions/%2F/"+r.Queue, fixture.Object{"configure": "^$", "write": "^$", "read": "^$"}, nil)
	return fixture.Env{"RABBITMQ_MANAGEMENT_URL": strings.Replace(r.Broker.ManagementURL, "//", "//"+r.Queue+":reader@", 1)}
}

// dangers returns the warnings and failures of check about queues, one on each line.
func (r routing) dangers(settings fixture.Env) string {
	r.Helper()
	var report struct {
		Findings []struct{ Level, Subject, Message, Remedy string }
	}
	r.Must(json.Unmarshal([]byte(r.RunCommand(settings, "check", "--json", "--timeout", "1m").Out), &report))

	var lines strings.Builder
	for _, f := range report.Findings {
		aboutQueue := regexp.MustCompile(`^(queue|dead letters|wait queues) `).MatchString(f.Subject)
		if aboutQueue && f.Level != "ok" && f.Level != "info" {
			fmt.Fprintf(&lines, "%s %s: %s: %s\n", strings.ToLower(f.Level), f.Subject, f.Message, f.Remedy)
		}
	}
	return r.brief(lines.String())
}

// addAdvisedBindings follows the first remedy that names a binding.
func (r routing) addAdvisedBindings(advice string) {
	r.Helper()
	advice = strings.ReplaceAll(advice, "for these dead letters", "orders-failed")
	words := regexp.MustCompile(`bind the queue (\S+) to the exchange (\S+) with the routing key "(.*?)", and keep`).FindStringSubmatch(advice)
	if words == nil {
		r.Fatalf("no binding is advised: %s", advice)
	}
	for key := range strings.SplitSeq(words[3], `", and with "`) {
		r.addBinding(words[2], key, words[1])
	}
}

func (r routing) runAdvisedCommand(advice string) {
	r.Helper()
	command := regexp.MustCompile(`rabbitmqctl .*`).FindString(advice)
	if command == "" {
		r.Fatalf("no command is advised: %s", advice)
	}
	follow(r.Deployment, r.full(command))
}

// startIdleConsumer is another program on the source queue, until stop is called.
func (r routing) startIdleConsumer() (stop func()) {
	channel, disconnect := r.OpenChannel()
	_, err := channel.Consume(r.Queue, "worker", false, false, false, false, nil)
	r.Must(err)
	r.WaitConsumers(r.Queue, 1)

	return func() {
		disconnect()
		r.WaitConsumers(r.Queue, 0)
	}
}

func (r routing) publishFresh(id string) {
	r.Must(r.Client.Publish(r.Ctx, testkit.Message{Exchange: r.full("orders-work"), RoutingKey: "created", Publishing: fixture.Message(id)}))
}

// publishBothKeys sends one message as a publisher does, and one as it returns from a wait queue.
func (r routing) publishBothKeys() {
	r.publishFresh("fresh")
	r.Publish("returned")
}

// rejectBothKeys acts as the team's own consumer, and wants both messages in this queue.
func (r routing) rejectBothKeys(queue string) {
	r.Helper()
	r.publishBothKeys()
	channel, _ := r.OpenChannel()
	r.Get(channel)
	r.Must(r.Get(channel).Nack(true, false))
	r.WaitDepth(r.full(queue), 2)
}

func (r routing) logsDanger(replica *fixture.Replica, words string) {
	r.Helper()
	replica.WaitLine(func(l testkit.LogLine) bool {
		return l.Message() == riskLine && strings.Contains(r.brief(fmt.Sprint(l.Fields)), words)
	})
}

func (r routing) routeSettings(rejects, withAPI bool) fixture.Env {
	settings := fixture.Env{}
	if withAPI {
		settings = r.asReader()
	}
	if rejects {
		settings = settings.With(rejecting)
	}
	return settings
}

// wantDangers ends the test unless the dangers have all these parts. Without parts, there must be no danger.
func (r routing) wantDangers(settings fixture.Env, parts ...string) string {
	r.Helper()
	found := r.dangers(settings)
	if len(parts) == 0 && found != "" {
		r.Fatalf("check finds dangers:\n%s", found)
	}
	for _, part := range parts {
		if !strings.Contains(found, part) {
			r.Fatalf("check does not say %q:\n%s", part, found)
		}
	}
	return found
}
