package forward

import (
	"net/http"
	"testing"
	"time"
)

// wantOutcome is the table of docs/5-reference/http.md, written independently of the code.
func wantOutcome(status int) Outcome {
	switch status {
	case 425, 429, 503:
		return Defer
	case 401, 403, 404, 405, 421:
		return Fail
	case 302, 303, 406, 408, 499:
		return Unknown
	}
	return map[int]Outcome{1: Unknown, 2: Done, 3: Fail, 4: Reject, 5: Unknown}[status/100]
}

// wantOutcomeOfHandler is wantOutcome for a handler with an inbox, or for long work.
func wantOutcomeOfHandler(status int) Outcome {
	switch {
	case status == 406:
		return Reject
	case status == 409:
		return Defer
	case status == 302, status == 303, status == 408, status == 500, status == 501, status >= 505:
		return Fail
	}
	return wantOutcome(status)
}

func TestAHandlerWrittenForRabbitonceIsBelieved(t *testing.T) {
	for name, config := range map[string]Config{
		"retry":     {OnUnknown: UnknownRetry},
		"table":     {OnUnknown: UnknownTable},
		"long work": {OnUnknown: UnknownDeadLetter, WorkMax: time.Hour},
	} {
		for status := lowestStatus; status <= highestStatus; status++ {
			want := wantOutcomeOfHandler(status)
			if status == http.StatusNotAcceptable && config.LongWork() { // which needs no inbox
				want = Unknown
			}

			if got := config.OutcomeOf(status); got != want {
				t.Errorf("with %s, %d is %s, want %s", name, status, got, want)
			}
		}
	}
}

func TestListing500AsAFailureChangesNoOtherStatus(t *testing.T) {
	config := Config{OnUnknown: UnknownDeadLetter, StatusFail: Statuses{{500, 500}}}

	for status := lowestStatus; status <= highestStatus; status++ {
		want := wantOutcome(status)
		if status == 500 {
			want = Fail
		}
		if got := config.OutcomeOf(status); got != want {
			t.Errorf("%d is %s, want %s", status, got, want)
		}
	}
}

// classify returns the outcome and the delay of a prompt answer without a body.
func classify(config *Config, status int, header http.Header) (Outcome, time.Duration) {
	p := &post{client: &Client{config: *config}, request: &Request{}}
	p.noteAnswer(status, header, nil)
	return p.seen.Outcome, p.seen.RetryAfter
}

func classifyByDefault(status int, header http.Header) (Outcome, time.Duration) {
	return classify(new(Config), status, header)
}

func TestClassifyEveryStatus(t *testing.T) {
	for status := 100; status <= 599; status++ {
		got, wait := classifyByDefault(status, http.Header{})
		if want := wantOutcome(status); got != want || wait != 0 {
			t.Errorf("classify(%d) = %s, %s, want %s, 0s", status, got, wait, want)
		}
	}
	for _, status := range []int{0, 99, 600, 999} {
		if got, _ := classifyByDefault(status, http.Header{}); got != Unknown {
			t.Errorf("classify(%d) = %s, want unknown", status, got)
		}
	}
}

func TestClassifyDeliveryAction(t *testing.T) {
	cases := []struct {
		status int
		action string
		want   Outcome
	}{
		{500, "done", Done},
		{200, "defer", Defer},
		{200, "fail", Fail},
		{200, "reject", Reject},
		{502, "reject", Reject},
		{504, " Done\t", Done},
		{200, "REJECT", Reject},
		{200, "unknown", Done},
		{200, "unreachable", Done},
		{500, "", Unknown},
		{500, "fail", Fail},
		{400, "do it", Reject},
		{700, "done", Done},
	}
	for _, c := range cases {
		h := http.Header{"Delivery-Action": {c.action}}
		if got, _ := classifyByDefault(c.status, h); got != c.want {
			t.Errorf("classify(%d, %q) = %s, want %s", c.status, c.action, got, c.want)
		}
	}
}

func TestClassifyRetryAfter(t *testing.T) {
	now := time.Date(2025, 3, 1, 12, 0, 0, 0, time.UTC)
	cases := map[string]time.Duration{
		"":                                 0,
		"0":                                0,
		"7":                                7 * time.Second,
		" 7 ":                              7 * time.Second,
		"3600":                             time.Hour,
		"3601":                             time.Hour,
		"4294967295":                       time.Hour,
		"99999999999999999999999999":       time.Hour,
		"-5":                               0,
		"1.5":                              2 * time.Second,
		"20.0":                             20 * time.Second,
		"0.493":                            time.Second,
		"20, 20":                           20 * time.Second,
		"1m30s":                            90 * time.Second,
		"-5s":                              0,
		"NaN":                              0,
		"1740830430":                       30 * time.Second,
		"1740830399":                       0,
		"2025-03-01T12:00:30.000Z":         30 * time.Second,
		"Sat, 1 Mar 2025 12:00:30 GMT":     30 * time.Second,
		"Sat, 01 Mar 2025 12:00:30 UTC":    30 * time.Second,
		"Sat, 01 Mar 2025 13:00:30 +0100":  30 * time.Second,
		"soon":                             0,
		"Sat, 01 Mar 2025 12:00:30 GMT":    30 * time.Second,
		"Saturday, 01-Mar-25 12:00:30 GMT": 30 * time.Second,
		"Sat, 01 Mar 2025 11:59:30 GMT":    0,
		"Sat, 01 Mar 2125 12:00:30 GMT":    time.Hour,
	}
	for value, want := range cases {
		h := http.Header{"Retry-After": {value}}
		wantEqual(t, "Retry-After "+value, want, ParseRetryAfter(h, now))

		outcome, _ := classifyByDefault(503, h)
		wantEqual(t, "the outcome with Retry-After "+value, Defer, outcome)
	}
}

func TestClassifyRetryAfterOnlyWithDefer(t *testing.T) {
	h := http.Header{"Retry-After": {"7"}}
	for _, status := range []int{200, 302, 400, 500, 502} {
		if _, wait := classifyByDefault(status, h); wait != 0 {
			t.Errorf("classify(%d) waits %s, want 0s", status, wait)
		}
	}
	h.Set("Delivery-Action", "defer")
	if _, wait := classifyByDefault(200, h); wait != 7*time.Second {
		t.Errorf("with Delivery-Action: defer waits %s, want 7s", wait)
	}
}

func TestOutcomeNames(t *testing.T) {
	var names []string
	for _, o := range Outcomes() {
		names = append(names, o.String())
	}
	want := []string{"done", "defer", "fail", "reject", "unknown", "unreachable", "accepted"}
	wantEqual(t, "names", want, names)
	wantEqual(t, "a value outside the set", "unknown", Outcome(200).String())
	var zero Outcome
	if zero != Unknown {
		t.Errorf("zero value is %s, want unknown", zero)
	}
}

func TestRetryAfterDefersA403ButNoListedStatus(t *testing.T) {
	header := http.Header{"Retry-After": {"60"}}

	outcome, wait := classifyByDefault(http.StatusForbidden, header)
	wantEqual(t, "by default", Defer, outcome)
	wantEqual(t, "the wait", time.Minute, wait)

	otherDeferrals := &Config{StatusDefer: Statuses{{429, 429}}}
	outcome, _ = classify(otherDeferrals, http.StatusForbidden, header)
	wantEqual(t, "with FORWARD_STATUS_DEFER", Fail, outcome)

	allUnknown := &Config{StatusUnknown: Statuses{{lowestStatus, highestStatus}}}
	for status := lowestStatus; status <= highestStatus; status++ {
		if outcome, _ := classify(allUnknown, status, header); outcome != Unknown {
			t.Errorf("status %d is listed as unknown, but counts as %s", status, outcome)
		}
	}
}
