package config_test

import (
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestReplyToAllowsOnlyWhatItLists(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("QUEUES=orders,clicks", "QUEUE_ORDERS_REPLY_TO=amq.*, replies,a%2A,b%2C%40*,"))
	must.Equal(t, "replies of another queue", false, cfg.Queues[1].ReplyTo.Enabled())

	for queue, want := range map[string]bool{
		"amq.gen-1": true, "amq.rabbitmq.reply-to.a/b": true, "replies": true, "a*": true, "b,@c": true,
		"amq": false, "AMQ.gen-1": false, "x.amq.1": false, "replies2": false, "replies\n": false, "ab": false, "": false,
	} {
		must.Equal(t, "allows "+queue, want, cfg.Queues[0].ReplyTo.Allow(queue))
	}
}

func TestReplyToRefusals(t *testing.T) {
	for setting, want := range map[string]string{
		"REPLY_TO=true":                        "write amq.*",
		"REPLY_TO=,":                           "write amq.*",
		"REPLY_TO=amq.default/amq.*":           "write only the queue",
		"REPLY_TO=amq.#":                       "only a final *",
		"REPLY_TO=*.replies":                   "only a final *",
		"REPLY_TO=a b":                         "separate entries with commas",
		"REPLY_TO=a;b":                         "separate entries with commas",
		"REPLY_TO=100%":                        "percent-encode",
		"REPLY_TO=%FF":                         "UTF-8",
		"REPLY_TO=" + strings.Repeat("a", 256): "at most 255 bytes",
		"FORWARD_BATCH=10":                     "cannot be combined with FORWARD_BATCH",
		"FORWARD_WORK_MAX=1h":                  "cannot be combined with FORWARD_WORK_MAX",
		"FORWARD_STATUS_DONE=204,409":          "set FORWARD_STATUS_DONE=201,204",
	} {
		_, problems := config.Parse(configtest.Env("REPLY_TO=amq.*", "FORWARD_ON_UNKNOWN=retry", setting))
		if len(problems) != 1 || !strings.HasPrefix(problems[0].Text, "REPLY_TO: ") || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%s: %q, want one problem with %q", setting, problems, want)
		}
	}

	configtest.Load(t, configtest.Env("REPLY_TO=amq.*", "FORWARD_STATUS_DONE=201,204"))
}

func TestReplyToOfAMailerIsIgnored(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("REPLY_TO=Shop <help@example.com>", "FORWARD_STATUS_DONE=204"))

	must.Equal(t, "replies", false, cfg.Queues[0].ReplyTo.Enabled())
	must.Contain(t, strings.Join(cfg.Warnings, "\n"), "REPLY_TO: seems to be another program's mail address")
}

func TestReplyToEveryQueueIsAWarning(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("REPLY_TO=*"))

	must.Contain(t, strings.Join(cfg.Warnings, "\n"), "other programs' queues")
}
