package policy

import (
	"testing"
	"testing/synctest"

	"rabbitonce/proxy/test/kit/must"
)

func TestTheBindingThatClosesAGapDoesNoHarm(t *testing.T) {
	const (
		byDefault = `{"source":"","routing_key":"orders"}`
		byKey     = byDefault + `,{"source":"work","routing_key":"created"}`
		byName    = byDefault + `,{"source":"work","routing_key":"orders"}`
	)
	gap := bound("direct", "dlx created failed")
	under := func(pattern, definition string) topology {
		covered := gap
		covered.policies = `{"name":"p","pattern":"` + pattern + `","apply-to":"queues","definition":` + definition + `}`
		return covered
	}

	for name, c := range map[string]struct {
		topology
		incoming string // the bindings of orders
		obstacle string // "": none
	}{
		"bound by another key":       {gap, byKey, ""},
		"only the default exchange":  {gap, byDefault, ""},
		"by its name, to a fanout":   {gap, byDefault + `,{"source":"all","routing_key":"orders"}`, ""},
		"a limit only on the source": {under("^orders$", `{"max-length":50}`), byKey, ""},

		"a shared limit":      {under("^orders", `{"max-length":50}`), byDefault, "has a length limit"},
		"a refusing limit":    {under("dead", `{"max-length-bytes":50,"overflow":"reject-publish"}`), byKey, "has a length limit"},
		"a declared limit":    {gap.withQueue("orders.dead", `"x-max-length":50`), byKey, "has a length limit"},
		"bound by its name":   {gap, byName, "other queues"},
		"by its name as well": {gap, byKey + "," + byName, "other queues"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, cfg := newAPI(t, "")
				c.serve(a)
				a.answer(ordersPath+"/bindings", says("["+c.incoming+"]"))
				_, g, _ := run(t, cfg)
				v := g.Verdict()

				must.Equal(t, "may bind", c.obstacle == "", v.RetryGap.MayBind())
				must.Contain(t, v.DroppedRetries().Remedy.String(), c.obstacle)
			})
		})
	}
}
