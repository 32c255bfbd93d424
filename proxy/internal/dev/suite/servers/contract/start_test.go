//go:build e2e

package contract

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// TestWaysToConnect: each of these settings gets messages through, and a dead letter too.
func TestWaysToConnect(t *testing.T) {
	t.Parallel()
	broker, store := shared.Broker.Addr, shared.Redis.Addr
	for name, settings := range map[string]env{
		"four variables":  {"DEDUP_PREFIX": "", "RETRY_BACKOFF": "", "LOG_LEVEL": "", "FORWARD_BRAKE_AFTER": ""},
		"first host dead": {"RABBITMQ_URL": brokerURL("sidecar", password, shared.closedAddr+", "+broker, "")},
		"last host dead":  {"RABBITMQ_URL": brokerURL("sidecar", password, broker+","+shared.closedAddr, "")},
		"text log":        {"LOG_FORMAT": "text"},
		"FIPS only":       {"GODEBUG": "fips140=only"},
		"passwords beside the URLs": {
			"RABBITMQ_URL": "amqp://other:other@" + broker, "RABBITMQ_USERNAME": "sidecar", "RABBITMQ_PASSWORD": password,
			"REDIS_URL": "redis://:other@" + store, "REDIS_PASSWORD": password,
		},
		"files": {
			"RABBITMQ_URL": "", "RABBITMQ_URL_FILE": writeFile(t, "amqp://"+broker+"\n"),
			"RABBITMQ_USERNAME": "sidecar", "RABBITMQ_PASSWORD_FILE": writeFile(t, password+"\r\n"),
			"REDIS_URL": "", "REDIS_URL_FILE": writeFile(t, "\ufeffredis://"+store+" \r\n"), "REDIS_PASSWORD_FILE": writeFile(t, password+"\n"),
		},
		"the prefix wins": {"REDIS_URL": "not a URL", "RABBITONCE_REDIS_URL": storeURL(password), "LOG_LEVEL": "TRACE", "RABBITONCE_LOG_LEVEL": "debug"},
		"empty is unset": {
			"FORWARD_TIMEOUT": "", "DEDUP_ID_FROM": "", "PREFETCH": "", "RETRY_MAX_ATTEMPTS": "", "LOG_FORMAT": "", "RABBITONCE_QUEUES": "",
			"REDIS_PASSWORD": "", "REDIS_PASSWORD_FILE": "", "RABBITMQ_USERNAME": "", "RABBITMQ_PASSWORD": "", "ORDERING": "", "DEDUP_MODE": "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := withReplica(t, settings)
			b.works()
			b.stop()
			b.wantReady(0)
			b.wantCheck(settings, strings.Count(name, "host dead"), [][]string{{"ok", "broker " + broker}, {"ok", "queue "}})
		})
	}
}

func TestValuesAreTrimmed(t *testing.T) {
	b := withQueue(t)
	padded := b.settings.with(env{"DEADLETTER_QUEUE": "{queue}.dead", "PREFETCH": "3", "ORDERING": ""})
	for name := range padded {
		padded[name] += " \r\n"
	}
	b.start(padded)
	b.works()
	b.deadLetters(1)
}

func TestVhostWithASlash(t *testing.T) {
	b := withoutQueue(t)
	b.settings["RABBITMQ_URL"] = brokerURL("sidecar", password, shared.Broker.Addr, slashVhost)
	client := b.Dial(b.settings["RABBITMQ_URL"])
	b.Must(client.DeclareSource(b.Queue, nil))
	b.Must(client.PublishTo(b.Ctx, b.Queue, text("one", "body")))
	b.start(nil)
	b.waitOutcomes(map[string]float64{"done": 1})
	if key := b.record("one").Key; key != b.Queue+":team/a/"+b.Queue+":one" {
		t.Errorf("the key is %s", key)
	}
	b.wantCheck(nil, 0, [][]string{{"ok", "broker", "vhost team/a"}})
}

// TestBrokerRefuses: whatever the broker objects to, the program waits and check fails, both with the broker's error and a remedy.
func TestBrokerRefuses(t *testing.T) {
	t.Parallel()
	broker, closed := shared.Broker.Addr, shared.closedAddr
	at := func(hosts string) env { return env{"RABBITMQ_URL": brokerURL("sidecar", password, hosts, "")} }
	wrong := env{"RABBITMQ_PASSWORD": password + "!"}
	for name, c := range map[string]struct {
		settings env
		why      string
		words    []string
		lines    [][]string // of check
	}{
		"unreachable":    {at(closed), "unreachable", []string{closed, "connection refused"}, [][]string{{"FAIL", "broker " + closed, "connection refused"}, {"info", "queues", "not checked"}}},
		"no host of two": {at(closed + "," + unknownHost), "unreachable", []string{closed, unknownHost}, [][]string{{"FAIL", "broker " + unknownHost}}},
		"one refuses":    {at(closed + "," + broker).with(wrong), "login-refused", []string{closed, "connection refused", broker, "Login was refused"}, nil},
		"wrong password": {wrong, "login-refused", []string{"ACCESS_REFUSED", "RABBITMQ_PASSWORD"}, [][]string{{"FAIL", "broker " + broker, "Login was refused", "RABBITMQ_PASSWORD"}}},
		"no such user":   {env{"RABBITMQ_URL": urlOf("other")}, "login-refused", []string{"ACCESS_REFUSED", "Login was refused"}, nil},
		"no such vhost":  {env{"RABBITMQ_URL": urlOf("sidecar") + "nowhere"}, "vhost-missing", []string{"vhost", "nowhere", "not found"}, [][]string{{"FAIL", "broker", "nowhere", "not found"}}},
		"closed vhost":   {env{"RABBITMQ_URL": urlOf("stranger")}, "permission", []string{"access to vhost '/' refused for user 'stranger'"}, [][]string{{"FAIL", "broker", "vhost", "stranger"}, {"info", "permissions", "set_permissions -p / stranger"}}},
		"no such queue":  {env{"QUEUES": "absent"}, "queue-missing", []string{"NOT_FOUND", "no queue 'absent'"}, [][]string{{"FAIL", "queue absent", "NOT_FOUND", "check QUEUES and the vhost"}}},
	} {
		t.Run(name, func(t *testing.T) {
			b := withQueue(t)
			b.publish(text("one", "body"))
			b.start(c.settings)
			why := b.waitMissing(append(c.words, "consumer")...).Queues[0].Consumer.Why
			b.waitMetric("rabbitonce_session_ends_total", c.why, 1)
			if up := b.metric("rabbitonce_session_up"); why != c.why || len(up) > 0 {
				t.Errorf("the reason is %q, want %q; session_up is %v", why, c.why, up)
			}
			b.wantCheck(c.settings, 1, append(c.lines, []string{"ok", "store", "accepts claims"}, []string{"ok", "service"}))
			b.wantNoQueue("absent")
			b.wantPosts(0)
		})
	}
}

// TestStoreOrServiceRefuses: the program waits without a request and check fails, both with the error and a remedy.
func TestStoreOrServiceRefuses(t *testing.T) {
	t.Parallel()
	closed := shared.closedAddr
	for name, c := range map[string]struct {
		part     string
		settings env
		words    []string
	}{
		"no store":            {"store", env{"REDIS_URL": "redis://" + closed}, []string{closed, "connection refused"}},
		"no password":         {"store", env{"REDIS_URL": "redis://" + shared.Redis.Addr}, []string{"requires a password", "REDIS_PASSWORD"}},
		"wrong password":      {"store", env{"REDIS_URL": storeURL("wrong")}, []string{"WRONGPASS", "REDIS_PASSWORD"}},
		"not a store":         {"store", env{"REDIS_URL": "redis://" + shared.Broker.Addr}, nil},
		"TLS to a plain port": {"store", env{"REDIS_URL": "rediss://" + shared.Redis.Addr}, []string{"write redis://", "REDIS_URL"}},
		"TLS without a reply": {"store", env{"REDIS_URL": "rediss://" + alone(t).listen().Addr().String()}, []string{"write redis://", "REDIS_URL"}},
		"no service":          {"service", env{"FORWARD_URL": serviceURL(closed)}, []string{closed, "connection refused"}},
		"not healthy":         {"service", env{"FORWARD_HEALTH_PATH": "/healthz"}, []string{"/healthz", "503"}},
		"no such host":        {"service", env{"FORWARD_URL": "http://" + unknownHost}, []string{unknownHost}},
		"no such socket":      {"service", env{"FORWARD_URL": "unix:" + t.TempDir() + "/no.sock:/messages"}, []string{"/no.sock"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := withQueue(t)
			b.Service.Other(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
			b.publish(text("one", "body"))
			b.start(c.settings)
			b.waitMissing(append(c.words, c.part)...)
			b.wantCheck(c.settings, 1, [][]string{append([]string{"FAIL  " + c.part}, c.words...), {"ok", "queue " + b.Queue}})
			if up, paused := b.metric("rabbitonce_"+c.part+"_up"), b.metric("rabbitonce_queue_paused"); len(up) > 0 || paused[c.part] != 1 {
				t.Errorf("up: %v, queue_paused: %v", up, paused)
			}
			b.wantReady(1)
			b.wantPosts(0)
		})
	}
}

// A load balancer without backends accepts each connection, then closes or resets it, so the errors' texts vary.
func TestLastingProblemIsLoggedOnce(t *testing.T) {
	t.Parallel()
	balancer := alone(t).listen()
	go func() {
		for n := 0; ; n++ {
			conn, err := balancer.AcceptTCP()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 4096))
			_ = conn.SetLinger(-(n % 2))
			_ = conn.Close()
		}
	}()
	addr := balancer.Addr().String()
	for part, settings := range map[string]env{
		"store":    {"REDIS_URL": "redis://" + addr},
		"consumer": {"RABBITMQ_URL": "amqp://" + addr},
		"service":  {"FORWARD_URL": "http://" + addr, "FORWARD_HEALTH_PATH": "/healthz"},
	} {
		t.Run(part, func(t *testing.T) {
			b := withQueue(t)
			b.start(settings)
			b.waitMissing(part)
			time.Sleep(16 * time.Second) // a changed problem is logged after ten seconds
			if lines := b.Logs.Find(func(l testkit.LogLine) bool { return l.Fields["part"] == part }); len(lines) != 1 {
				t.Errorf("logged: %v", lines)
			}
		})
	}
}

// TestRiskySettingsAreReportedAtTheStart, and safe ones are not.
func TestRiskySettingsAreReportedAtTheStart(t *testing.T) {
	t.Parallel()
	servers := alone(t)
	evicting := servers.StartRedis(testkit.RedisOptions{Args: []string{"--maxmemory-policy", "allkeys-lru"}})
	for name, c := range map[string]struct {
		settings env
		words    []string
	}{
		"evicting Redis":  {env{"REDIS_URL": evicting.URL}, []string{"allkeys-lru", "noeviction"}},
		"forgetful Redis": {env{"REDIS_URL": servers.StartRedis(testkit.RedisOptions{Volatile: true}).URL}, []string{"appendonly no", "CONFIG SET appendonly yes"}},
		"short grace":     {env{"SHUTDOWN_GRACE": "50s"}, []string{"SHUTDOWN_GRACE", "FORWARD_TIMEOUT"}},
		"store in memory": {env{"DEDUP_STORE": "memory", "REDIS_URL": ""}, []string{"memory", "replica"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := withReplica(t, c.settings)
			b.waitWarning(c.words...)
			b.publish(text("one", "body"), text("one", "body"))
			b.waitOutcomes(map[string]float64{"done": 1, "duplicate": 1})
			if got := b.Logs.Find(func(l testkit.LogLine) bool { return l.Fields["level"] == "WARN" }); len(got) != 1 {
				t.Errorf("warnings: %v", got)
			}
		})
	}
}

// The service may share its OTEL_ variables. Wrong ones only cause warnings, and an ID that is not UTF-8 costs no span.
func TestTracesSurviveOddValues(t *testing.T) {
	b := withQueue(t)
	receiver := b.StartService(nil)
	receiver.KeepBodies()
	wrong := env{
		"OTEL_EXPORTER_OTLP_TIMEOUT": "10s", "OTEL_SDK_DISABLED": "1", "OTEL_SERVICE_NAME": `"orders"`,
		"OTEL_TRACES_SAMPLER": "xray", "OTEL_RESOURCE_ATTRIBUTES": "team",
	}
	b.start(wrong.with(env{
		"OTEL_EXPORTER_OTLP_ENDPOINT": receiver.URL, "OTEL_TRACES_EXPORTER": "OTLP", "OTEL_BSP_SCHEDULE_DELAY": "50",
		"OTEL_BSP_MAX_QUEUE_SIZE": "-1", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE": "-1",
	}))
	for name := range wrong {
		b.waitWarning(name)
	}
	b.publish(text("ordinary", "a"), amqp.Publishing{MessageId: "odd\xffid", CorrelationId: "odd\xfetalk"})
	b.Must(receiver.Journal.Wait(b.Ctx, func(exports []testkit.Entry) bool {
		var all []byte
		for _, e := range exports {
			all = append(all, e.Body...)
		}
		return containsAll(string(all), []string{"ordinary", "odd?id", "odd?talk"})
	}))
}

func TestABrokenHeadersFileStopsTheStart(t *testing.T) {
	b := withoutQueue(t)
	file := writeFile(t, "Authorization: Bearer s3cret\nBearer s3cret\n")
	must.Omit(t, b.wantCommand(env{"FORWARD_HEADERS_FILE": file}, nil, 2, "FORWARD_HEADERS", "line 2"), "s3cret")
}

func TestMistakesAreOneLogRecord(t *testing.T) {
	b := withoutQueue(t)
	for format, message := range map[string]string{"json": `"msg":"cannot start"`, "text": `msg="cannot start"`} {
		output := b.wantCommand(env{"LOG_FORMAT": format, "PREFETCH": "many", "LOG_LEVEL": "loud"}, nil, 2, message, "PREFETCH", "LOG_LEVEL")
		if strings.Contains(strings.TrimSpace(output), "\n") || json.Valid([]byte(output)) != (format == "json") {
			t.Errorf("%s:\n%s", format, output)
		}
	}
}
