//go:build e2e

package service

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// publishFullMessage queues a redelivered message with every property. No replica may be running.
func publishFullMessage(d *fixture.Deployment) {
	d.Helper()
	message := amqp.Publishing{
		MessageId: "Zürich 100%", CorrelationId: "cart-1", Type: "created", AppId: "shop", ReplyTo: "replies",
		ContentType: "application/json", ContentEncoding: "identity", Priority: 3, Timestamp: time.Now(),
		Expiration: "3600000", UserId: "guest", DeliveryMode: amqp.Persistent, Body: []byte(`{"amount": 2490}`),
		Headers: amqp.Table{
			"tenant": "eu", "line_items": []any{1, "two"},
			"traceparent": traceparent, "tracestate": "shop=1", "baggage": "user=7",
		},
	}
	channel, _ := d.OpenChannel()
	d.Must(channel.QueueBind(d.Queue, d.Queue, "amq.direct", false, nil))
	d.Must(channel.PublishWithContext(d.Ctx, "amq.direct", d.Queue, false, false, message))
	d.WaitUnconsumed(1)

	delivery, _, err := channel.Get(d.Queue, false)
	d.Must(err)
	d.Must(delivery.Reject(true))
	d.WaitUnconsumed(1)
}

// The two messages have every described header between them, and no other.
func TestOpenAPISingleMessages(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	routes := http.NewServeMux()
	routes.HandleFunc("POST /messages", respondWith(http.StatusNoContent))
	nextPost := serveDescribed(d, "/messages", routes)

	publishFullMessage(d)
	d.PublishMessages(amqp.Publishing{})
	r := d.Start(fixture.Env{"DEDUP_ON_MISSING_ID": "forward", "FORWARD_WORK_MAX": "1h", "SIDECAR_ADDR": "127.0.0.1:0"})
	first, second := nextPost().request.Header, nextPost().request.Header

	for _, parameter := range loadDescription(t, "handler-api.yaml").Paths.Value("/messages").Post.Parameters {
		name := parameter.Value.Name
		if first.Get(name) == "" && second.Get(name) == "" {
			t.Errorf("%s is described, but was not sent", name)
		}
	}
	wantDescribedStatus(r)
}

func TestOpenAPIGivesEachStatusItsOutcome(t *testing.T) {
	post := loadDescription(t, "handler-api.yaml").Paths.Value("/messages").Post
	for status := 100; status <= 999; status++ {
		outcome := forward.Unknown
		if 200 <= status && status <= 599 {
			outcome = (&forward.Config{OnUnknown: forward.UnknownDeadLetter}).OutcomeOf(status)
		}
		described, _, _ := strings.Cut(*responseFor(post, status).Value.Description, ":")
		must.Equal(t, fmt.Sprint("outcome of ", status), outcome.String(), described)
	}
}

func TestOpenAPIBatches(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	routes := http.NewServeMux()
	routes.HandleFunc("POST /batches", func(w http.ResponseWriter, r *http.Request) {
		var messages, outcomes []map[string]any
		if err := json.NewDecoder(r.Body).Decode(&messages); err != nil {
			t.Error(err)
		}

		for _, message := range messages {
			outcome := map[string]any{"key": message["key"], "outcome": "done"}
			if message["key"] == nil {
				outcome["outcome"], outcome["error"] = "reject", "no key"
			}
			outcomes = append(outcomes, outcome)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(outcomes)
	})
	nextPost := serveDescribed(d, "/batches", routes)

	publishFullMessage(d)
	d.PublishMessages(fixture.Text("binary", "\xff\xd8"), fixture.Text("empty", ""), fixture.Text("", "no ID"))
	r := d.Start(fixture.RetryPolicy, fixture.Env{"FORWARD_BATCH": "10", "DEDUP_ON_MISSING_ID": "forward"})
	r.WaitOutcomes(map[string]float64{"done": 3, "dead_letter": 1})

	sent := ""
	for strings.Count(sent, `"key":`) < 4 {
		sent += string(nextPost().requestBody)
	}
	for field := range loadDescription(t, "handler-api.yaml").Components.Schemas["Message"].Value.Properties {
		must.Contain(t, sent, `"`+field+`":`)
	}
	wantDescribedStatus(r, `"batches"`)
}

func TestOpenAPILookups(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	var lookups atomic.Int32
	routes := http.NewServeMux()
	routes.HandleFunc("POST /messages", respondWith(http.StatusGatewayTimeout))
	routes.HandleFunc("GET /messages/{id}", respondWith(http.StatusNotFound))
	routes.HandleFunc("GET /messages/paid", func(w http.ResponseWriter, _ *http.Request) {
		lookups.Add(1)
		w.Header().Set("Cache-Control", "no-store")
	})
	serveDescribed(d, "/messages", routes)

	lookupURL := d.Defaults["FORWARD_URL"] + "/{id}"
	r := d.Start(fixture.Env{"FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": lookupURL, "FORWARD_TIMEOUT": "2s"})
	d.PublishMessages(fixture.Text("paid", "body"))

	r.WaitCount("rabbitonce_deliveries_total", "done", 1)
	if lookups.Load() == 0 {
		t.Error("the message was not looked up")
	}
}

func TestOpenAPIReports(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	api := loadDescription(t, "sidecar-api.yaml")
	routes := http.NewServeMux()
	routes.HandleFunc("POST /messages", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Delivery-Action", "accepted")
		w.WriteHeader(http.StatusAccepted)
	})
	nextPost := serveDescribed(d, "/messages", routes)
	r := d.Start(fixture.Env{"FORWARD_WORK_MAX": "1h", "SIDECAR_ADDR": "127.0.0.1:0", "RETRY_BACKOFF": "10m"})

	report := func(url string, status int) {
		t.Helper()
		trip := callUntilAvailable(d, url, `"a note"`, map[string]string{"Retry-After": "600"})
		wantDescribed(d, api, status, trip)
	}
	afterwards := map[string]int{"done": 409, "fail": 410, "reject": 410, "defer": 410}
	for _, outcome := range []string{"done", "fail", "reject", "defer"} { // the success comes first, for the brake
		d.PublishMessages(fixture.Text(outcome, "body"))
		job := nextPost().request.Header.Get("Delivery-Report")

		report(job+"/working", 204)
		report(job+"/finished", 400)
		report(job+"/"+outcome, 204)
		report(job+"/working", afterwards[outcome])
	}
	report(r.SidecarURL("")+"/reports/made-up/done", 404)
	wantDescribedStatus(r, `"jobs"`, `"last_report"`)
}

// callUntilAvailable repeats a POST after a 5xx, as a service must.
func callUntilAvailable(d *fixture.Deployment, url, body string, headers map[string]string) (trip roundTrip) {
	d.Helper()
	d.Eventually("the sidecar takes the request", func() error {
		trip = call(d, "POST", url, body, headers)
		if trip.status >= http.StatusInternalServerError {
			return fmt.Errorf("status %d: %s", trip.status, trip.body)
		}
		return nil
	})
	return trip
}

func TestOpenAPIPublishing(t *testing.T) {
	const token = "a-token-for-publishing"
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	api := loadDescription(t, "sidecar-api.yaml")
	full := d.Queue + "-full"
	d.Must(d.Client.DeclareClassic(full, amqp.Table{"x-max-length": 0, "x-overflow": "reject-publish"}))

	queue := "amq.default/" + d.Queue
	targets := strings.Join([]string{queue, queue + "-missing", queue + "-full", "missing/*"}, ",")
	r := d.Start(fixture.Env{
		"QUEUES": "", "FORWARD_URL": "", "SIDECAR_ADDR": "127.0.0.1:0", "PUBLISH_TO": targets,
		"PUBLISH_TOKEN": token, "PUBLISH_MAX_BODY": "1024", "PUBLISH_TIMEOUT": "20s",
	})
	d.Must(r.WaitFor(d.Ctx, "/status", func(_ int, body []byte) bool {
		return strings.Contains(string(body), `"connected"`)
	}))

	base := r.SidecarURL("/publish/")
	usual := fixture.Env{"Authorization": "Bearer " + token, "Idempotency-Key": "order-17"}
	properties := fixture.Env{
		"RabbitMQ-Message-Id": "17", "RabbitMQ-Correlation-Id": "cart-1", "RabbitMQ-Type": "created",
		"RabbitMQ-App-Id": "shop", "RabbitMQ-Reply-To": "replies", "RabbitMQ-Content-Encoding": "identity",
		"RabbitMQ-Priority": "255", "RabbitMQ-Expiration": "315360000000", "RabbitMQ-Timestamp": "1700000000",
		"RabbitMQ-Headers": `{"line_items":2}`, "RabbitMQ-Header-Tenant": "eu", "Content-Encoding": "identity",
		"traceparent": traceparent, "tracestate": "shop=1", "baggage": "user=7",
	}
	for _, c := range []struct {
		status     int
		path, body string
		headers    fixture.Env
	}{
		{status: 200, path: queue, body: "{}", headers: properties},
		{status: 200, path: queue + "-missing?unrouted=ok"},
		{status: 400, path: queue, headers: fixture.Env{"RabbitMQ-Priority": "256"}},
		{status: 401, path: queue, headers: fixture.Env{"Authorization": "Bearer wrong"}},
		{status: 403, path: "amq.topic/created"},
		{status: 404, path: "missing/created"},
		{status: 413, path: queue, body: strings.Repeat("1", 1025)},
		{status: 422, path: queue + "-missing"},
		{status: 503, path: queue + "-full"},
	} {
		wantDescribed(d, api, c.status, call(d, "POST", base+c.path, c.body, usual.With(c.headers)))
	}

	wrongMethod := call(d, "PUT", base+queue, "", usual)
	wrongMethod.request.Method = "POST" // the operation that describes the refusal
	wantDescribed(d, api, 405, wrongMethod)
	wantDescribedStatus(r, `"state": "publishing"`)
}

func TestOpenAPIAdmin(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	r := d.Start()
	r.WaitConsuming()
	api := loadDescription(t, "admin-api.yaml")
	d.AnswerByID(map[string]int{"bad": 422})
	d.PublishMessages(fixture.Text("good", "body"), fixture.Text("bad", "body"))
	r.WaitOutcomes(map[string]float64{"done": 1, "dead_letter": 1})

	admin := "http://" + r.AdminEnv()["ADMIN_ADDR"]
	queue := admin + "/queues/" + d.Queue
	called := map[*openapi3.Operation]bool{}
	for _, step := range []struct {
		status            int
		method, url, body string
	}{
		{200, "GET", admin + "/queues", ""},
		{200, "GET", queue + "/messages", ""},
		{200, "GET", queue + "/messages/good", ""},
		{404, "GET", queue + "/messages/missing", ""},
		{409, "DELETE", queue + "/messages/good", ""},
		{200, "DELETE", queue + "/messages/good?done=true", ""},
		{200, "POST", queue + "/redrive", `{"dry_run": true}`},
		{200, "POST", queue + "/pause?wait=true", ""},
		{200, "GET", r.HealthURL + "/status", ""},
		{200, "POST", queue + "/resume", ""},
		{200, "POST", queue + "/retry-now", ""},
		{200, "POST", admin + "/drain", ""},
		{200, "DELETE", admin + "/drain", ""},
		{200, "GET", admin + "/log-level", ""},
		{200, "PUT", admin + "/log-level", `{"level": "debug"}`},
		{400, "PUT", admin + "/log-level", `{"level": "loud"}`},
		{200, "GET", admin + "/debug/pprof/goroutine?debug=2", ""},
		{200, "GET", admin + "/debug/pprof/heap?gc=1", ""},
		{200, "GET", admin + "/debug/pprof/profile?seconds=1", ""},
		{200, "POST", admin + "/quit", ""},
	} {
		trip := call(d, step.method, step.url, step.body, nil)
		wantDescribed(d, api, step.status, trip)

		input, err := api.route(trip)
		d.Must(err)
		called[input.Route.Operation] = true
	}
	r.Exits(0)

	for path, item := range api.Paths.Map() {
		for method, operation := range item.Operations() {
			if !called[operation] {
				t.Errorf("%s %s is described, but was not called", method, path)
			}
		}
	}
}

func TestOpenAPIWithoutABroker(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	r := d.Start(fixture.Env{"RABBITMQ_URL": fixture.BrokerURL("sidecar", fixture.Password, fixture.Shared.ClosedAddr, "")})
	r.WaitState("waiting")
	wantDescribedStatus(r, `"missing"`, `"problem"`)

	api := loadDescription(t, "admin-api.yaml")
	queue := "http://" + r.AdminEnv()["ADMIN_ADDR"] + "/queues/" + d.Queue
	wantDescribed(d, api, 200, call(d, "GET", queue+"/messages", "", nil))
	wantDescribed(d, api, 502, call(d, "POST", queue+"/redrive", "", nil))
}

// Real traffic that is valid becomes invalid when one detail of its description changes.
func TestOpenAPIValidationCanFail(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	routes := http.NewServeMux()
	routes.HandleFunc("POST /batches", respondWith(http.StatusUnprocessableEntity))
	nextPost := serveDescribed(d, "/batches", routes)
	r := d.Start(fixture.RetryPolicy, fixture.Env{"FORWARD_BATCH": "10"})
	d.PublishMessages(fixture.Text("one", "body"))

	const handler, admin = "handler-api.yaml", "admin-api.yaml"
	traffic := map[string]roundTrip{
		handler: nextPost(),
		admin:   call(d, "GET", "http://"+r.AdminEnv()["ADMIN_ADDR"]+"/queues", "", nil),
	}
	for name, c := range map[string]struct {
		file, want string
		change     func(description)
	}{
		"field of a request": {handler, "routing_key", func(d description) {
			delete(d.Components.Schemas["Message"].Value.Properties, "routing_key")
		}},
		"nested field of a response": {admin, `"up" is unsupported`, func(d description) {
			delete(d.Components.Schemas["Part"].Value.Properties, "up")
		}},
		"type of a field": {admin, "must be a string", func(d description) {
			d.Components.Schemas["QueueStatus"].Value.WithProperty("prefetch", openapi3.NewStringSchema())
		}},
		"header of a request": {handler, "undescribed headers [Delivery-Batch]", func(d description) {
			post := d.Paths.Value("/batches").Post
			post.Parameters = slices.Delete(post.Parameters, 0, 1)
		}},
		"header of a response": {admin, "undescribed headers [Cache-Control]", func(d description) {
			delete(d.Paths.Value("/queues").Get.Responses.Value("200").Value.Headers, "Cache-Control")
		}},
		"status": {admin, "status is not supported", func(d description) {
			d.Paths.Value("/queues").Get.Responses.Delete("200")
		}},
		"path": {handler, "undescribed operation", func(d description) { d.Paths.Delete("/batches") }},
	} {
		t.Run(name, func(t *testing.T) {
			api := loadDescription(t, c.file)
			must.Succeed(t, api.validate(traffic[c.file]))

			c.change(api)
			must.Contain(t, fmt.Sprint(api.validate(traffic[c.file])), c.want)
		})
	}
}

func TestOpenAPILibraryIsNotInTheBinary(t *testing.T) {
	info, err := buildinfo.ReadFile(fixture.Shared.Binary.Path)
	must.Succeed(t, err)

	must.Contain(t, info.String(), "github.com/rabbitmq/amqp091-go")
	must.Omit(t, info.String(), "kin-openapi", "go-openapi", "jsonschema", "yaml/v4")
}
