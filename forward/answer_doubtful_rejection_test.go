package forward

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// rejectingUnlessFound gives a configuration a search, and lists 200 and 500 twice.
func rejectingUnlessFound(cfg *Config) {
	cfg.OnUnknown = UnknownLookup
	cfg.LookupURL = "http://127.0.0.1:1/search?q={mark}"
	cfg.LookupText = "{mark}"
	cfg.HealthPath = "/health"
	cfg.Headers = "X-Ref: {mark}\nX-Token: hunter2"
	cfg.DoneText = `"result"`
	cfg.StatusDone = Statuses{{200, 200}}
	cfg.StatusUnknown = Statuses{{499, 599}}
	cfg.StatusReject = Statuses{{200, 200}, {400, 400}, {500, 500}}
}

func TestOnlyASearchLetsARejectionShareItsStatus(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Config)
		want   string // in the problems; "" for none
	}{
		"with the done text": {func(*Config) {}, ""},
		"with the fail text": {func(c *Config) { c.DoneText, c.FailText = "", "errors" }, ""},
		"with neither text":  {func(c *Config) { c.DoneText = "" }, "and with FORWARD_DONE_TEXT or FORWARD_FAIL_TEXT"},
		"without a search":   {func(c *Config) { c.LookupText = "" }, "FORWARD_STATUS_UNKNOWN: remove it from one of them. Both may"},
		"a gateway's status": {func(c *Config) { c.StatusReject = Statuses{{500, 504}} }, "FORWARD_STATUS_REJECT contains 501, and so"},
		"in a third list":    {func(c *Config) { c.StatusFail = Statuses{{500, 500}} }, "FORWARD_STATUS_FAIL contains 500, and so"},
	} {
		cfg := Config{Timeout: time.Minute}
		rejectingUnlessFound(&cfg)
		c.change(&cfg)

		problems := cfg.checkStatuses()
		if got := fmt.Sprint(problems); !strings.Contains(got, c.want) || (c.want == "") != (len(problems) == 0) {
			t.Errorf("%s: the problems are %s, want %q", name, got, c.want)
		}
	}
}

func TestAnOverlapOfListsIsNotBlamedOnTheDoneText(t *testing.T) {
	var cfg Config
	rejectingUnlessFound(&cfg)
	cfg.LookupText = ""

	wantEqual(t, "problems", "[]", fmt.Sprint(cfg.checkDoneText()))
}

func TestADoubtfulRejectionIsAnUnknownOutcome(t *testing.T) {
	const nginx = "<html><center><h1>500 Internal Server Error</h1></center>\r\n<hr><center>nginx</center></html>"
	withFailText := func(c *Config) { c.DoneText, c.FailText = "", `"error"` }

	for name, c := range map[string]struct {
		status   int
		body     string
		change   func(*Config)
		outcome  Outcome
		doubtful bool
	}{
		"a success":             {200, `{"result":1}`, nil, Done, false},
		"without the done text": {200, `{"error":1}`, nil, Unknown, true},
		"with the fail text":    {200, `{"error":1}`, withFailText, Unknown, true},
		"without the fail text": {200, `{"result":1}`, withFailText, Done, false},
		"a fault":               {500, "<Fault/>", nil, Unknown, true},
		"a proxy's page":        {500, nginx, nil, Unknown, false},
		"a gateway's error":     {504, "", nil, Unknown, false},
		"not listed":            {500, "<Fault/>", func(c *Config) { c.StatusReject = nil }, Unknown, false},
		"a form's error page":   {200, "no title", func(c *Config) { c.StatusDone = Statuses{{201, 201}} }, Reject, false},
		"the search is off":     {200, `{"error":1}`, func(c *Config) { c.OnUnknown = UnknownDeadLetter }, Unknown, false},
		"listed only once":      {500, "<Fault/>", func(c *Config) { c.StatusUnknown = nil }, Reject, false},
	} {
		t.Run(name, func(t *testing.T) {
			server := newHTTPServer(t, answerWith(c.status, "", c.body))
			changes := []func(*Config){rejectingUnlessFound}
			if c.change != nil {
				changes = append(changes, c.change)
			}
			client := newTestClient(t, server.URL, changes...)

			result := client.Post(t.Context(), &Request{IdempotencyKey: "a", RecordKey: "a"})

			wantEqual(t, "outcome", c.outcome, result.Outcome)
			wantEqual(t, "doubtful", c.doubtful, client.config.IsDoubtfulRejection(result))
		})
	}
}

func TestTheCauseBehindATracebackIsKept(t *testing.T) {
	const cause = `"message":"The quantity of \"Café\" must be positive"}}`
	byFailText := func(c *Config) { c.DoneText, c.FailText = "", `"error"` }
	byDoneText := func(*Config) {}
	withoutSearch := func(c *Config) { c.OnUnknown, c.StatusReject = UnknownDeadLetter, nil }

	for name, c := range map[string]struct {
		status int
		frame  string
		change func(*Config)
	}{
		"without the done text": {200, `File \"sale.py\"\n`, byDoneText},
		"with the fail text":    {200, `File \"sale.py\"\n`, byFailText},
		"an error status":       {500, `File \"sale.py\"\n`, byDoneText},
		"the safe minimum":      {400, `File \"sale.py\"\n`, withoutSearch},
		"escapes at the cut":    {200, `\u00e9\\`, byDoneText},
		"letters at the cut":    {200, `€é`, byDoneText},
		"secrets at the cut":    {200, `hunter2`, byDoneText},
	} {
		t.Run(name, func(t *testing.T) {
			body := `{"error":{"debug":"Traceback ` + strings.Repeat(c.frame, 1000) + ` ValueError",` + cause
			server := newHTTPServer(t, answerWith(c.status, "", body))
			client := newTestClient(t, server.URL, rejectingUnlessFound, c.change)

			response := client.Post(t.Context(), &Request{IdempotencyKey: "a", RecordKey: "a"}).Response()

			got := string(response)
			keepsBothEnds := strings.Contains(got, `"Traceback `) && strings.HasSuffix(got, ` ValueError",`+cause)
			if !keepsBothEnds || !json.Valid(response) || !utf8.Valid(response) || strings.Contains(got, "hun") {
				t.Errorf("the response is %s, want valid JSON with both ends and no secret", got)
			}
		})
	}
}
