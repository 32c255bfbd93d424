package config_test

import (
	"strings"
	"testing"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
)

func TestLongWorkRefusals(t *testing.T) {
	for settings, want := range map[string]string{
		"FORWARD_WORK_MAX= FORWARD_STATUS_ACCEPTED=202":       "long work is off",
		"FORWARD_STATUS_ACCEPTED=202 FORWARD_STATUS_DONE=202": "so does FORWARD_STATUS_ACCEPTED",
		"FORWARD_WORK_MAX=-1s":                                "positive duration",
		"FORWARD_WORK_MAX=1d":                                 "shorter than RETRY_MAX_AGE",
		"FORWARD_SILENCE=0s":                                  "FORWARD_SILENCE is 0s",
		"FORWARD_SILENCE=2d":                                  "outlive a silent job",
		"FORWARD_WORK_CONCURRENCY=-1":                         "1 or more",
		"FORWARD_WORK_CONCURRENCY=40000":                      "out of range",
		"ORDERING=queue":                                      "ORDERING: cannot be combined",
		"DEADLETTER_MODE=reject":                              "reject cannot be combined",
		"QUEUES=orders,orders.work":                           `needs the queue "orders.work"`,
		"SIDECAR_ADDR=8087":                                   "not an address",
		"SIDECAR_ADDR=:8087":                                  "SIDECAR_URL: is required",
		"SIDECAR_URL=sidecar:8087":                            "not a base URL",
		"SIDECAR_URL=http://u:hunter2@sidecar":                "not a base URL",
	} {
		_, problems := config.Parse(configtest.Env(strings.Fields("FORWARD_WORK_MAX=1h FORWARD_ON_UNKNOWN=retry " + settings)...))
		if len(problems) != 1 || !strings.Contains(problems[0].Text, want) || strings.Contains(problems[0].Text, "hunter2") {
			t.Errorf("%s: %q, want one problem with %q", settings, problems, want)
		}
	}
}

func TestLongWorkIsPerQueue(t *testing.T) {
	if configtest.Load(t, configtest.Env("SIDECAR_ADDR=of another program")).NeedsSidecar() {
		t.Error("SIDECAR_ADDR opens without long work")
	}
	cfg := configtest.Load(t, configtest.Env("QUEUES=orders,videos", "QUEUE_VIDEOS_FORWARD_WORK_MAX=12h", "FORWARD_CONCURRENCY=3"))
	if orders, videos := cfg.Queues[0].WorkPrefetch(), cfg.Queues[1].WorkPrefetch(); orders != 0 || videos != 70 || !cfg.NeedsSidecar() {
		t.Errorf("work prefetches %d and %d, want 0 and 6 and a listener", orders, videos)
	}
	grants := broker.NeededGrants(cfg).Command("/", "u")
	if strings.Count(grants, `videos\.work`) != 2 || strings.Contains(grants, `orders\.work`) {
		t.Errorf("want configure and read on videos.work only: %s", grants)
	}
}
