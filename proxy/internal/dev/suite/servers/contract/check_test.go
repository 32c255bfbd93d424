//go:build e2e

package contract

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// TestCheckFindsAllWell and leaves everything as it was.
func TestCheckFindsAllWell(t *testing.T) {
	b := withQueue(t)
	b.publish(text("one", "body"))
	kind, err := testkit.SourceType()
	b.Must(err)
	product := "Redis " // what this run's store calls itself
	if strings.HasPrefix(os.Getenv("RABBITONCE_TEST_STORE"), "valkey") {
		product = "Valkey "
	}
	output := b.wantCheck(nil, 0, [][]string{
		{"ok", "configuration", "1 queue(s): " + b.Queue},
		{"ok", "broker " + shared.Broker.Addr, "RabbitMQ ", "without TLS", "logged in as sidecar", "vhost /"},
		{"ok", "publishing"},
		{"ok", "queue " + b.Queue, kind + ", 1 message(s) ready, 0 consumer(s), durable"},
		{"ok", "dead letters " + b.Queue + ".dead", "declared when"},
		{"ok", "wait queues of " + b.Queue, b.Queue + ".wait.30s (when first needed)"},
		{"info", "policies", "list_policies -p /"},
		{"ok", "store", "accepts claims"},
		{"ok", "store " + shared.Redis.Addr, product, "master", "round trip"},
		{"ok", "service of " + b.Queue, b.Service.Addr, "accepts connections"},
	})
	must.Omit(t, output, "FAIL", "permissions", "SHUTDOWN_GRACE")
	b.wantNoQueue(b.Queue+".dead", b.Queue+".wait.30s")
	b.wantNoRecords()
	b.wantPosts(0)
	taken, err := shared.client.Take(b.Ctx, b.Queue, 1)
	b.Must(err)
	if taken[0].Redelivered || taken[0].Headers["x-delivery-count"] != nil {
		t.Errorf("the message was handed out before: %v %v", taken[0].Redelivered, taken[0].Headers)
	}

	code, text := b.check(nil, "--json")
	var f struct {
		Findings []struct{ Subject string }
		Worst    string
	}
	// On a busy machine the round trip to the store causes a warning.
	if err := json.Unmarshal([]byte(text), &f); err != nil || code != 0 || f.Worst != "info" && f.Worst != "warn" || len(f.Findings) < 8 || f.Findings[0].Subject != "configuration" {
		t.Errorf("exit code %d, %v, %+v:\n%s", code, err, f, text)
	}
}

// TestCheckQueues: check reports each queue's errors and risks.
func TestCheckQueues(t *testing.T) {
	b := withoutQueue(t)
	name := func(kind string) string { return b.Queue + "-" + kind }
	b.Must(shared.client.DeclareQuorum(name("stream"), amqp.Table{"x-queue-type": "stream"}))
	b.Must(shared.client.DeclareQuorum(name("low"), amqp.Table{"x-delivery-limit": 1, "x-dead-letter-exchange": "graveyard", "x-single-active-consumer": true}))
	b.Must(shared.client.DeclareClassic(name("classic"), nil))
	b.Must(shared.client.DeclareClassic(name("classic")+".dead", amqp.Table{"x-max-length": 10, "x-message-ttl": 60000}))
	b.Must(shared.client.DeclareQuorum(name("classic")+".wait.30s", amqp.Table{"x-message-ttl": 31000}))
	names := []string{"missing", "stream", "low", "classic"}
	for i := range names {
		names[i] = name(names[i])
	}
	settings := env{"QUEUES": strings.Join(names, ",")}
	b.wantCheck(settings, 1, [][]string{
		{"FAIL", "queue " + name("missing"), "NOT_FOUND", "check QUEUES and the vhost"},
		{"FAIL", "queue " + name("stream"), "quorum or classic"},
		{"ok", "queue " + name("low"), "quorum, ", "x-dead-letter-exchange graveyard", "x-delivery-limit 1", "x-single-active-consumer true"},
		{"warn", "queue " + name("low"), "more than 1 time(s)", "without x-delivery-limit, or with 3 or more"},
		{"ok", "queue " + name("classic"), "classic, 0 message(s)"},
		{"ok", "dead letters " + name("classic") + ".dead", "exists"},
		{"warn", "dead letters " + name("classic") + ".dead", "deletes the oldest"},
		{"warn", "dead letters " + name("classic") + ".dead", "x-message-ttl"},
		{"FAIL", "wait queues of " + name("classic"), name("classic") + ".wait.30s was declared differently", "delete it when it is empty"},
		{"ok", "wait queues of " + name("low")},
	})
	b.wantCheck(settings.with(env{"QUEUES": name("missing"), "RABBITMQ_DECLARE": "true"}), 0, [][]string{{"ok", "queue " + name("missing"), "RABBITMQ_DECLARE"}})
	b.wantNoQueue(name("missing"))
}

// TestCheckStore: check reports the server's error with a remedy.
func TestCheckStore(t *testing.T) {
	t.Parallel()
	servers := alone(t)
	evicting := servers.StartRedis(testkit.RedisOptions{Volatile: true, Args: []string{"--maxmemory-policy", "allkeys-lru", "--maxmemory", "100mb"}})
	servers.Must(shared.store.Do(servers.Ctx, "ACL", "SETUSER", "checked", "on", ">secret", "~*", "+ping", "+time").Err())
	for name, c := range map[string]struct {
		settings env
		args     []string
		code     int
		lines    [][]string
	}{
		"no permission": {env{"REDIS_URL": "redis://checked:secret@" + shared.Redis.Addr}, nil, 1, [][]string{{"FAIL", "store", "NOPERM", "+evalsha"}, {"info", "store " + shared.Redis.Addr, "+info"}}},
		"evicting":      {env{"REDIS_URL": evicting.URL}, nil, 0, [][]string{{"warn", "store " + evicting.Addr, "allkeys-lru", "noeviction"}, {"warn", "store", "appendonly"}}},
		"too small":     {env{"REDIS_URL": evicting.URL}, []string{"--rate", "10"}, 0, [][]string{{"warn", "store memory", "10 a second x DEDUP_RETENTION 48h", "= 345 MB", "maxmemory is 104 MB"}}},
		"forecast":      {nil, []string{"--rate", "0.5"}, 0, [][]string{{"info", "store memory", "0.5 a second", "= 17 MB"}}},
		"no replicas":   {env{"DEDUP_WAIT_REPLICAS": "1"}, nil, 1, [][]string{{"FAIL", "store", "0 of DEDUP_WAIT_REPLICAS=1"}, {"FAIL", "store", "0 replica(s)"}}},
		"memory":        {env{"DEDUP_STORE": "memory", "REDIS_URL": ""}, nil, 0, [][]string{{"warn", "store", "DEDUP_STORE=memory"}}},
	} {
		t.Run(name, func(t *testing.T) {
			b := withQueue(t)
			b.wantCheck(c.settings, c.code, append(c.lines, []string{"ok", "queue " + b.Queue}), c.args...)
		})
	}
}

// TestCheckConfiguration: every mistake is listed, and all that does not depend on it is looked at.
func TestCheckConfiguration(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings env
		code     int
		lines    [][]string
		args     []string
	}{
		"mistakes": {env{"RETRY_HOLD": "soon", "LOG_LEVEL": "loud"}, 2, [][]string{
			{"FAIL", "configuration", "RETRY_HOLD"}, {"FAIL", "configuration", "LOG_LEVEL"}, {"ok", "queue "}, {"ok", "store"}, {"ok", "service"},
		}, nil},
		"no broker":   {env{"RABBITMQ_URL": ""}, 2, [][]string{{"FAIL", "configuration", "RABBITMQ_URL"}, {"info", "broker", "not checked"}, {"ok", "store"}, {"ok", "service"}}, nil},
		"no store":    {env{"REDIS_URL": ""}, 2, [][]string{{"FAIL", "configuration", "REDIS_URL"}, {"info", "store", "not checked"}, {"ok", "queue"}}, nil},
		"no queues":   {env{"QUEUES": ""}, 2, [][]string{{"FAIL", "configuration", "QUEUES"}, {"ok", "broker"}, {"ok", "publishing"}, {"ok", "store"}}, nil},
		"no service":  {env{"FORWARD_URL": "ftp://x"}, 2, [][]string{{"FAIL", "configuration", "FORWARD_URL"}, {"info", "service", "not checked"}, {"ok", "queue"}}, nil},
		"short grace": {env{"SHUTDOWN_GRACE": "5s"}, 0, [][]string{{"warn", "configuration", "SHUTDOWN_GRACE"}}, nil},
		"misspelt":    {env{"DEDUP_RETENTIONS": "1"}, 0, [][]string{{"warn", "configuration", "DEDUP_RETENTION"}}, nil},
		"healthy":     {env{"FORWARD_HEALTH_PATH": "/healthz"}, 0, [][]string{{"ok", "service of ", "answers at /healthz"}}, nil},
		"one host of two": {env{"RABBITMQ_URL": brokerURL("sidecar", password, shared.closedAddr+","+shared.Broker.Addr, "")}, 1, [][]string{
			{"FAIL", "broker " + shared.closedAddr}, {"ok", "broker " + shared.Broker.Addr}, {"ok", "queue "},
		}, nil},
		"line end in a password": {env{"RABBITMQ_PASSWORD": password + "\n", "REDIS_PASSWORD": password + " "}, 1, [][]string{
			{"FAIL", "broker", "blank or line end"}, {"FAIL", "store", "blank or line end"}, {"warn", "RABBITMQ_PASSWORD", "blank"}, {"warn", "REDIS_PASSWORD", "blank"},
		}, nil},
		"empty file":   {env{"REDIS_USERNAME_FILE": writeFile(t, "")}, 0, [][]string{{"info", "REDIS_USERNAME_FILE", "empty"}}, nil},
		"no body file": {nil, 2, [][]string{{"invalid value", "no such file"}}, []string{"--dry-request", "@" + t.TempDir() + "/none"}},
		"no time":      {nil, 2, [][]string{{"--timeout"}}, []string{"--timeout", "0s"}},
		"no rate":      {nil, 2, [][]string{{"--timeout", "--rate"}}, []string{"--rate", "-1"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := withQueue(t)
			b.wantCheck(c.settings, c.code, c.lines, c.args...)
		})
	}
}

// Servers that accept connections and never respond cannot delay check beyond its timeout.
func TestCheckIsBounded(t *testing.T) {
	b := withoutQueue(t)
	silent := b.listen().Addr().String()
	b.wantCheck(env{"RABBITMQ_URL": "amqp://" + silent, "REDIS_URL": "redis://" + silent}, 1,
		[][]string{{"FAIL", "broker " + silent}, {"FAIL", "store", "timed out after 1s"}}, "--timeout", "1s")
}

// TestCheckAlarm: a broker that blocks publishers is reported, and does not hold the check up.
func TestCheckAlarm(t *testing.T) {
	b := alone(t)
	b.Must(shared.client.DeclareSource(b.Queue, nil))
	b.ctl("set_vm_memory_high_watermark", "0.00000001")
	defer func() {
		b.ctl("set_vm_memory_high_watermark", "0.4")
		b.waitCheck("ok", "publishing")
	}()
	output := b.waitCheck("FAIL", "publishing", "blocks publishers", "free memory")
	if lineWith(output, []string{"ok", "queue " + b.Queue}) == "" || strings.Contains(output, "timed out after") {
		t.Errorf("the alarm held the check up:\n%s", output)
	}
}

// waitCheck repeats check until it prints a line.
func (b *queueTest) waitCheck(line ...string) (output string) {
	b.Helper()
	b.Eventually(fmt.Sprint("check prints ", line), func() error {
		if _, output = b.check(nil); lineWith(output, line) == "" {
			return errors.New(output)
		}
		return nil
	})
	return output
}
