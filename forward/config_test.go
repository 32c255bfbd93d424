package forward

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/sethvargo/go-envconfig"
)

func TestConfigDefaults(t *testing.T) {
	var got Config
	err := envconfig.ProcessWith(context.Background(), &envconfig.Config{
		Target:   &got,
		Lookuper: envconfig.MapLookuper(map[string]string{"FORWARD_URL": "http://app/"}),
	})
	must(t, err)
	want := Config{URL: "http://app/", Timeout: time.Minute, Concurrency: 4, UnknownMax: 3, IdempotencyKey: KeyPlain, ContentType: "auto"}
	want.OnUnknown = UnknownDeadLetter
	want.Silence = 5 * time.Minute
	want.Method = "POST"
	wantEqual(t, "defaults", want, got)
	if problems := got.Validate(); len(problems) > 0 {
		t.Errorf("defaults have problems: %v", problems)
	}
}

func TestConfigValidate(t *testing.T) {
	const noID = "FORWARD_LOOKUP_URL has no {id}: it must identify one message, like http://localhost:8080/payments/{id}; " +
		"for a search, set FORWARD_LOOKUP_TEXT"
	const unknownPlaceholder = "FORWARD_HEADERS: A has a placeholder that does not exist: " +
		"use {queue}, {id}, {routing-key}, {type}, {message-id}, {correlation-id}, {header:NAME}, {json:/POINTER}, {mark} or {hash}"

	cases := map[string]struct {
		change func(*Config)
		want   []string
	}{
		"fine":             {func(*Config) {}, nil},
		"fine, health":     {func(c *Config) { c.HealthPath = "/healthz?full=1" }, nil},
		"dead letter":      {func(c *Config) { c.OnUnknown, c.UnknownMax = UnknownDeadLetter, 0 }, nil},
		"lookup":           {func(c *Config) { c.OnUnknown = "lookup" }, []string{"FORWARD_LOOKUP_URL is missing: FORWARD_ON_UNKNOWN=lookup needs it, like http://localhost:8080/payments/{id}"}},
		"lookup, fine":     {func(c *Config) { c.OnUnknown, c.LookupURL = "lookup", "http://app/{queue}/{id}" }, nil},
		"lookup, no id":    {func(c *Config) { c.LookupURL = "http://app/{queue}" }, []string{noID}},
		"lookup, by type":  {func(c *Config) { c.LookupURL = "http://app/{type}/{id}" }, []string{"FORWARD_LOOKUP_URL has the placeholder {type}: only {id} and {queue} are available in a lookup"}},
		"lookup, no URL":   {func(c *Config) { c.LookupURL = "app/{id}" }, []string{"FORWARD_LOOKUP_URL " + errURLSyntax.Error()}},
		"rate":             {func(c *Config) { c.Rate = -1 }, []string{"FORWARD_RATE is -1: set requests per second (at least 0.002), or leave it unset for no limit"}},
		"key":              {func(c *Config) { c.IdempotencyKey = "Quoted" }, []string{`FORWARD_IDEMPOTENCY_KEY is "Quoted": set plain or quoted`}},
		"content type":     {func(c *Config) { c.ContentType = "json" }, []string{`FORWARD_CONTENT_TYPE is "json": set auto or a media type such as application/json`}},
		"CA, missing":      {func(c *Config) { c.CAFile = "nowhere.pem" }, []string{"FORWARD_TLS_CA_FILE: read file: open nowhere.pem: no such file or directory"}},
		"CA, something":    {func(c *Config) { c.CAFile = "config.go" }, []string{"FORWARD_TLS_CA_FILE: config.go contains no PEM certificate"}},
		"status, twice":    {func(c *Config) { c.StatusDone, c.StatusReject = Statuses{{200, 299}, {409, 409}}, Statuses{{400, 499}} }, []string{"FORWARD_STATUS_DONE contains 409, and so does FORWARD_STATUS_REJECT: remove it from one of them"}},
		"headers, no line": {func(c *Config) { c.Headers = "A: b\nsecret" }, []string{`FORWARD_HEADERS has an invalid line 2: write one "Name: value" per line`}},
		"headers, ours":    {func(c *Config) { c.Headers = "Delivery-Attempt: 1" }, []string{"FORWARD_HEADERS sets Delivery-Attempt, which has a prefix that is reserved for rabbitonce"}},
		"headers, kept":    {func(c *Config) { c.Headers = "Connection: keep-alive" }, []string{"FORWARD_HEADERS sets Connection, which belongs to the connection and not to the message"}},
		"headers, closed":  {func(c *Config) { c.Headers = "connection: {id}" }, []string{"FORWARD_HEADERS sets connection, which belongs to the connection and not to the message"}},
		"headers, twice":   {func(c *Config) { c.Headers = "A: b\na: c" }, []string{"FORWARD_HEADERS sets a twice: keep one line"}},
		"headers, unknown": {func(c *Config) { c.Headers = "A: {routingkey}" }, []string{unknownPlaceholder}},
		"headers, bytes":   {func(c *Config) { c.Headers = "A: s\x01cret" }, []string{"FORWARD_HEADERS sets A to a value with characters that HTTP cannot carry: percent-encode them"}},
		"headers, host":    {func(c *Config) { c.Headers = "Host: a b/c" }, []string{"FORWARD_HEADERS sets Host to an invalid value: use a host name with an optional port, the same for all messages"}},
		"health":           {func(c *Config) { c.HealthPath = "healthz" }, []string{errHealthPath.Error()}},
		"health, host":     {func(c *Config) { c.HealthPath = "//other/healthz" }, []string{errHealthPath.Error()}},
		"health, #":        {func(c *Config) { c.HealthPath = "/healthz#" }, []string{errHealthPath.Error()}},
		"all at once": {func(c *Config) { *c = Config{HealthPath: "x", Concurrency: -1, Timeout: -time.Second, UnknownMax: -1} }, []string{
			"FORWARD_URL " + errURLMissing.Error(),
			errHealthPath.Error(),
			"FORWARD_TIMEOUT is -1s: set a positive duration with a unit, such as 60s",
			"FORWARD_CONCURRENCY is -1: set it to 1 or more",
			`FORWARD_ON_UNKNOWN is "": set retry, deadletter, lookup or table`,
			"FORWARD_UNKNOWN_MAX is -1: set it to 0 or more",
		}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			cfg := Config{URL: "http://app/", Timeout: time.Minute, Concurrency: 4, OnUnknown: UnknownRetry, UnknownMax: 3}
			c.change(&cfg)
			var got []string
			for _, problem := range cfg.Validate() {
				got = append(got, problem.Error())
			}
			wantEqual(t, "problems", c.want, got)
			if _, err := New(cfg, "q"); (err != nil) != (len(c.want) > 0) {
				t.Errorf("New: %v", err)
			}
		})
	}
}

func TestNewChecksQueueName(t *testing.T) {
	cfg := Config{URL: "http://app/{queue}", Timeout: time.Minute, Concurrency: 4, OnUnknown: UnknownRetry}
	if _, err := New(cfg, ".."); err == nil || !strings.HasPrefix(err.Error(), "FORWARD_URL ") {
		t.Errorf("New with queue ..: %v, want it refused", err)
	}
}
