package contract

import (
	"encoding/json"
	"net"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

func TestSharedVariablesDoNotPreventTheStart(t *testing.T) {
	t.Parallel()
	receiver := startService(t)
	wrong := env{
		"OTEL_EXPORTER_OTLP_TIMEOUT": "10s", "OTEL_SDK_DISABLED": "1", "OTEL_SERVICE_NAME": `"orders"`,
		"OTEL_TRACES_SAMPLER": "xray", "OTEL_RESOURCE_ATTRIBUTES": "team",
	}
	b := newBench(t, wrong.with(env{
		"OTEL_EXPORTER_OTLP_ENDPOINT": receiver.URL, "OTEL_TRACES_EXPORTER": "OTLP", "OTEL_BSP_SCHEDULE_DELAY": "50",
		"OTEL_BSP_MAX_QUEUE_SIZE": "-1", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE": "-1",
	}))
	b.publish(text("one", "body"))
	must(t, receiver.Journal.Wait(within(t), func(exports []testkit.Entry) bool { return len(exports) > 0 }))
	b.finish()
	says(t, strings.Join(b.warnings(), "\n"), sortedNames(wrong)...)
}

func TestValuesAreTrimmed(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	e := b.env().with(env{
		"DEADLETTER_QUEUE": "{queue}.dead", "PREFETCH": "3", "ORDERING": "",
		"REDIS_URL": "", "REDIS_URL_FILE": writeFile(t, "\ufeff"+storeURL(redisPassword)+" \r\n"),
	})
	for name := range e {
		e[name] += " \r\n"
	}
	b.replica = launch(t, e)
	b.answer(400, "")
	b.publish(text("one", "body"))
	b.letters(1)
	b.finish()
}

func TestRefusedLoginMentionsTheLineEnd(t *testing.T) {
	t.Parallel()
	idleBench(t).lines(env{"RABBITMQ_PASSWORD": sidecarPassword + "\n", "REDIS_PASSWORD": redisPassword + " "}, 1, [][]string{
		{"FAIL", "broker", "blank or line end"},
		{"FAIL", "store", "blank or line end"},
		{"warn", "RABBITMQ_PASSWORD", "blank"},
		{"warn", "REDIS_PASSWORD", "blank"},
	})
}

func TestMisplacedSettingsAreNamed(t *testing.T) {
	t.Parallel()
	idleBench(t).lines(env{
		"QUEUES": "order_service_events", "RABBITMQ_DECLARE": "true", "QUEUE_ORDERS_SERVICE_EVENTS_FORWARD_URL": "http://127.0.0.1:1",
		"QUEUE_PORTAL_PREFETCH": "1", "RABBITMQ_VHOST": "shop", "REDIS_PORT": "6380", "DEADLETTER_QUEUE": "dead # for all",
		"REDIS_USERNAME_FILE": "/dev/null",
	}, 0, [][]string{
		{"warn", "QUEUE_ORDERS_SERVICE_EVENTS_FORWARD_URL", "did you mean QUEUE_ORDER_SERVICE_EVENTS_FORWARD_URL?"},
		{"warn", "QUEUE_PORTAL_PREFETCH"},
		{"warn", "RABBITMQ_VHOST", "in RABBITMQ_URL"},
		{"warn", "REDIS_PORT", "in REDIS_URL"},
		{"warn", "DEADLETTER_QUEUE", "comment"},
		{"info", "REDIS_USERNAME_FILE", "empty"},
	})
}

func TestTLSToAPlainRedisPort(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // like a Redis that finds no line end in the handshake
	must(t, err)
	defer silent.Close()
	for _, addr := range []string{shared.Redis.Addr, silent.Addr().String()} {
		wrong := env{"REDIS_URL": "rediss://" + addr}
		r := launch(t, b.env().with(wrong))
		b.lines(wrong, 1, [][]string{{"FAIL", "store", "write redis://", "REDIS_URL"}})
		r.waitMissing("store", "write redis://", "REDIS_URL")
	}
}

func TestDefaultsDoNotComplain(t *testing.T) {
	t.Parallel()
	b := newBench(t, nil)
	_, output := execute(t, b.env(), "check")
	b.finish()
	if output += b.Logs.Text(); strings.Contains(output, "SHUTDOWN_GRACE") {
		t.Error(output)
	}
}

func TestMistakesAreOneLogRecord(t *testing.T) {
	t.Parallel()
	for format, message := range map[string]string{"json": `"msg":"cannot start"`, "text": `msg="cannot start"`} {
		code, output := execute(t, plausible().with(env{"LOG_FORMAT": format, "PREFETCH": "many", "LOG_LEVEL": "loud"}))
		if code != 2 || strings.Contains(strings.TrimSpace(output), "\n") || json.Valid([]byte(output)) != (format == "json") {
			t.Errorf("%s: exit code %d:\n%s", format, code, output)
		}
		says(t, output, message, "PREFETCH", "LOG_LEVEL")
	}
}
