package request

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/body/jq"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func jsonStringOf(size int) string { return `"` + strings.Repeat("x", size-2) + `"` }

func TestAProgramGetsTheMessageAndItsProperties(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first", "FORWARD_HEADERS=X-Hash: {hash}",
			"FORWARD_BODY=jq:[.n, $mark, $id, $queue, $routing_key, $type, $message_id, $correlation_id, $headers, $hash]")

		message := story.MessageWithBody("order-1", `{"n":1.50}`)
		message.Type = "placed"
		message.Headers = amqp.Table{"bytes": []byte("eu"), "number": int64(7), "raw": "\xff"}
		story.Deliver(w, message, message)

		w.WantOnce("order-1")
		request := w.Requests()[0]
		const want = `[1.50,%q,"order-1","orders","orders","placed","order-1",null,{"bytes":"eu","number":7,"raw":"/w=="},%q]`
		w.Want("the body", request.Body, fmt.Sprintf(want, markOfOrder1, request.Header.Get("X-Hash")))
		w.Want("the type", request.Header.Get("Content-Type"), "application/json")
	})
}

func TestAMessageThatAProgramCannotUseIsDeadLetteredUnsent(t *testing.T) {
	for name, c := range map[string]struct{ program, message, cause string }{
		"null in a text":   {`jq:["\(.)"]`, `null`, "is null"},
		"null in a form":   {`jq-form:{a:.}`, `null`, "is null"},
		"null in XML":      {`jq-xml:["a",.]`, `null`, "is null"},
		"a list in XML":    {`jq-xml:["a",.]`, `["a"]`, "element's name"},
		"a rounding error": {`jq:[.*100]`, `19.99`, "15 digits"},
		"an error":         {`jq:[.+1]`, `"private"`, "cannot add"},
		"its own error":    {`jq:[[0,1][.] // error("unknown SKU \(.)")]`, `7`, "unknown SKU 7"},
		"no result":        {`jq:select(.==1)|[.]`, `2`, "no result"},
		"several results":  {`jq:range(.)|[.]`, `2`, "several results"},
		"equal keys":       {`jq:[.]`, `{"a":1,"a":2}`, "occurs twice"},
		"an empty message": {`jq:[.]`, ``, "no JSON"},
		"a large message":  {`jq:[1]`, jsonStringOf(256<<10 + 1), "at most 262144"},
		"a large body":     {`jq:[.,.,.,.]`, jsonStringOf(256 << 10), "at most 1048576"},
		"a wrong name":     {`jq:[if . == 1 then 1 else .qty | tonumber end]`, `{"a":"private"}`, "near line 1, column 34, after .qty"},
		"a barcode":        {`jq:[range(.) | {a: .}]`, `4006381333931`, "range gets at line 1, column 5"},
		"an endless loop":  {`jq:[until(.==1; .)?]`, `2`, "5000000 steps"},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Start("first", "FORWARD_BODY="+c.program)
			story.Deliver(w, story.MessageWithBody("bad", c.message), story.MessageWithBody("good", "1"))

			w.WantRequests("good #1 200")
			w.WantFinished("bad rejected")
			w.Want("the dead letter's body", string(w.Broker.Messages(world.DeadLetterQueue)[0].Body), c.message)
			must.Contain(t, story.FirstDeadLetterHeaders(w), c.cause)
			must.Contain(t, fmt.Sprint(w.Logged("dead letter")), c.cause)
			must.Omit(t, fmt.Sprint(w.Logs()), "private")
		})
	}
}

func TestAProgramBuildsTheSameBodyAfterACrashARetryAndARedrive(t *testing.T) {
	settings := []string{"FORWARD_BODY=jq:[$headers, $routing_key, $hash, $mark]", "RETRY_BACKOFF=5m", world.RetryUnknown}

	world.Run(t, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Hang: true}, world.Reply{Status: 500}, world.Reply{Status: 422}, world.Reply{})
		first := w.Start("first")

		message := story.MessageWithBody("a", "1")
		message.Headers = amqp.Table{"tenant": "eu", "traceparent": "00-1", "x-last-death-queue": "q", "x-shovelled": "s"}
		w.PublishTo(world.Queue, message)
		time.Sleep(time.Second)
		first.Kill()
		w.Start("second")
		time.Sleep(20 * time.Minute)

		_, err := w.Redrive(redrive.Options{})
		must.Succeed(t, err)
		time.Sleep(time.Minute)

		w.Want("requests", len(w.Requests()), 4)
		for _, request := range w.Requests() {
			w.Want("the body", request.Body, w.Requests()[0].Body)
			must.Contain(t, request.Body, `[{"tenant":"eu"},`)
		}
	})
}

func TestALargeMessageWaitsForItsTurnWithoutUsingAnAttempt(t *testing.T) {
	const large = 64<<10 + 1
	settings := []string{"QUEUES=orders,other", "FORWARD_BODY=jq:[length]", "FORWARD_TIMEOUT=50s", "RETRY_MAX_ATTEMPTS=1"}

	for _, more := range []string{"FORWARD_ON_UNKNOWN=deadletter", "FORWARD_HEALTH_PATH=/health"} {
		world.RunCase(t, more, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
			var other *jq.Program
			r := w.StartAdjusted("first", func(cfg *config.Config) { other, _ = cfg.Queues[1].Forward.Template.(*jq.Program) }, more)
			time.Sleep(time.Minute)
			must.Succeed(t, other.BeginTurn(t.Context(), large, 0))

			w.PublishTo(world.Queue, story.MessageWithBody("large", jsonStringOf(large)))
			time.Sleep(21 * time.Second)
			w.PublishTo(world.Queue, story.MessageWithBody("small", jsonStringOf(large-1)))
			time.Sleep(time.Second)
			w.WantRequests("small #1 200")
			r.WantMetric(`rabbitonce_request_seconds_count{outcome="unreachable",queue="orders"}`, 4)

			other.EndTurn(large)
			time.Sleep(time.Second)
			w.WantRequests("small #1 200", "large #1 200")
			w.WantFinished()
			w.WantLogged(0, "waiting", "part=service")
		})
	}
}

// starvedProgram runs out of seconds several times. In virtual time, a real program takes none.
type starvedProgram struct {
	*jq.Program
	failures atomic.Int64 // that are left
}

func (p *starvedProgram) RenderInTurn(
	ctx context.Context, latestStart, deadline time.Time, buffer, message []byte, valueOf func(string) string,
) ([]byte, error) {
	if p.failures.Add(-1) >= 0 {
		return nil, jq.ErrTooSlow
	}
	return p.Program.RenderInTurn(ctx, latestStart, deadline, buffer, message, valueOf)
}

func startStarved(w *world.World, failures int64) {
	w.StartAdjusted("first", func(cfg *config.Config) {
		program, _ := cfg.Queues[0].Forward.Template.(*jq.Program)

		starved := &starvedProgram{Program: program}
		starved.failures.Store(failures)
		cfg.Queues[0].Forward.Template = starved
	}, "FORWARD_BODY=jq:[.]")
}

func TestAProgramThatRunsOutOfSecondsIsRetried(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		startStarved(w, 1)

		w.PublishTo(world.Queue, story.MessageWithBody("a", "1"))
		time.Sleep(time.Minute)

		w.WantRequests("a #2 200")
		w.WantFinished()
		must.Contain(t, fmt.Sprint(w.Logged(story.RetryLine, "id=a")), "give rabbitonce more CPU")
	})
}

func TestAProgramThatAlwaysRunsOutOfSecondsDoesNotBlameTheService(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		startStarved(w, 1000)

		for i := range 30 {
			w.PublishTo(world.Queue, story.MessageWithBody(fmt.Sprint(i), "1"))
		}
		time.Sleep(2 * time.Minute)

		must.Contain(t, fmt.Sprint(w.Logs()), "No request is sent", "give rabbitonce more CPU")
		must.Omit(t, fmt.Sprint(w.Logs()), "the connection ends")
	})
}

func TestAProgramThatUsesUpTheTimeoutFailsItsAttemptAndDoesNotHoldTheQueue(t *testing.T) {
	settings := []string{"FORWARD_BODY=jq:[$id]", "FORWARD_TIMEOUT=5s", "RETRY_MAX_ATTEMPTS=2"}

	world.Run(t, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
		r := w.StartAdjusted("first", func(cfg *config.Config) {
			program, _ := cfg.Queues[0].Forward.Template.(*jq.Program)
			cfg.Queues[0].Forward.Template = story.SlowProgram{Program: program}
		})

		w.PublishTo(world.Queue, story.MessageWithBody("a", "1"))
		time.Sleep(10 * time.Minute)

		w.WantRequests()
		r.WantMetric(`rabbitonce_request_seconds_count{outcome="unreachable",queue="orders"}`, 0)
		r.WantMetric(`rabbitonce_request_seconds_count{outcome="fail",queue="orders"}`, 2)
		w.WantLogged(0, "waiting", "part=service")
		must.Contain(t, fmt.Sprint(w.Logs()), "attempts-exhausted", "give rabbitonce more CPU")
	})
}

func TestOnlyAFormWithOverAThousandFieldsCausesAWarning(t *testing.T) {
	const warning = "a form has over 1,000 fields: the service may drop the rest"

	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first", `FORWARD_BODY=jq-form:{"a[]": [range(.) | "&"]}`)

		story.Deliver(w, story.MessageWithBody("a", "1000"))
		w.WantLogged(0, warning)

		story.Deliver(w, story.MessageWithBody("b", "1001"), story.MessageWithBody("c", "1001"))
		w.WantLogged(1, warning)
		w.WantOnce("a", "b", "c")
	})
}

func TestTheLogNamesEachMessageWhoseFormMayBeCut(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first", `FORWARD_BODY=jq-form:{"a[]": [range(.)]}`)
		story.Deliver(w, story.MessageWithBody("a", "1000"), story.MessageWithBody("b", "1001"), story.MessageWithBody("c", "1001"))

		for id, lines := range map[string]int{"a": 0, "b": 1, "c": 1} {
			w.WantLogged(lines, "sending a large form", "id="+id)
		}
	})
}

func TestTheAnswerToAProgramsBodyBecomesTheReply(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		story.StartReplying(w, "FORWARD_BODY=jq-form:{call: $correlation_id, n}")
		story.Deliver(w, amqp.Publishing{MessageId: "a", CorrelationId: "c", ReplyTo: story.ReplyQueue, Body: []byte(`{"n":1}`)})

		w.Want("the body", w.Requests()[0].Body, "call=c&n=1")
		w.Want("answered calls", story.AnsweredCalls(w), []string{"c"})
	})
}

func TestAFaultKeepsAProgramsElementNamesButNotItsValues(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusBadRequest, Body: "createOrder in urn:shop refuses hunter2"}))
		w.Start("first", `FORWARD_BODY=jq-xml:["createOrder", {xmlns: "urn:shop"}, "hunter2"]`)
		story.Deliver(w, story.MessageWithBody("a", "1"))

		must.Contain(t, story.FirstDeadLetterHeaders(w), "createOrder in urn:shop refuses ***")
		must.Omit(t, fmt.Sprint(w.Logs()), "hunter2")
	})
}

func TestBuiltXMLKeepsItsCharsetUnderAnotherType(t *testing.T) {
	const soap = "application/soap+xml"

	for name, c := range map[string]struct{ body, setting, want string }{
		"a template":    {`xml:<a>Müller</a>`, "FORWARD_CONTENT_TYPE=" + soap, soap + "; charset=utf-8"},
		"a program":     {`jq-xml:["a"]`, "FORWARD_CONTENT_TYPE=" + soap + `; action="a"`, soap + `; action="a"; charset=utf-8`},
		"a header":      {`xml:<a/>`, "FORWARD_HEADERS=Content-Type: " + soap, soap + "; charset=utf-8"},
		"a charset":     {`xml:<a/>`, "FORWARD_CONTENT_TYPE=text/xml;Charset=UTF-8", "text/xml;Charset=UTF-8"},
		"JSON":          {`jq:[.]`, "FORWARD_CONTENT_TYPE=application/vnd.api+json", "application/vnd.api+json"},
		"a raw message": {`raw`, "FORWARD_CONTENT_TYPE=" + soap, soap},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Start("first", "FORWARD_BODY="+c.body, c.setting)
			story.Deliver(w, story.MessageWithBody("a", "1"))

			wantRequestHeaders(w, "a", map[string]string{"Content-Type": c.want})
		})
	}
}
