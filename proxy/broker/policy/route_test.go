package policy

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
)

const (
	exchangesPath = "/api/exchanges/shop"
	toDLX         = `"x-dead-letter-exchange":"dlx"`
)

// topology is a vhost with the classic queues orders and failed. Publishers reach orders with the key created.
type topology struct {
	dlx      string            // the type of that exchange; work and next are direct
	bindings []string          // "exchange key destination"
	queues   map[string]string // their arguments; by default, orders dead-letters to dlx
	policies string
}

func (to topology) serve(a *api) {
	a.answer(policiesPath, says("["+to.policies+"]"))
	a.answer(exchangesPath, says(`[{"name":"work","type":"direct"},{"name":"next","type":"direct"},{"name":"all","type":"fanout"},`+
		`{"name":"dlx","type":"`+to.dlx+`"}]`))
	a.answer(ordersPath+"/bindings", says(`[{"source":"work","routing_key":"created"}]`))
	for _, queues := range []map[string]string{{"orders": toDLX, "failed": ""}, to.queues} {
		for name, arguments := range queues {
			a.answer("/api/queues/shop/"+name, says(`{"type":"classic","durable":true,"arguments":{`+arguments+`}}`))
		}
	}

	from := map[string][]string{"dlx": nil, "next": nil, "work": nil, "amq.default": nil}
	for _, text := range to.bindings {
		words := strings.Fields(text)
		kind := "queue"
		if _, ok := from[words[2]]; ok {
			kind = "exchange"
		}
		from[words[0]] = append(from[words[0]],
			fmt.Sprintf(`{"source":%q,"routing_key":%q,"destination":%q,"destination_type":%q}`, words[0], words[1], words[2], kind))
	}
	for name, bindings := range from {
		a.answer(exchangesPath+"/"+name+"/bindings/source", says("["+strings.Join(bindings, ",")+"]"))
	}
}

func bound(kind string, bindings ...string) topology { return topology{dlx: kind, bindings: bindings} }

func (to topology) withQueue(name, arguments string) topology {
	to.queues = map[string]string{name: arguments}
	return to
}

func (to topology) withAlternate(pattern, applyTo string) topology {
	to.policies = fmt.Sprintf(`{"name":"p","pattern":%q,"apply-to":%q,"definition":{"alternate-exchange":"next"}}`, pattern, applyTo)
	return to
}

func TestRoutes(t *testing.T) {
	const delay = `"x-dead-letter-exchange":"work","x-message-ttl":`
	loop := bound("fanout", "dlx - delay", "work created orders")
	beside := bound("direct", "dlx created failed", "next orders failed")

	for name, c := range map[string]struct {
		topology
		routes string // for the keys orders, created and other
		keeps  bool   // an expired message with the key orders
		says   string // "": no danger
	}{
		"fanout":               {bound("fanout", "dlx - failed"), "yes yes yes", true, ""},
		"both keys":            {bound("direct", "dlx created failed", "dlx orders failed"), "yes yes no", true, ""},
		"the original key":     {beside, "no yes no", false, `bind the queue failed to the exchange dlx with the routing key "orders"`},
		"the name":             {bound("topic", "dlx orders.# failed"), "yes no no", true, `with the routing key "created"`},
		"no binding":           {bound("direct"), "no no no", false, "every other key that publishers use"},
		"headers":              {bound("headers", "dlx - failed"), "unknown unknown unknown", true, ""},
		"a fixed key":          {beside.withQueue("orders", toDLX+`,"x-dead-letter-routing-key":"created"`), "yes yes yes", true, ""},
		"an empty fixed key":   {beside.withQueue("orders", toDLX+`,"x-dead-letter-routing-key":""`), "no no no", false, `no binding for ""`},
		"a cycle of exchanges": {bound("fanout", "dlx - dlx"), "no no no", false, "leads to no queue"},

		"alternate":            {beside.withAlternate("dlx", "all"), "yes yes no", true, ""},
		"alternate for queues": {beside.withAlternate("dlx", "queues"), "no yes no", false, "no binding"},
		"alternate, perhaps":   {beside.withAlternate("^(?!x)", "exchanges"), "unknown yes unknown", true, ""},
		"alternate after a match": {
			bound("fanout", "dlx - work", "next orders failed").withAlternate("dlx", "all"), "no no no", false, "work has no binding",
		},

		"a delay":           {loop.withQueue("delay", delay+"9"), "no yes no", false, "bind the queue orders to the exchange work"},
		"a long delay":      {loop.withQueue("delay", delay+"3600000"), "yes yes yes", true, "bind the queue orders to the exchange work"},
		"a loop":            {loop.withQueue("delay", delay+`9,"x-dead-letter-routing-key":"created"`), "yes yes yes", false, "again and again"},
		"a TTL into itself": {loop.withQueue("delay", toDLX+`,"x-message-ttl":9`), "yes yes yes", true, "kept for only 9ms, so a backlog"},
		"the default exchange": {
			bound("direct", "amq.default orders orders").withQueue("orders", `"x-dead-letter-exchange":""`), "no no no", false, "straight back",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, cfg := newAPI(t, "", "DEADLETTER_MODE=reject")
				c.serve(a)
				_, g, _ := run(t, cfg)
				v := g.Verdict()

				must.Equal(t, "routes", c.routes, fmt.Sprint(v.Routes("orders"), v.Routes("created"), v.Routes("other")))
				for _, key := range []string{"orders", "created", "other"} {
					must.Equal(t, "refuses "+key, v.Routes(key) == No, v.RejectRefusal(key) != nil)
				}
				must.Equal(t, "keeps expired messages", c.keeps, v.Source.DeadLetters)
				warning := NewBriefReader(cfg, cfg.Queues[0]).ReturnWarning(t.Context())
				must.Equal(t, "warns a redrive", v.Routes("orders") == No, warning != "")
				must.Equal(t, fmt.Sprint("has dangers ", v.Dangers), c.says != "", len(v.Dangers) > 0)
				must.Contain(t, fmt.Sprint(v.Dangers), c.says)
			})
		})
	}
}

func TestARouteOutlastsAFailureAndChangesWithItsBindings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cfg := newAPI(t, "")
		bound("direct", "dlx created failed").serve(a)
		r, g, _ := run(t, cfg)

		a.answer(exchangesPath, status(502))
		pass(readInterval)
		must.Equal(t, "during a failure", No, g.Verdict().Routes("orders"))
		must.Equal(t, "dangers", 1.0, sum(r.dangers))

		bound("direct", "dlx created failed", "dlx orders failed").serve(a)
		pass(readInterval)
		must.Equal(t, "with the binding", Yes, g.Verdict().Routes("orders"))
		must.Equal(t, "dangers", 0.0, sum(r.dangers))

		a.answer(exchangesPath, status(403))
		pass(readInterval)
		must.Equal(t, "without the exchange's type", Unknown, g.Verdict().Routes("other"))
	})
}

func TestOnlyAnArgumentAllowsARejectBeforeTheFirstReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cfg := newAPI(t, "<html>", "DEADLETTER_MODE=reject")
		_, g, logged := run(t, cfg)
		must.Contain(t, fmt.Sprint(g.Verdict().RejectRefusal("created")), "have not been read yet")
		must.Contain(t, logged.String(), "the dead-letter exchange is unchecked")

		source := Declared{Name: "orders"}
		source.Arguments = map[string]any{"x-dead-letter-exchange": "dlx"}
		g.Learn(source, 403)
		must.Succeed(t, g.Verdict().RejectRefusal("created"))
	})
}

func TestTopicsMatchAsARegularExpressionDoes(t *testing.T) {
	random := testseed.Rand(t)
	some := func(words ...string) string {
		picked := make([]string, random.IntN(5))
		for i := range picked {
			picked[i] = words[random.IntN(len(words))]
		}
		return strings.Join(picked, ".")
	}
	endWords := func(key string) string {
		if key == "" {
			return ""
		}
		return key + "."
	}
	translate := strings.NewReplacer("#.", `(\w*\.)*`, "*.", `\w*\.`, ".", `\.`)

	for range 5000 {
		pattern := some("a", "b", "", "*", "#")
		key := some("a", "b", "")
		want := regexp.MustCompile("^" + translate.Replace(endWords(pattern)) + "$").MatchString(endWords(key))
		must.Equal(t, fmt.Sprintf("%q matches %q", pattern, key), want, config.MatchesTopic(pattern, key))
	}
}
