package services

import "testing"

// TestServersBehindStockVarnish: without the manual's subroutines, Varnish answers 503 for a crash, and pipes unknown methods.
func TestServersBehindStockVarnish(t *testing.T) {
	t.Parallel()
	stock := varnishRecipe.with(
		edit{"return (pass);", ""},
		edit{`set bereq.http.Connection = "close";`, ""},
		edit{"set beresp.status = 502;", ""},
	)

	for name, settings := range map[string]env{
		"health-path":    nil,
		"no-health-path": noHealthPath,
	} {
		t.Run("varnish/recipe-ignored-with-"+name, func(t *testing.T) { stock.testKilledAndAway(t, settings) })
	}
}
