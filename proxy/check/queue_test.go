package check

import (
	"strings"
	"testing"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/kit/configtest"
)

func TestAdviseSource(t *testing.T) {
	good := broker.Declaration{Durable: true, Arguments: broker.Table{"x-delivery-limit": int64(broker.ReturnsLimit)}}
	for name, c := range map[string]struct {
		kind  string
		facts broker.Declaration
		words []string
	}{
		"good":          {broker.TypeQuorum, good, nil},
		"no limit":      {broker.TypeQuorum, broker.Declaration{Durable: true, Arguments: broker.Table{"x-delivery-limit": int64(-1)}}, nil},
		"low limit":     {broker.TypeQuorum, broker.Declaration{Durable: true, Arguments: broker.Table{"x-delivery-limit": int64(1)}}, []string{"without x-delivery-limit, or with 2 or more"}},
		"not a quorum":  {broker.TypeClassic, broker.Declaration{Durable: true, Arguments: broker.Table{"x-delivery-limit": int64(1)}}, nil},
		"not durable":   {broker.TypeClassic, broker.Declaration{}, []string{"not durable"}},
		"all of it":     {broker.TypeQuorum, broker.Declaration{AutoDelete: true, Arguments: broker.Table{"x-delivery-limit": int64(0)}}, []string{"not durable", "auto-delete", "x-delivery-limit"}},
		"text as limit": {broker.TypeQuorum, broker.Declaration{Durable: true, Arguments: broker.Table{"x-delivery-limit": "?"}}, nil},
	} {
		t.Run(name, func(t *testing.T) { wantWarnings(t, adviseSource("queue", c.kind, c.facts), c.words) })
	}
}

func TestCheckSettings(t *testing.T) {
	with := func(arguments broker.Table) broker.Declaration {
		return broker.Declaration{Durable: true, Arguments: arguments}
	}
	active := broker.Table{"x-single-active-consumer": true}
	for name, c := range map[string]struct {
		kind    string
		facts   broker.Declaration
		setting string
		version int
		words   []string // of the warnings
	}{
		"none":             {broker.TypeQuorum, with(broker.Table{}), "DEADLETTER_MODE=queue", 400, nil},
		"no exchange":      {broker.TypeQuorum, with(broker.Table{}), "DEADLETTER_MODE=reject", 310, []string{"dead-letter exchange"}},
		"default exchange": {broker.TypeQuorum, with(broker.Table{"x-dead-letter-exchange": ""}), "DEADLETTER_MODE=reject", 310, nil},
		"in order, 3.10":   {broker.TypeQuorum, with(active), "ORDERING=queue", 310, nil},
		"in order, 4.0":    {broker.TypeQuorum, with(active), "ORDERING=queue", 400, []string{"set_policy"}},
		"in order, 4.3":    {broker.TypeQuorum, with(active), "ORDERING=queue", 403, []string{"set_policy"}},
		"classic, 4.0":     {broker.TypeClassic, with(active), "ORDERING=queue", 400, nil},
		"limit off": {
			broker.TypeQuorum, with(broker.Table{"x-single-active-consumer": true, "x-delivery-limit": int64(-1)}), "ORDERING=queue", 400, nil,
		},
		"limit": {broker.TypeQuorum, with(broker.Table{"x-delivery-limit": int64(50)}), "ORDERING=queue", 403, []string{"one replica", "delivery limit"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := configtest.Load(t, configtest.Env(c.setting))
			all := (&queueCheck{cfg: cfg, queue: cfg.Queues[0]}).checkSettings("queue", c.kind, c.facts, c.version)
			if cfg.Queues[0].Ordering.Enabled() {
				if last := all[len(all)-1]; last.Level != levelInfo || !strings.Contains(last.Message, "consumer_timeout") {
					t.Errorf("no word on the consumer timeout: %+v", all)
				}
				all = all[:len(all)-1]
			}
			wantWarnings(t, all, c.words)
		})
	}
}

func TestAdviseDeadLetterQueue(t *testing.T) {
	with := func(arguments broker.Table) broker.Declaration {
		return broker.Declaration{Durable: true, Arguments: arguments}
	}
	for name, c := range map[string]struct {
		facts broker.Declaration
		words []string
	}{
		"good":           {with(broker.Table{"x-queue-type": "quorum", "x-delivery-limit": int64(-1)}), nil},
		"not durable":    {broker.Declaration{}, []string{"not durable"}},
		"auto-delete":    {broker.Declaration{Durable: true, AutoDelete: true}, []string{"last consumer"}},
		"limit":          {with(broker.Table{"x-max-length": int64(10)}), []string{"oldest dead letters"}},
		"limit in bytes": {with(broker.Table{"x-max-length-bytes": int64(10), "x-overflow": "drop-head"}), []string{"oldest dead letters"}},
		"safe limit":     {with(broker.Table{"x-max-length": int64(10), "x-overflow": "reject-publish"}), nil},
		"time to live":   {with(broker.Table{"x-message-ttl": int64(10)}), []string{"x-message-ttl"}},
		"expiry":         {with(broker.Table{"x-expires": int64(10)}), []string{"x-expires"}},
	} {
		t.Run(name, func(t *testing.T) { wantWarnings(t, adviseDeadLetterQueue("letters", c.facts), c.words) })
	}
}

func wantWarnings(t *testing.T, all []finding, words []string) {
	t.Helper()
	if len(all) != len(words) {
		t.Fatalf("%d findings, want %d: %+v", len(all), len(words), all)
	}
	for i, w := range words {
		if all[i].Level != levelWarn || all[i].Remedy == "" || !strings.Contains(all[i].Message+all[i].Remedy, w) {
			t.Errorf("want a warning that says %q: %+v", w, all[i])
		}
	}
}
