package config_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestFourVariablesAreEnough(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env())
	q := cfg.Queues[0]
	type view struct {
		Prefetch, Concurrency, Attempts int
		DeadLetters, Consumer           string
		Lease, Retention, Timeout, Age  time.Duration
		Ladder                          config.Ladder
		OnUnknown                       forward.UnknownPolicy
		Grace                           time.Duration
	}
	want := view{
		Prefetch: 16, Concurrency: 4, Attempts: 6, DeadLetters: "orders.dead", Consumer: "shop/orders",
		Lease: 65 * time.Second, Retention: 96 * time.Hour, Timeout: time.Minute, Age: 24 * time.Hour,
		Ladder:    config.Ladder{time.Second, 5 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute},
		OnUnknown: forward.UnknownDeadLetter, Grace: 65 * time.Second,
	}
	got := view{
		q.Prefetch, q.Forward.Concurrency, q.Retry.MaxAttempts, q.DeadLetterQueue, q.Dedup.Consumer,
		q.Dedup.Lease, q.Dedup.Retention, q.Forward.Timeout, q.Retry.MaxAge, q.Retry.Backoff, q.Forward.OnUnknown, cfg.ShutdownGrace,
	}
	must.Equal(t, "defaults", want, got)
}

func TestWhereAValueComesFrom(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	must.Succeed(t, os.WriteFile(file, []byte("redis://from-file:6379\n"), 0o600))
	tests := map[string]struct {
		environ []string
		want    string // of REDIS_URL, then FORWARD_URL
	}{
		"plain":            {configtest.Env(), "redis://store:6379 http://localhost:8080/"},
		"prefix wins":      {configtest.Env("RABBITONCE_REDIS_URL=redis://own:6379"), "redis://own:6379 http://localhost:8080/"},
		"file":             {configtest.Env("REDIS_URL=", "REDIS_URL_FILE="+file), "redis://from-file:6379 http://localhost:8080/"},
		"prefixed file":    {configtest.Env("RABBITONCE_REDIS_URL_FILE=" + file), "redis://from-file:6379 http://localhost:8080/"},
		"queue wins":       {configtest.Env("QUEUE_ORDERS_FORWARD_URL=http://queue/"), "redis://store:6379 http://queue/"},
		"prefixed queue":   {configtest.Env("QUEUE_ORDERS_FORWARD_URL=http://queue/", "RABBITONCE_QUEUE_ORDERS_FORWARD_URL=http://both/"), "redis://store:6379 http://both/"},
		"empty is not set": {configtest.Env("RABBITONCE_REDIS_URL=", "QUEUE_ORDERS_FORWARD_URL="), "redis://store:6379 http://localhost:8080/"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := configtest.Load(t, tt.environ)
			must.Equal(t, "result", tt.want, cfg.Dedup.RedisURL.Reveal()+" "+cfg.Queues[0].Forward.URL)
		})
	}
}

func TestDaysAreDurationsOnlyWhereADurationIsMeant(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("DEDUP_RETENTION=7d", "RABBITMQ_PASSWORD=7d", "RETRY_MAX_AGE=2d"))
	must.Equal(t, "retention", 7*24*time.Hour, cfg.Queues[0].Dedup.Retention)
	must.Equal(t, "password", "7d", cfg.RabbitMQPassword.Reveal())
}

func TestPrefetchFitsTheAcknowledgementTimeout(t *testing.T) {
	tests := map[string]struct {
		more []string
		want int
		note bool
	}{
		"default":          {nil, 16, false},
		"as asked":         {[]string{"PREFETCH=60"}, 60, false},
		"lowered":          {[]string{"PREFETCH=61"}, 60, true},
		"never below POST": {[]string{"FORWARD_TIMEOUT=1h", "PREFETCH=9"}, 4, true},
		"short timeouts":   {[]string{"FORWARD_TIMEOUT=1s", "PREFETCH=3000"}, 3000, false},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := configtest.Load(t, configtest.Env(tt.more...))
			must.Equal(t, "prefetch", tt.want, cfg.Queues[0].Prefetch)
			must.Equal(t, fmt.Sprintf("warnings: %q", cfg.Warnings), tt.note, strings.Contains(strings.Join(cfg.Warnings, "\n"), "PREFETCH of queue orders lowered"))
		})
	}
}

// TestDefaultsAreNotWarnedOf: default values cause no warning.
func TestDefaultsAreNotWarnedOf(t *testing.T) {
	for setting, warnings := range map[string]int{"SHUTDOWN_GRACE=": 0, "QUEUE_ORDERS_FORWARD_TIMEOUT=90s": 0, "SHUTDOWN_GRACE=30s": 1} {
		cfg := configtest.Load(t, configtest.Env(setting))

		if len(cfg.Warnings) != warnings || len(cfg.Notes) != 0 {
			t.Errorf("%s: warnings %q, notes %q", setting, cfg.Warnings, cfg.Notes)
		}
	}
}

func TestAHealthStatusWithoutAHealthPathIsWarnedOf(t *testing.T) {
	alone := configtest.Load(t, configtest.Env("FORWARD_HEALTH_STATUS=204"))
	if len(alone.Warnings) != 1 || !strings.Contains(alone.Warnings[0], "set FORWARD_HEALTH_PATH") {
		t.Errorf("without a path: warnings %q", alone.Warnings)
	}

	both := configtest.Load(t, configtest.Env("FORWARD_HEALTH_STATUS=204", "FORWARD_HEALTH_PATH=/health"))
	if len(both.Warnings) != 0 {
		t.Errorf("with a path: warnings %q", both.Warnings)
	}
}

// TestPasswordsMayHaveQuotes, where they stand alone.
func TestPasswordsMayHaveQuotes(t *testing.T) {
	if cfg := configtest.Load(t, configtest.Env(`RABBITMQ_PASSWORD='secret'`)); cfg.RabbitMQPassword.Reveal() != "'secret'" {
		t.Error("they were taken off")
	}
}

func TestSecretsDoNotPrint(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("RABBITMQ_PASSWORD=hunter2", "REDIS_PASSWORD=hunter2"))
	var b strings.Builder
	for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
		b.WriteString(fmt.Sprintf(format, *cfg))
	}
	must.Omit(t, b.String(), "hunter2")
}
