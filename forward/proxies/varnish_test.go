package proxies

import (
	"net/http"
	"testing"
)

func TestBothOfVarnishsPagesForABrokenRequestAreAmbiguous(t *testing.T) {
	page := func(reason string) string {
		return "<h1>Error 503 " + reason + "</h1>\n    <p>" + reason + "</p>\n    <h3>Guru Meditation:</h3>\n"
	}

	for body, want := range map[string]bool{
		page("Backend fetch failed"):             true,
		page("Service Unavailable"):              true,
		page("Maintenance"):                      false,
		"<h1>Error 503 Service Unavailable</h1>": false, // a service's own page
	} {
		if got := IsAmbiguous503(http.StatusServiceUnavailable, []byte(body)); got != want {
			t.Errorf("%q: ambiguous is %t, want %t", body, got, want)
		}
	}
}
