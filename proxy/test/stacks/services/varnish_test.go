//go:build stacks

package services

import (
	"testing"

	"rabbitonce/proxy/test/kit/must"
)

// TestServersBehindStockVarnish: without the manual's subroutines, Varnish answers 503 for a crash, and pipes unknown methods.
func TestServersBehindStockVarnish(t *testing.T) {
	t.Parallel()
	stock := varnishRecipe.with(
		edit{"return (pass);", ""},
		edit{`set bereq.http.Connection = "close";`, ""},
		edit{"set beresp.do_stream = false;", ""},
		edit{"set beresp.status = 502;", ""},
	)

	for name, settings := range map[string]env{
		"health-path":    nil,
		"no-health-path": noHealthPath,
	} {
		t.Run("varnish/recipe-ignored-with-"+name, func(t *testing.T) { stock.testKilledAndAway(t, settings) })
	}

	// A race in Varnish decides whether it truncates such an answer or replaces it by a 503.
	t.Run("varnish/recipe-ignored-with-broken-bodies", func(t *testing.T) {
		t.Parallel()
		s := stock.start(t, retryPolicy, env{
			"FORWARD_TIMEOUT":     timeLimit.String(),
			"FORWARD_BRAKE_AFTER": "0", // every first attempt breaks on purpose, and the brake would try them one by one
		})

		for range 40 {
			publishing("break-chunks", "{}")(s)
		}

		must.Equal(t, "harm", harm{}, s.harm())
	})
}
