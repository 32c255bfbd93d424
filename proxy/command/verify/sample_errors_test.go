package verify

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/must"
)

func TestRemedyNamesTheOptionsThatTheURLLacks(t *testing.T) {
	const url = "http://shop/{queue}/{routing_key}/{type}/{type}/{id}?tenant={header:tenant}"

	for want, options := range map[string]Options{
		"set the URL's {queue} with --queue, and {routing_key} with --routing-key, and {type} with --type, " +
			"and {header:tenant} with --header 'tenant: VALUE'. Otherwise ": {URL: url},
		"set the URL's {type} with --type. Otherwise ": {
			URL: url, Environ: []string{"QUEUES=orders"}, RoutingKey: "paid", Headers: map[string]string{"tenant": "a"},
		},
		"": {URL: "http://shop/orders"},
	} {
		remedy := options.sampleRemedy(forward.Result{Status: http.StatusUnprocessableEntity}, true)
		first, _, _ := strings.Cut(remedy, "see the service's log")
		must.Equal(t, "first remedy", want, first)
	}
}

func TestASampleWhoseAnswerLooksLikeAnErrorGetsItsRemedy(t *testing.T) {
	page := forward.Result{Status: http.StatusOK, Why: forward.WhyWebPage, Err: errors.New("the answer is a web page")}

	must.Contain(t, Options{}.sampleRemedy(page, true), "the answer is a web page", "set FORWARD_DONE_TEXT")
}
