package config_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

const outboxAlone = "RABBITMQ_URL=amqp://localhost/ PUBLISH_TO=shop/# PUBLISH_TABLE_URL=postgres://relay:hunter2@db/shop "

func TestOutboxRefusals(t *testing.T) {
	const consuming = "QUEUES=orders FORWARD_URL=http://localhost/ DEDUP_STORE=memory "
	for settings, want := range map[string]string{
		consuming + "PUBLISH_TO=":                           "PUBLISH_TO: is required with PUBLISH_TABLE_URL",
		"PUBLISH_TABLE_URL=oracle://a:hunter2@db/shop":      "PUBLISH_TABLE_URL: ",
		"PUBLISH_TABLE=a;b":                                 "is not a table",
		"PUBLISH_TABLE=postgres://a:hunter2@db/shop":        "is not a table",
		"PUBLISH_TABLE_ID_COLUMN=a;b":                       "is not a column",
		"PUBLISH_TABLE_UNROUTED_OK=true":                    "is not EXCHANGE/KEY",
		"PUBLISH_TABLE_POLL=0s":                             "1ms to 30s",
		"PUBLISH_TABLE_URL= SIDECAR_ADDR=none":              "none is only for",
		consuming + "FORWARD_WORK_MAX=1h SIDECAR_ADDR=none": "none is only for",
	} {
		values := map[string]string{}
		for setting := range strings.FieldsSeq(outboxAlone + settings) {
			name, _, _ := strings.Cut(setting, "=")
			values[name] = setting
		}
		var environ []string
		for _, setting := range values {
			environ = append(environ, setting)
		}
		_, problems := config.Parse(environ)
		if len(problems) != 1 || !strings.Contains(problems[0].Text, want) || strings.Contains(problems[0].Text, "hunter2") {
			t.Errorf("%s: got %q, want only %q", settings, problems, want)
		}
	}
}

func TestTheOutboxNeedsNoListener(t *testing.T) {
	for settings, want := range map[string]bool{"": true, "SIDECAR_ADDR=none": false} {
		must.Equal(t, "listener with "+settings, want, configtest.Load(t, strings.Fields(outboxAlone+settings)).NeedsSidecar())
	}
}

func TestTheOutboxURLRotatesWithItsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "url")
	must.Succeed(t, os.WriteFile(file, []byte("postgres://old@db/shop"), 0o600))
	cfg := configtest.Load(t, []string{"RABBITMQ_URL=amqp://localhost/", "PUBLISH_TO=shop/#", "PUBLISH_TABLE_URL_FILE=" + file})
	must.Succeed(t, os.WriteFile(file, []byte("postgres://new@db/shop"), 0o600))
	must.Equal(t, "URL", "postgres://new@db/shop", cfg.Publish.Outbox.Database().CurrentURL().Reveal())
}

func TestAnOutboxTableWithoutURLIsReported(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("PUBLISH_TO=shop/#", "PUBLISH_TABLE=events"))
	must.Contain(t, strings.Join(cfg.Warnings, "\n"), "no row is published")
}

func TestAURLInPlaceOfATableIsNotShown(t *testing.T) {
	for _, url := range []string{"postgres://a:hunter2@db/shop", "a:hunter2@tcp(db)/shop", "host=db password=hunter2"} {
		environ := configtest.Env("PUBLISH_TABLE="+url, "FORWARD_TABLE="+url, "FORWARD_TABLE_URL=postgres://db/shop", "FORWARD_ON_UNKNOWN=table")
		_, problems := config.Parse(environ)
		shown := fmt.Sprint(problems)
		must.Contain(t, shown, "FORWARD_TABLE: ")
		listing, err := json.Marshal(config.ListSettings(environ, true))
		must.Succeed(t, err)
		must.Omit(t, shown+string(listing), "hunter2")
	}
}
