package forward

import (
	"strings"
	"testing"
)

func TestTheResponseBeginsWithTheCause(t *testing.T) {
	head := "<!DOCTYPE html><title>New &amp; old</title><style>" + strings.Repeat("a{}", 3000) + "</style><body class=error>"
	menu := strings.Repeat("<li><a href=/>Home</a>", 500)

	for name, c := range map[string]struct {
		status             int
		header, body, want string
	}{
		"a redirect":       {303, "Location: /ticket/15?token=x", "", "redirect to /ticket/15"},
		"a marked error":   {200, "", head + menu + `<div id=warning><b>Warning</b>: no summary</div>`, "New & old: Warning: no summary\n| Home"},
		"after a banner":   {400, "", head + `<p role=alert>Update!<p class=errorlist>No title`, "New & old: No title Update!\n"},
		"shown twice":      {200, "", head + `<p class=error>A<p>B<p class=error>A`, "New & old: A\n| B"},
		"hidden errors":    {200, "", head + `<p class=error hidden>A<p class="error d-none">B<p class=error>C`, "New & old: C"},
		"an unmarked one":  {200, "", head + "<nav>" + menu + "</nav>No title", "New & old\n| No title"},
		"a server's error": {500, "", head + `<p class=error>line 3`, "New & old: line 3"},
		"a secret":         {200, "", `<p class=error>Bad token hunter&#50;`, "Bad token ***"},
		"a short page":     {400, "", "<h1>No</h1>", "<h1>No</h1>"},
		"other XML":        {400, "", `<result code="7"/>` + menu, `<result code="7"/>`},
		"a SOAP fault":     {500, "", `<s:Envelope><s:Body><s:Fault><faultstring><![CDATA[n > 5]]></faultstring></s:Fault>`, "n > 5\n<s:Fault>"},
		"endless nesting":  {400, "", strings.Repeat("<div>", 10000), "<div>"},
	} {
		overBothProtocols(t, name, answerWith(c.status, c.header, c.body), func(t *testing.T, url string) {
			client := newTestClient(t, url, func(cfg *Config) {
				cfg.StatusDone = Statuses{{201, 201}}
				cfg.Headers = "X-Token: hunter2"
			})

			got := string(client.Post(t.Context(), &Request{}).Response())
			if !strings.HasPrefix(got, c.want) || len(got) > maxExcerpt || strings.Contains(got, "token=") {
				t.Errorf("the response is %q, want at most 1 KiB that begin with %q", got, c.want)
			}
		})
	}
}
