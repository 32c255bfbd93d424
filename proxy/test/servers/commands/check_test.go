//go:build e2e

package commands

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestCheckFindsAllWell and leaves everything as it was.
func TestCheckFindsAllWell(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	d.PublishMessages(fixture.Text("one", "body"))
	kind, err := testkit.SourceType()
	d.Must(err)
	product := "Redis " // what this run's store calls itself
	if strings.HasPrefix(os.Getenv("RABBITONCE_TEST_STORE"), "valkey") {
		product = "Valkey "
	}
	output := d.WantCheck(nil, 0, [][]string{
		{"ok", "configuration", "1 queue(s): " + d.Queue},
		{"info", "shutdown", "at least 70s"},
		{"ok", "broker " + fixture.Shared.Broker.Addr, "RabbitMQ ", "without TLS", "logged in as sidecar", "vhost /"},
		{"ok", "publishing"},
		{"ok", "queue " + d.Queue, kind + ", 1 message(s) ready, 0 consumer(s), durable"},
		{"ok", "dead letters " + d.Queue + ".dead", "declared when"},
		{"ok", "wait queues of " + d.Queue, d.Queue + ".wait.30s (when first needed)"},
		{"info", "policies", "list_policies -p /"},
		{"ok", "store", "accepts claims"},
		{"ok", "store " + fixture.Shared.SecuredRedis.Addr, product, "master", "round trip"},
		{"ok", "service of " + d.Queue, d.Service.Addr, "accepts connections"},
	})
	must.Omit(t, output, "FAIL", "permissions", "is shorter than FORWARD_TIMEOUT")
	d.WantNoQueue(d.Queue+".dead", d.Queue+".wait.30s")
	wantNoRecords(d)
	d.WantPosts(0)
	taken, err := d.Client.Take(d.Ctx, d.Queue, 1)
	d.Must(err)
	if taken[0].Redelivered || taken[0].Headers["x-delivery-count"] != nil {
		t.Errorf("the message was handed out before: %v %v", taken[0].Redelivered, taken[0].Headers)
	}

	code, printed := d.Check(nil, "--json")
	var f struct {
		Findings []struct{ Subject string }
		Worst    string
	}
	// On a busy machine the round trip to the store causes a warning.
	if err := json.Unmarshal([]byte(printed), &f); err != nil || code != 0 || f.Worst != "info" && f.Worst != "warn" || len(f.Findings) < 8 || f.Findings[0].Subject != "configuration" {
		t.Errorf("exit code %d, %v, %+v:\n%s", code, err, f, printed)
	}
}

// TestCheckQueues: check reports each queue's errors and risks.
func TestCheckQueues(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	name := func(kind string) string { return d.Queue + "-" + kind }
	d.Must(d.Client.DeclareQuorum(name("stream"), amqp.Table{"x-queue-type": "stream"}))
	d.Must(d.Client.DeclareQuorum(name("low"), amqp.Table{"x-delivery-limit": 1, "x-dead-letter-exchange": "graveyard", "x-single-active-consumer": true}))
	d.Must(d.Client.DeclareClassic(name("classic"), nil))
	d.Must(d.Client.DeclareClassic(name("classic")+".dead", amqp.Table{"x-max-length": 10, "x-message-ttl": 60000}))
	d.Must(d.Client.DeclareQuorum(name("classic")+".wait.30s", amqp.Table{"x-message-ttl": 31000}))
	names := []string{"missing", "stream", "low", "classic"}
	for i := range names {
		names[i] = name(names[i])
	}
	settings := fixture.Env{"QUEUES": strings.Join(names, ",")}
	d.WantCheck(settings, 1, [][]string{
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
	d.WantCheck(settings.With(fixture.Env{"QUEUES": name("missing"), "RABBITMQ_DECLARE": "true"}), 0, [][]string{{"ok", "queue " + name("missing"), "RABBITMQ_DECLARE"}})
	d.WantNoQueue(name("missing"))
}

// TestCheckStore: check reports the server's error with a remedy.
func TestCheckStore(t *testing.T) {
	secured := fixture.Shared.SecuredRedis.Addr
	lacksPermissions := [][]string{{"FAIL", "store", "NOPERM", "+evalsha"}, {"warn", "store " + secured, "+info"}}

	t.Parallel()
	servers := fixture.New(t)
	evicting := servers.StartRedis(testkit.RedisOptions{Volatile: true, Args: []string{"--maxmemory-policy", "allkeys-lru", "--maxmemory", "100mb"}})
	servers.Must(fixture.Shared.SecuredStore.Do(servers.Ctx, "ACL", "SETUSER", "checked", "on", ">secret", "~*", "+ping", "+time").Err())
	tooSmall := []string{"warn", "store memory", "10 a second x DEDUP_RETENTION 96h", "= 691 MB", "maxmemory is 104 MB"}
	for name, c := range map[string]struct {
		settings fixture.Env
		args     []string
		code     int
		lines    [][]string
	}{
		"no permission": {fixture.Env{"REDIS_URL": "redis://checked:secret@" + secured}, nil, 1, lacksPermissions},
		"evicting":      {fixture.Env{"REDIS_URL": evicting.URL}, nil, 0, [][]string{{"warn", "store " + evicting.Addr, "allkeys-lru", "noeviction"}, {"warn", "store", "appendonly"}}},
		"too small":     {fixture.Env{"REDIS_URL": evicting.URL}, []string{"--rate", "10"}, 0, [][]string{tooSmall}},
		"forecast":      {nil, []string{"--rate", "0.5"}, 0, [][]string{{"info", "store memory", "0.5 a second", "= 34 MB"}}},
		"no replicas":   {fixture.Env{"DEDUP_WAIT_REPLICAS": "1"}, nil, 1, [][]string{{"FAIL", "store", "0 of DEDUP_WAIT_REPLICAS=1"}, {"FAIL", "store", "0 replica(s)"}}},
		"memory":        {fixture.Env{"DEDUP_STORE": "memory", "REDIS_URL": ""}, nil, 0, [][]string{{"warn", "store", "DEDUP_STORE=memory"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewSecuredDeployment(t)
			d.Declare(d.Queue)
			d.WantCheck(c.settings, c.code, append(c.lines, []string{"ok", "queue " + d.Queue}), c.args...)
		})
	}
}

// TestCheckConfiguration: every mistake is listed, and all that does not depend on it is looked at.
func TestCheckConfiguration(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings fixture.Env
		code     int
		lines    [][]string
		args     []string
	}{
		"mistakes": {fixture.Env{"RETRY_HOLD": "soon", "LOG_LEVEL": "loud"}, 2, [][]string{
			{"FAIL", "configuration", "RETRY_HOLD"}, {"FAIL", "configuration", "LOG_LEVEL"}, {"ok", "queue "}, {"ok", "store"}, {"ok", "service"},
		}, nil},
		"no broker":   {fixture.Env{"RABBITMQ_URL": ""}, 2, [][]string{{"FAIL", "configuration", "RABBITMQ_URL"}, {"info", "broker", "not checked"}, {"ok", "store"}, {"ok", "service"}}, nil},
		"no store":    {fixture.Env{"REDIS_URL": ""}, 2, [][]string{{"FAIL", "configuration", "REDIS_URL"}, {"info", "store", "not checked"}, {"ok", "queue"}}, nil},
		"no queues":   {fixture.Env{"QUEUES": ""}, 2, [][]string{{"FAIL", "configuration", "QUEUES"}, {"ok", "broker"}, {"ok", "publishing"}, {"ok", "store"}}, nil},
		"no service":  {fixture.Env{"FORWARD_URL": "ftp://x"}, 2, [][]string{{"FAIL", "configuration", "FORWARD_URL"}, {"info", "service", "not checked"}, {"ok", "queue"}}, nil},
		"short grace": {fixture.Env{"SHUTDOWN_GRACE": "5s"}, 0, [][]string{{"warn", "configuration", "SHUTDOWN_GRACE"}}, nil},
		"misspelt":    {fixture.Env{"DEDUP_RETENTIONS": "1"}, 0, [][]string{{"warn", "configuration", "DEDUP_RETENTION"}}, nil},
		"healthy":     {fixture.Env{"FORWARD_HEALTH_PATH": "/healthz"}, 0, [][]string{{"ok", "service of ", "answers at /healthz"}}, nil},
		"one host of two": {fixture.Env{"RABBITMQ_URL": fixture.BrokerURL("sidecar", fixture.Password, fixture.Shared.ClosedAddr+","+fixture.Shared.Broker.Addr, "")}, 1, [][]string{
			{"FAIL", "broker " + fixture.Shared.ClosedAddr}, {"ok", "broker " + fixture.Shared.Broker.Addr}, {"ok", "queue "},
		}, nil},
		"line end in a password": {fixture.Env{"RABBITMQ_PASSWORD": fixture.Password + "\n", "REDIS_PASSWORD": fixture.Password + " "}, 1, [][]string{
			{"FAIL", "broker", "blank or line end"}, {"FAIL", "store", "blank or line end"}, {"warn", "RABBITMQ_PASSWORD", "blank"}, {"warn", "REDIS_PASSWORD", "blank"},
		}, nil},
		"empty file":   {fixture.Env{"REDIS_USERNAME_FILE": fixture.TempFile(t, "")}, 0, [][]string{{"info", "REDIS_USERNAME_FILE", "empty"}}, nil},
		"no body file": {nil, 2, [][]string{{"invalid value", "no such file"}}, []string{"--dry-request", "@" + t.TempDir() + "/none"}},
		"no time":      {nil, 2, [][]string{{"--timeout"}}, []string{"--timeout", "0s"}},
		"no rate":      {nil, 2, [][]string{{"--timeout", "--rate"}}, []string{"--rate", "-1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewSecuredDeployment(t)
			d.Declare(d.Queue)
			d.WantCheck(c.settings, c.code, c.lines, c.args...)
		})
	}
}

// Servers that accept connections and never respond cannot delay check beyond its timeout.
func TestCheckIsBounded(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	silent := d.Listen().Addr().String()
	d.WantCheck(fixture.Env{"RABBITMQ_URL": "amqp://" + silent, "REDIS_URL": "redis://" + silent}, 1,
		[][]string{{"FAIL", "broker " + silent}, {"FAIL", "store", "timed out after 1s"}}, "--timeout", "1s")
}

// TestCheckAlarm: a broker that blocks publishers is reported, and does not hold the check up.
func TestCheckAlarm(t *testing.T) {
	d := fixture.NewSecuredDeployment(t) // not parallel: the alarm would block the other tests
	d.Must(d.Client.DeclareSource(d.Queue, nil))
	d.Ctl("set_vm_memory_high_watermark", "0.00000001")
	defer func() {
		d.Ctl("set_vm_memory_high_watermark", "0.4")
		waitCheck(d, "ok", "publishing")
	}()
	output := waitCheck(d, "FAIL", "publishing", "blocks publishers", "free memory")
	if fixture.LineWith(output, []string{"ok", "queue " + d.Queue}) == "" || strings.Contains(output, "timed out after") {
		t.Errorf("the alarm held the check up:\n%s", output)
	}
}

// waitCheck repeats check until it prints a line.
func waitCheck(d *fixture.Deployment, line ...string) (output string) {
	d.Helper()
	d.Eventually(fmt.Sprint("check prints ", line), func() error {
		if _, output = d.Check(nil); fixture.LineWith(output, line) == "" {
			return errors.New(output)
		}
		return nil
	})
	return output
}
