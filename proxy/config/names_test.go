package config_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/dev/kit/configtest"
)

// FuzzQueueNames checks that the broker and a metric's label can carry every name that is accepted.
func FuzzQueueNames(f *testing.F) {
	for _, seed := range []string{"a,\r\nb\n", "a b", "a;b", "a # b", "a\nb", "\xff", "\ufeffa", `""`} {
		f.Add(seed, false)
		f.Add(seed, true)
	}
	f.Fuzz(func(t *testing.T, value string, verbatim bool) {
		cfg, err := config.Load(configtest.Env("QUEUES="+value, "RABBITMQ_DECLARE=true", fmt.Sprint("QUEUES_VERBATIM=", verbatim)), "test")
		if err != nil {
			return
		}
		for _, name := range cfg.QueueNames {
			if !utf8.ValidString(name) || strings.ContainsAny(name, "\r\n") || !verbatim && cfg.Declares(name) && strings.ContainsAny(name, " \t;#") {
				t.Errorf("%q is accepted", name)
			}
		}
	})
}

func TestOddQueueNamesCauseAWarning(t *testing.T) {
	for name, meant := range map[string]string{"orders # the orders": "orders", "orders;bills": "orders,bills", "orders bills": "orders,bills"} {
		cfg := configtest.Load(t, configtest.Env("QUEUES="+name))
		if all := strings.Join(cfg.Warnings, "\n"); cfg.Queues[0].Name != name || !strings.Contains(all, fmt.Sprintf("did you mean %q?", meant)) {
			t.Errorf("%q: queues %q, warnings %q", name, cfg.QueueNames, all)
		}
		if cfg := configtest.Load(t, configtest.Env("QUEUES="+name, "QUEUES_VERBATIM=true")); len(cfg.Warnings) > 0 {
			t.Errorf("%q with QUEUES_VERBATIM: warnings %q", name, cfg.Warnings)
		}
	}
}

func TestKeyPartsAreNotTrimmed(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("DEDUP_PREFIX=shop\n", "QUEUE_ORDERS_DEDUP_CONSUMER=billing "))
	if d := cfg.Queues[0].Dedup; d.Prefix != "shop\n" || d.Consumer != "billing " || len(cfg.Warnings) != 2 {
		t.Errorf("prefix %q, consumer %q, warnings %q", d.Prefix, d.Consumer, cfg.Warnings)
	}
}
