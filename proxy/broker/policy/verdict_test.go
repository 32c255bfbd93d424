package policy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

// situation is a broker with the quorum queue orders, which has one wait queue: orders.wait.30s.
type situation struct {
	policies  []string // "name pattern priority definition [apply-to]"; the name of an operator policy begins with "op"
	arguments broker.Table
	classic   bool
	version   int // default: 403
	settings  string
	unbound   string // an exchange
}

func (s situation) judge(t *testing.T) *Verdict {
	t.Helper()
	r := &Reading{
		exchanges:    map[string]exchange{"bound": {Type: typeFanout}},
		bindingsFrom: map[string][]binding{s.unbound: {}, "bound": {{Destination: "parking"}}},
	}
	for _, text := range s.policies {
		words := append(strings.Fields(text), "queues")
		p := Policy{Name: words[0], Pattern: words[1], ApplyTo: words[4]}
		decoder := json.NewDecoder(strings.NewReader(words[2] + " " + words[3]))
		if decoder.UseNumber(); decoder.Decode(&p.Priority) != nil || decoder.Decode(&p.Definition) != nil {
			t.Fatalf("invalid policy %s", text)
		}
		if strings.HasPrefix(p.Name, "op") {
			r.operatorPolicies = append(r.operatorPolicies, p)
		} else {
			r.policies = append(r.policies, p)
		}
	}
	prepare(r.policies, regularPolicy)
	prepare(r.operatorPolicies, operatorPolicy)
	source := Declared{Type: broker.TypeQuorum, Declaration: broker.Declaration{Durable: true, Arguments: s.arguments}}
	if s.classic {
		source.Type = broker.TypeClassic
	}
	settings := append(strings.Fields(s.settings), "RETRY_BACKOFF=30s", "RETRY_HOLD=30s", "FORWARD_ON_UNKNOWN=retry")
	cfg := configtest.Load(t, configtest.Env(settings...))
	return Judge(r, &cfg.Queues[0], Broker{Vhost: "shop", Version: cmp.Or(s.version, 403), Queues: map[string]Declared{"orders": source}})
}

func under(policies ...string) situation { return situation{policies: policies} }

func (s situation) with(change func(*situation)) situation { change(&s); return s }
func (s situation) set(settings string) situation {
	return s.with(func(s *situation) { s.settings = settings })
}

func (s situation) on(version int) situation {
	return s.with(func(s *situation) { s.version = version })
}

func (s situation) declared(name string, value any) situation {
	return s.with(func(s *situation) { s.arguments = broker.Table{name: value} })
}

func (s situation) asClassic() situation { return s.with(func(s *situation) { s.classic = true }) }

func TestDangers(t *testing.T) {
	const source, wait, dead, ordered = "p ^orders$ 0 ", "p wait 0 ", "p dead 0 ", "ORDERING=queue"
	for name, c := range map[string]struct {
		situation
		want string // "action queue policy key", comma-separated
	}{
		"no policy":           {under(), ""},
		"TTL":                 {under(source + `{"message-ttl":0}`), "warn orders p message-ttl"},
		"TTL, bound exchange": {under(source + `{"message-ttl":9,"dead-letter-exchange":"x"}`), ""},
		"TTL, unbound exchange": {
			under(source + `{"message-ttl":9,"dead-letter-exchange":"x"}`).with(func(s *situation) { s.unbound = "x" }),
			"warn orders p message-ttl, warn orders p dead-letter-exchange",
		},
		"lower TTL declared":     {under(source+`{"message-ttl":9}`).declared("x-message-ttl", int64(5)), "warn orders  message-ttl"},
		"length":                 {under(source + `{"max-length":9}`), "warn orders p max-length"},
		"length, refusing":       {under(source + `{"max-length-bytes":9,"overflow":"reject-publish"}`), ""},
		"quorum has no -dlx":     {under(source + `{"max-length":9,"overflow":"reject-publish-dlx"}`), "warn orders p max-length"},
		"overflow beats quorum":  {under(source+`{"max-length":9,"overflow":"drop-head"}`).declared("x-overflow", "reject-publish"), "warn orders p max-length"},
		"classic beats overflow": {under(source+`{"max-length":9,"overflow":"drop-head"}`).declared("x-overflow", "reject-publish").asClassic(), ""},
		"expiry":                 {under(source + `{"expires":9}`), "warn orders p expires"},
		"limit 3":                {under(source + `{"delivery-limit":3}`), ""},
		"limit 2 beats -1":       {under(source+`{"delivery-limit":2}`).declared("x-delivery-limit", int64(-1)), "warn orders p delivery-limit"},
		"ordered, limit":         {under(source + `{"delivery-limit":50}`).set(ordered), "warn orders p delivery-limit"},
		"ordered, default limit": {under().set(ordered), "warn orders  delivery-limit"},
		"ordered, lifted":        {under(source + `{"delivery-limit":-1}`).set(ordered), ""},
		"ordered, operator": {
			under(source+`{"delivery-limit":-1}`, `op ^orders$ 0 {"delivery-limit":50}`).set(ordered), "warn orders op delivery-limit",
		},
		"ordered, delayed":    {under(source + `{"delayed-retry-type":"all","delivery-limit":-1}`).set(ordered), "refuse orders p delayed-retry-type"},
		"unordered, delayed":  {under(source + `{"delayed-retry-type":"all"}`), ""},
		"consumer timeout":    {under(source + `{"consumer-timeout":300000}`), ""},
		"below two requests":  {under(source + `{"consumer-timeout":60000}`), "warn orders p consumer-timeout"},
		"reject, no exchange": {under().set("DEADLETTER_MODE=reject"), "refuse orders  dead-letter-exchange"},
		"reject, exchange":    {under(source + `{"dead-letter-exchange":"x"}`).set("DEADLETTER_MODE=reject"), ""},
		"reject, the argument wins": {
			under(source+`{"dead-letter-exchange":"x"}`).set("DEADLETTER_MODE=reject").declared("x-dead-letter-exchange", "y").
				with(func(s *situation) { s.unbound = "y" }), "refuse orders  dead-letter-exchange",
		},
		"reject, into a queue that expires letters": {
			under(`p ^(orders|parking)$ 0 {"dead-letter-exchange":"bound","message-ttl":9}`).set("DEADLETTER_MODE=reject"), "warn parking p message-ttl",
		},
		"reject, into a retry loop": {
			under(source+`{"dead-letter-exchange":"bound"}`, `q parking 0 {"dead-letter-exchange":"back","message-ttl":9}`).set("DEADLETTER_MODE=reject"), "",
		},
		"wait, short expiry":      {under(wait + `{"expires":60000}`), "refuse orders.wait.30s p expires"},
		"wait, long expiry":       {under(wait + `{"expires":60001}`), "warn orders.wait.30s p expires"},
		"wait, no free refresh":   {under(wait + `{"expires":60001}`).on(400), "refuse orders.wait.30s p expires"},
		"wait, expiry in a month": {under(wait + `{"expires":2419200000}`).on(400), "warn orders.wait.30s p expires"},
		"wait, drop-head":         {under(wait + `{"overflow":"drop-head"}`), "refuse orders.wait.30s p overflow"},
		"wait, harmless":          {under(wait + `{"message-ttl":1,"max-length":1,"dead-letter-exchange":"x","delivery-limit":1}`), ""},
		"work, drop-head":         {under(`p work 0 {"overflow":"drop-head"}`).set("FORWARD_WORK_MAX=1h"), "refuse orders.work p overflow"},
		"dead": {
			under(dead + `{"message-ttl":9,"expires":9,"max-length":9,"delivery-limit":9}`),
			"warn orders.dead p message-ttl, warn orders.dead p max-length, warn orders.dead p expires, warn orders.dead p delivery-limit",
		},

		"higher priority hides": {under(source+`{"expires":9}`, `q ^orders$ 1 {"delivery-limit":9}`), ""},
		"tie":                   {under(source+`{"expires":9}`, `a ^orders$ 0 {"delivery-limit":9}`), "warn orders p expires"},
		"foreign key":           {under(source + `{"expires":9,"ha-mode":"all"}`), ""},
		"foreign to classic":    {under(`q ^orders$ 1 {"delivery-limit":9}`, source+`{"expires":9}`).asClassic(), "warn orders p expires"},
		"foreign until 4.0":     {under(source + `{"expires":9,"queue-leader-locator":"balanced"}`).asClassic().on(310), ""},
		"accepted since 4.0":    {under(source + `{"expires":9,"queue-leader-locator":"balanced"}`).asClassic().on(400), "warn orders p expires"},
		"for exchanges":         {under(source + `{"expires":9} exchanges`), ""},
		"unknown pattern":       {under(`p wait(?!x) 0 {"overflow":"drop-head"}`), "warn orders.wait.30s p overflow"},
		"left out by lookahead": {under(`p ^(?!orders).* 0 {"message-ttl":9,"expires":9}`), ""},
		"one of several":        {under(`p ^(?!amq\.|(orders|bills)(\.|$)) 0 {"expires":9}`), ""},
		"left out in part":      {under(`p ^(?!orders$|orders\.wait).+$ 0 {"expires":9}`), "warn orders.dead p expires"},
		"below an unknown one":  {under(`q ^(?!x) 1 {"delivery-limit":-1}`, source+`{"expires":9}`), "warn orders p expires"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, d := range c.judge(t).Dangers {
				got = append(got, fmt.Sprintf("%s %s %s %s", d.action(), d.Queue, d.Policy, d.Key))
				if !strings.Contains(d.What, d.Queue) || !strings.Contains(d.What, d.Key) || !strings.Contains(d.What, "policy "+d.Policy) && d.Policy != "" {
					t.Errorf("does not name policy, key and queue: %s", d.What)
				}
			}
			if diff := gocmp.Diff(c.want, strings.Join(got, ", ")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestLimitsAreTheWorstPossible(t *testing.T) {
	got := under(
		`a orders 0 {"message-ttl":3000,"delivery-limit":1,"dead-letter-exchange":"x"}`, `b orders 0 {"message-ttl":2000,"max-length":7}`,
		`op . 0 {"expires":60000,"max-length":9}`,
	).declared("x-consumer-timeout", int64(1000)).judge(t).Source
	want := Limits{
		Checked: true, MessageTTL: 2 * time.Second, Expires: time.Minute, ConsumerTimeout: time.Second, Returns: 1, MaxLength: 7, MaxBytes: NoLimit,
		countsProperties: true, hasLengthLimit: true,
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRefreshNeverCounts(t *testing.T) {
	unchecked, unlimited := Limits{Returns: NoLimit}, Limits{Checked: true, Returns: NoLimit}
	for _, c := range []struct {
		limits  Limits
		version int
		want    Refresh
	}{
		{unchecked, 310, RefreshWithoutCredit},
		{unchecked, 313, RefreshWithoutCredit},
		{unchecked, 400, RefreshIfEmpty},
		{Limits{Checked: true, Returns: 20}, 402, RefreshIfEmpty},
		{unlimited, 402, RefreshByNack},
		{unchecked, 403, RefreshByNack},
		{unchecked, 204, RefreshIfEmpty}, // another broker
	} {
		must.Equal(t, fmt.Sprintf("%+v on %d", c.limits, c.version), c.want, c.limits.Refresh(c.version))
	}
}

func TestRemedies(t *testing.T) {
	const ordered = "ORDERING=queue"
	for name, c := range map[string]struct {
		situation
		command string // "": there must be none
	}{
		"one key less": {
			under(`p ^orders$ 3 {"expires":9,"dead-letter-exchange":"a&b"} all`),
			`rabbitmqctl set_policy -p shop --priority 3 --apply-to all p '^orders$' '{"dead-letter-exchange":"a&b"}'`,
		},
		"the only key":          {under(`op ^orders$ 0 {"expires":9}`), `rabbitmqctl clear_operator_policy -p shop op`},
		"it would uncover more": {under(`p ^orders$ 1 {"expires":9}`, `q ^orders$ 0 {"message-ttl":1}`), ""},
		"a limit is removed, because publishers may not notice a refusal": {
			under(`-p ^orders$ 0 {"max-length":9,"overflow":"drop-head"}`),
			`rabbitmqctl set_policy -p shop --priority 0 --apply-to queues -- -p '^orders$' '{"overflow":"drop-head"}'`,
		},
		"a limit for this queue alone": {
			under(`p ^orders$ 0 {"dead-letter-exchange":"x"}`).set(ordered),
			`rabbitmqctl set_policy -p shop --priority 0 --apply-to queues p '^orders$' '{"dead-letter-exchange":"x","delivery-limit":-1}'`,
		},
		"a TTL that passes dead letters on":    {under(`p ^orders.dead$ 0 {"message-ttl":9,"dead-letter-exchange":"x"}`), ""},
		"classic queues would lose the policy": {under(`p s$ 0 {"dead-letter-exchange":"x"}`).set(ordered), ""},
		"no -1 before 4.0": {
			under(`p ^orders$ 0 {"delivery-limit":5}`).set(ordered).on(310),
			`rabbitmqctl set_policy -p shop --priority 0 --apply-to queues p '^orders$' '{"delivery-limit":1000000}'`,
		},
		"no policy to replace": {
			under().set(ordered), `rabbitmqctl set_policy -p shop --priority -1 --apply-to queues no-delivery-limit-orders '^orders$' '{"delivery-limit":-1}'`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			remedy := c.judge(t).Dangers[0].Remedy.String()
			if _, command, found := strings.Cut(remedy, "rabbitmqctl"); found != (c.command != "") || found && "rabbitmqctl"+command != c.command {
				t.Errorf("got  %s\nwant %s", remedy, c.command)
			}
		})
	}
}

func TestNoRemedyChangesAPolicyForOtherQueues(t *testing.T) {
	const shield = "--apply-to queues rabbitonce-orders "
	const parks = `{"dead-letter-exchange":"bound","message-ttl":9}`
	for name, c := range map[string]struct {
		situation
		want []string // a part of each remedy
	}{
		"a prefix":             {under(`p ^orders 0 {"expires":9}`), []string{"leaves out orders and", shield, shield}},
		"an operator policy":   {under(`op . 0 {"message-ttl":9}`), []string{"leaves out orders and", "leaves out orders.dead"}},
		"the exchange's queue": {under(`p ^(orders|parking)$ 0 ` + parks), []string{"^parking$, a higher priority and no message-ttl"}},
		"all dead letters":     {under(`p dead 0 {"message-ttl":9}`), []string{shield}},
		"a length limit":       {under(`p ^orders 0 {"dead-letter-exchange":"bound","max-length":5}`), []string{shield}},
		"an overflow":          {under(`p ^orders 0 {"overflow":"drop-head"}`), []string{shield}},
		"an unknown pattern":   {under(`p dead(?!x) 0 {"expires":9}`), []string{"out orders and", "out orders.dead", "out orders.wait"}},
		"a delay queue":        {under(`p dead 0 ` + parks), []string{"a higher priority and no message-ttl"}},
		"a delivery limit":     {under(`p s$ 0 {"delivery-limit":1}`), []string{"^orders$, a higher priority and delivery-limit 20"}},
	} {
		t.Run(name, func(t *testing.T) {
			dangers := c.judge(t).Dangers
			if len(dangers) != len(c.want) {
				t.Fatalf("dangers: %v", dangers)
			}
			for i, d := range dangers {
				must.Contain(t, d.Remedy.String(), c.want[i])
				if c.want[i] != shield {
					must.Omit(t, d.Remedy.String(), "rabbitmqctl", "reject-publish")
				}
			}
		})
	}
}

func TestOneShieldEndsAllDangersOfASharedPolicy(t *testing.T) {
	const (
		all      = `rabbitonce-orders ^(orders\.dead|orders\.wait\.[0-9][0-9.hms]*)$ `
		harmless = `{"overflow":"reject-publish"}`
	)

	for name, c := range map[string]struct {
		situation
		want string // as in situation.policies
	}{
		"every danger": {
			under(`p .* 0 {"message-ttl":9,"expires":9,"max-length":9,"max-length-bytes":9,"overflow":"drop-head","delayed-retry-type":"all"}`),
			all + "100 " + harmless,
		},
		"other keys stay": {
			under(`p ^orders 500 {"message-ttl":9,"dead-letter-exchange":"bound","delivery-limit":-1,"target-group-size":3}`),
			all + `501 {"dead-letter-exchange":"bound","delivery-limit":-1,"overflow":"reject-publish","target-group-size":3}`,
		},
		"a delivery limit": {under(`p .* 0 {"delivery-limit":9}`), all + `100 {"delivery-limit":-1,"overflow":"reject-publish"}`},
		"no -1 before 4.0": {under(`p .* 0 {"delivery-limit":9}`).on(310), all + "100 " + harmless},
		"wait queues with a policy of their own": {
			under(`p .* 0 {"message-ttl":9}`, `q wait 1 {"target-group-size":3}`), `rabbitonce-orders ^(orders\.dead)$ 100 ` + harmless,
		},
		"reject mode": {
			under(`p orders. 0 {"expires":9}`).set("DEADLETTER_MODE=reject"),
			`rabbitonce-orders-wait ^(orders\.wait\.[0-9][0-9.hms]*)$ 100 ` + harmless,
		},
		"long work": {
			under(`p orders.w 0 {"expires":9}`).set("FORWARD_WORK_MAX=1h"),
			`rabbitonce-orders-wait ^(orders\.wait\.[0-9][0-9.hms]*|orders\.work)$ 100 ` + harmless,
		},
	} {
		t.Run(name, func(t *testing.T) {
			words := strings.Fields(c.want)
			want := fmt.Sprintf("rabbitmqctl set_policy -p shop --priority %s --apply-to queues %s '%s' '%s'",
				words[2], words[0], words[1], words[3])
			ofOwnQueues := func(s situation) []Danger {
				return slices.DeleteFunc(s.judge(t).Dangers, func(d Danger) bool { return !strings.HasPrefix(d.Queue, "orders.") })
			}

			before := ofOwnQueues(c.situation)
			must.Equal(t, "has dangers", true, len(before) > 0)
			for _, danger := range before {
				must.Equal(t, danger.What, want, danger.Remedy.Commands()[0])
			}

			c.policies = append(c.policies, c.want)
			must.Equal(t, "dangers under the shield", 0, len(ofOwnQueues(c.situation)))
		})
	}
}

func TestADelayQueueKeepsItsTTLUnderTheRemediesForOtherKeys(t *testing.T) {
	const delays = `"message-ttl":9,"dead-letter-exchange":"bound"`

	for name, c := range map[string]struct {
		policy string
		want   []string // a part of each remedy
	}{
		"a length limit": {
			`p \.retry$ 0 {"max-length":9,` + delays + `}`,
			[]string{"leave it as it is", "a higher priority and no max-length"},
		},
		"the wait queues are covered too": {
			`p ^orders\. 0 {"expires":9,` + delays + `}`,
			[]string{"leave it as it is", "a higher priority and no expires", `rabbitonce-orders-wait '^(orders\.wait\.`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			dangers := under(c.policy).set("DEADLETTER_QUEUE=orders.retry").judge(t).Dangers
			if len(dangers) != len(c.want) {
				t.Fatalf("dangers: %v", dangers)
			}
			for i, d := range dangers {
				must.Contain(t, d.Remedy.String(), c.want[i])
				must.Omit(t, strings.Join(d.Remedy.Commands(), "\n"), `orders\.retry`)
			}
		})
	}
}
