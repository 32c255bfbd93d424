package forward

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAMessageIsSentAgainOnlyIfTheServiceCannotHaveHandledItOrAsksForIt(t *testing.T) {
	const (
		apache500 = "<html><head>\n<title>500 Internal Server Error</title>\n</head><body>\n<h1>Internal Server Error</h1>"
		haproxy   = "<html><body><h1>503 Service Unavailable</h1>\nNo server is available to handle this request."
		nginx503  = "<center><h1>503 Service Temporarily Unavailable</h1></center>\r\n<hr><center>nginx</center>"
		toOrder   = "Location: /orders/17\r\n"
		toLogin   = "Location: /login?next=/orders\r\n"
		almost    = -time.Millisecond
	)

	policy := func(policy UnknownPolicy) func(*Config) { return func(c *Config) { c.OnUnknown = policy } }
	lookup := func(c *Config) {
		c.OnUnknown = UnknownLookup
		c.LookupURL = "http://127.0.0.1:1/orders/{id}"
	}
	search := func(c *Config) {
		lookup(c)
		c.LookupText = `"{id}"`
		c.HealthPath = "/me"
	}
	listed := func(c *Config) {
		c.StatusFail = Statuses{{500, 500}}
		c.StatusDefer = Statuses{{503, 503}}
	}
	listedWithSearch := func(c *Config) {
		listed(c)
		search(c)
	}
	longWork := func(c *Config) { c.WorkMax, c.Silence = time.Hour, time.Minute }
	listedWithTable := func(c *Config) {
		listed(c)
		c.OnUnknown = UnknownTable
	}
	failText := func(c *Config) {
		c.StatusDone = Statuses{{200, 200}}
		c.FailText = "sorry"
	}

	for name, c := range map[string]struct {
		change       func(*Config)
		after        time.Duration
		status       int
		header, body string

		want Outcome
		why  Why // if it is not the status or Delivery-Action
	}{
		"a prompt 500":                 {status: 500, want: Unknown, why: WhyServerError},
		"a prompt 408":                 {status: 408, want: Unknown, why: WhyServerError},
		"a prompt 502":                 {status: 502, want: Unknown, why: WhyGateway},
		"a listed 500":                 {change: listed, status: 500, want: Fail},
		"a late listed 500":            {change: listed, after: 30 * time.Second, status: 500, want: Fail},
		"a 500 that is named":          {status: 500, header: "Delivery-Action: fail\r\n", want: Fail},
		"a 500 under retry":            {change: policy(UnknownRetry), status: 500, want: Fail},
		"a prompt 500 with a table":    {change: policy(UnknownTable), after: 10*time.Second + almost, status: 500, want: Fail},
		"a late 500 with a table":      {change: policy(UnknownTable), after: 10 * time.Second, status: 500, want: Unknown, why: WhyLate},
		"a 500 with long work":         {change: longWork, status: 500, want: Fail},
		"a prompt 404":                 {after: 10*time.Second + almost, status: 404, want: Fail},
		"a late 404":                   {after: 10 * time.Second, status: 404, want: Unknown, why: WhyLate},
		"a 406":                        {status: 406, want: Unknown, why: WhyNotAcceptable},
		"a 406 with a lookup":          {change: lookup, status: 406, want: Unknown, why: WhyNotAcceptable},
		"a 406 with an inbox":          {change: policy(UnknownRetry), status: 406, want: Reject},
		"a listed 406":                 {change: func(c *Config) { c.StatusReject = Statuses{{406, 406}} }, status: 406, want: Reject},
		"a 409":                        {status: 409, want: Reject},
		"a 409 with Retry-After":       {status: 409, header: "Retry-After: 5\r\n", want: Defer},
		"the same with other lists":    {change: listed, status: 409, header: "Retry-After: 5\r\n", want: Defer},
		"a 409 with long work":         {change: longWork, status: 409, want: Defer},
		"a prompt 429":                 {after: 10*time.Second + almost, status: 429, want: Defer},
		"a late 429":                   {after: 10 * time.Second, status: 429, want: Unknown, why: WhyLate},
		"a prompt 503":                 {after: 2*time.Second + almost, status: 503, want: Defer},
		"a late 503":                   {after: 2 * time.Second, status: 503, want: Unknown, why: WhyLate},
		"a 503 with Retry-After":       {after: 9 * time.Second, status: 503, header: "Retry-After: 5\r\n", want: Defer},
		"a late 503 with Retry-After":  {after: 12 * time.Second, status: 503, header: "Retry-After: 5\r\n", want: Unknown, why: WhyLate},
		"a proxy without a backend":    {after: 30 * time.Second, status: 503, body: haproxy, want: Defer},
		"Envoy, not connected":         {after: 5 * time.Second, status: 503, body: "no healthy upstream", want: Defer},
		"a prompt 503 of nginx":        {status: 503, body: nginx503, want: Defer},
		"nginx's 503 for a timeout":    {after: 30 * time.Second, status: 503, body: nginx503, want: Unknown, why: WhyLate},
		"a form's 303":                 {status: 303, header: toOrder, want: Unknown, why: WhyFormRedirect},
		"a form's 302":                 {status: 302, header: toOrder, want: Unknown, why: WhyFormRedirect},
		"a redirect to a login":        {status: 302, header: toLogin, want: Unknown, why: WhyFormRedirect},
		"the same with a table":        {change: policy(UnknownTable), status: 302, header: toLogin, want: Fail},
		"a form's 302 with a table":    {change: policy(UnknownTable), status: 302, header: toOrder, want: Unknown, why: WhyFormRedirect},
		"a redirect of the request":    {status: 308, header: toOrder, want: Fail},
		"a 302 that is no success":     {change: failText, status: 302, header: toOrder, want: Unknown, why: WhyFormRedirect},
		"a 302 under retry":            {change: policy(UnknownRetry), status: 302, header: toOrder, want: Fail},
		"a late rejection":             {after: 30 * time.Second, status: 422, want: Reject},
		"a prompt 400":                 {after: 10*time.Second + almost, status: 400, want: Reject},
		"a late 400":                   {after: 10 * time.Second, status: 400, want: Unknown, why: WhyLate},
		"a late 400 that is named":     {after: 30 * time.Second, status: 400, header: "Delivery-Action: reject\r\n", want: Reject},
		"a late 400 with a lookup":     {change: lookup, after: 30 * time.Second, status: 400, want: Reject},
		"a late success":               {after: 30 * time.Second, status: 200, want: Done},
		"a late Delivery-Action":       {after: 30 * time.Second, status: 503, header: "Delivery-Action: defer\r\n", want: Defer},
		"a web server's 500":           {status: 500, body: apache500, want: Unknown, why: WhyStock500},
		"the same, named by a header":  {status: 500, header: "Delivery-Action: fail\r\n", body: apache500, want: Fail},
		"the same, listed":             {change: listed, status: 500, body: apache500, want: Unknown, why: WhyStock500},
		"the same, with long work":     {change: longWork, status: 500, body: apache500, want: Unknown, why: WhyStock500},
		"the same, listed, a table":    {change: listedWithTable, status: 500, body: apache500, want: Fail},
		"the same, under retry":        {change: policy(UnknownRetry), status: 500, body: apache500, want: Fail},
		"a late listed 503":            {change: listed, after: 30 * time.Second, status: 503, want: Defer},
		"a late 503 under retry":       {change: policy(UnknownRetry), after: 30 * time.Second, status: 503, want: Defer},
		"a late 503 with a table":      {change: policy(UnknownTable), after: 5 * time.Second, status: 503, want: Unknown, why: WhyLate},
		"a prompt fail text":           {change: failText, status: 200, body: "sorry", want: Fail, why: WhyFailText},
		"a late fail text":             {change: failText, after: time.Minute / 2, status: 200, body: "sorry", want: Unknown, why: WhyLate},
		"a prompt 500 with a lookup":   {change: lookup, status: 500, want: Unknown, why: WhyServerError},
		"a prompt 500 with a search":   {change: search, status: 500, want: Unknown, why: WhyServerError},
		"a prompt 520 with a search":   {change: search, status: 520, want: Unknown, why: WhyServerError},
		"a prompt 503 with a search":   {change: search, status: 503, want: Defer},
		"a listed 500 with a search":   {change: listedWithSearch, status: 500, want: Fail},
		"a slow listed 503, searching": {change: listedWithSearch, after: 10 * time.Second, status: 503, want: Unknown, why: WhyLate},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				changes := []func(*Config){policy(UnknownDeadLetter)}
				if c.change != nil {
					changes = append(changes, c.change)
				}

				client := newPipeClient(t, func(e pipeExchange) {
					_, _ = io.Copy(io.Discard, e.body) //nolint:errcheck // the result shows a broken exchange
					time.Sleep(c.after)
					e.send(fmt.Sprintf("HTTP/1.1 %d %s\r\n%sContent-Length: %d\r\n\r\n%s",
						c.status, http.StatusText(c.status), c.header, len(c.body), c.body))
				}, changes...)

				result := client.Post(t.Context(), &Request{Attempt: 1})

				wantEqual(t, "outcome", c.want, result.Outcome)
				why := result.Why
				if slices.Contains([]Why{WhyStatus, WhyListed, WhyNamed, WhyRetryAfter}, why) {
					why = 0
				}
				wantEqual(t, "the reason", c.why, why)
				wantEqual(t, "has an error", why != 0 && why != WhyGateway, result.Err != nil)

				isDeferral := c.status == http.StatusTooManyRequests || c.status == http.StatusServiceUnavailable
				wantEqual(t, "is a late deferral", why == WhyLate && isDeferral, result.IsLateDeferral)
			})
		})
	}
}

func TestARedirectIsAFailureOnlyIfTheHealthPathIsSentToTheSamePage(t *testing.T) {
	const login = "/accounts/login/"

	for name, c := range map[string]struct {
		status   int // of the health path
		location string
		passes   Statuses
		want     Outcome
	}{
		"the login has ended":             {status: 302, location: login + "?next=/health", want: Fail},
		"a form leads to the login":       {status: 200, want: Unknown},
		"a session ends after the saving": {status: 302, location: "/expired/", want: Unknown},
		"any other denial":                {status: 401, location: login, want: Unknown},
		"a sound health path leads there": {status: 302, location: login, passes: Statuses{{302, 302}}, want: Unknown},
	} {
		server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				http.Redirect(w, r, login+"?next=/orders", http.StatusFound)
				return
			}
			w.Header().Set("Location", c.location)
			w.WriteHeader(c.status)
		})
		client := newTestClient(t, server.URL, func(cfg *Config) {
			cfg.OnUnknown = UnknownDeadLetter
			cfg.HealthPath = "/health"
			cfg.HealthStatus = c.passes
		})

		wantEqual(t, name, c.want, client.Post(t.Context(), &Request{}).Outcome)
	}
}

func TestAJSONRequestAsksForJSONUnlessSomethingReliesOnTheUsualAnswer(t *testing.T) {
	order := Request{Body: []byte(`{"order":1}`)}

	for name, c := range map[string]struct {
		change  func(*Config)
		request Request
		want    []string
	}{
		"by default":        {unchanged, order, []string{acceptJSON}},
		"a type of JSON":    {unchanged, Request{ContentType: "application/cloudevents+json"}, []string{acceptJSON}},
		"XML":               {unchanged, Request{Body: []byte("<order/>")}, nil},
		"a header of yours": {func(c *Config) { c.Headers = "accept: text/html" }, order, []string{"text/html"}},
		"an empty header":   {func(c *Config) { c.Headers = "Accept:" }, order, nil},
		"a done text":       {func(c *Config) { c.DoneText = "Thanks" }, order, nil},
		"a fail text":       {func(c *Config) { c.FailText = "Sorry" }, order, nil},
		"a redirect counts": {listingDone(303), order, nil},
		"a reply":           {unchanged, Request{Body: order.Body, KeepAnswer: true}, nil},
	} {
		client := newTestClient(t, "http://127.0.0.1:1/", c.change)
		wantEqual(t, name, c.want, headersOf(client, &c.request)["Accept"])
	}
}

func TestARedirectLeadsToTheSamePageOnlyWithTheSameHostAndRoute(t *testing.T) {
	for _, c := range []struct {
		post, health string
		want         bool
	}{
		{"/", "/", true},
		{"/index.php?action=login&back=/orders", "/index.php?action=login&back=/health", true},
		{"https://sso.test/authorize?state=1", "https://sso.test/authorize?state=2", true},
		{"/index.php?action=view&id=7", "/index.php?action=login", false},
		{"/", "https://sso.test/", false},
		{"", "", false},
	} {
		wantEqual(t, c.post+" and "+c.health, c.want, isSamePage(c.post, c.health))
	}
}

func TestARequestWithoutACompleteAnswerHasItsReason(t *testing.T) {
	for want, answer := range map[Why]func(pipeExchange){
		WhyBroken:     func(pipeExchange) {},
		WhyTimeout:    func(e pipeExchange) { <-e.over },
		WhyNotHTTP:    func(e pipeExchange) { e.send("hello\r\n\r\n") },
		WhyIncomplete: func(e pipeExchange) { e.send("HTTP/1.1 101 Switching Protocols\r\n\r\n") },
	} {
		synctest.Test(t, func(t *testing.T) {
			result := newPipeClient(t, answer).Post(t.Context(), &Request{})

			checkOutcome(t, result, Unknown)
			wantEqual(t, "the reason", want, result.Why)
		})
	}
}
