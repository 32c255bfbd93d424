package config_test

import (
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func withBatches(settings string) []string {
	return configtest.Env(strings.Fields("FORWARD_BATCH=100 FORWARD_ON_UNKNOWN=retry " + settings)...)
}

func TestBatchRefusalsAndTheirRemedies(t *testing.T) {
	const table = "FORWARD_ON_UNKNOWN=table FORWARD_TABLE_URL=postgres://rabbitonce@db/orders"
	for settings, c := range map[string]struct{ problem, remedy string }{
		"FORWARD_BATCH=-1":                           {"FORWARD_BATCH is -1: set 1 to 1000", "FORWARD_BATCH=1"},
		"FORWARD_BATCH=1001":                         {"FORWARD_BATCH is 1001: set 1 to 1000", "FORWARD_BATCH=1000"},
		"FORWARD_WORK_MAX=1h":                        {"cannot be combined with FORWARD_WORK_MAX", "FORWARD_BATCH="},
		"ORDERING=queue":                             {"ORDERING: queue cannot be combined", "ORDERING=key:correlation-id"},
		"FORWARD_URL=http://localhost/{type}":        {"FORWARD_URL has a placeholder", "FORWARD_URL=http://localhost/{queue}"},
		"FORWARD_URL=http://localhost/?hunter2={id}": {"FORWARD_URL has a placeholder", "FORWARD_URL=http://localhost/?q={queue}"},
		"FORWARD_HEADERS=X-A:hunter2{header:a}":      {"FORWARD_HEADERS has a placeholder", "FORWARD_HEADERS=X-A:{queue}"},
		"FORWARD_ON_UNKNOWN=deadletter":              {"FORWARD_ON_UNKNOWN: deadletter cannot be combined", table + " FORWARD_UNKNOWN_MAX=0"},
		"FORWARD_UNKNOWN_MAX=0":                      {"FORWARD_UNKNOWN_MAX: 0 cannot be combined", "FORWARD_UNKNOWN_MAX=1"},
		"RETRY_MAX_ATTEMPTS=1":                       {"RETRY_MAX_ATTEMPTS: 1 cannot be combined", "RETRY_MAX_ATTEMPTS=2"},
	} {
		_, problems := config.Parse(withBatches(settings))
		if len(problems) != 1 || !strings.Contains(problems[0].Text, c.problem) || strings.Contains(problems[0].Text, "hunter2") {
			t.Errorf("%s: %q, want one problem with %q", settings, problems, c.problem)
		}
		configtest.Load(t, withBatches(settings+" "+c.remedy))
	}
}

func TestPrefetchCountsBatches(t *testing.T) {
	for settings, c := range map[string]struct {
		prefetch int
		warning  string
	}{
		"":                    {800, ""},
		"FORWARD_RATE=0.1":    {800, ""},
		"FORWARD_RATE=0.005":  {400, "lowered from 800 to 400"},
		"FORWARD_TIMEOUT=10m": {400, "lowered from 800 to 400"},
		"PREFETCH=16":         {16, "its batches cannot fill: unset it for 800"},
		"FORWARD_BATCH=1000 FORWARD_CONCURRENCY=64": {65535, ""},
		"ORDERING=key:correlation-id":               {60, "lowered from 800 to 60"},
		"ORDERING=key:correlation-id PREFETCH=60":   {60, ""},
		"QUEUE_ORDERS_FORWARD_BATCH=0":              {16, ""},
	} {
		cfg := configtest.Load(t, withBatches(settings))
		must.Equal(t, settings, c.prefetch, cfg.Queues[0].Prefetch)

		warnings := strings.Join(cfg.Warnings, "\n")
		if strings.HasPrefix(c.warning, "lowered") { // a default that is lowered needs no action
			must.Omit(t, warnings, "PREFETCH")
			warnings = strings.Join(cfg.Notes, "\n")
		}
		if !strings.Contains(warnings, c.warning) || strings.Contains(warnings, "PREFETCH") != (c.warning != "") {
			t.Errorf("%s: warnings %q, want %q", settings, warnings, c.warning)
		}
	}
}
