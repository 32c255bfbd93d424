package console_test

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin/console"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// visitor is a browser without a script, which has opened the console's URL.
type visitor struct {
	*console.Console
	t       *testing.T
	handler http.Handler
}

func visit(t *testing.T, w *world.World) visitor { return visitFrom(t, w, "") }

// visitFrom is visit with the option --from.
func visitFrom(t *testing.T, w *world.World, from string) visitor {
	cfg := w.Config("operator")
	cfg.Dedup.Memory = func() *dedup.Memory { return w.Store }
	store, err := dedup.New(cfg.Dedup)
	must.Succeed(t, err)
	c := console.New(cfg, console.Options{Queues: cfg.Queues, Store: store, From: from})
	t.Cleanup(func() { c.CloseTasks(); _ = store.Close() })
	return visitor{c, t, c.Routes()}
}

// response is a page, with its entities decoded.
type response struct {
	t      *testing.T
	code   int
	header http.Header
	text   string
	raw    []byte
}

// send follows redirects, but not the refresh of a progress page. With form, it is a POST.
func (v visitor) send(address string, form url.Values) response {
	absolute := "http://localhost:9999" + v.Root() + "/" + strings.TrimLeft(address, "./")
	r := httptest.NewRequest(http.MethodGet, absolute, nil)
	if form != nil {
		r = httptest.NewRequest(http.MethodPost, absolute, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	r.AddCookie(v.Cookie())
	recorder := httptest.NewRecorder()
	v.handler.ServeHTTP(recorder, r)
	if recorder.Code == http.StatusSeeOther {
		return v.send(recorder.Header().Get("Location"), nil)
	}
	return response{v.t, recorder.Code, recorder.Header(), html.UnescapeString(recorder.Body.String()), recorder.Body.Bytes()}
}

// settle follows progress pages to their result.
func (v visitor) settle(r response) response {
	for strings.Contains(r.text, `id="task"`) {
		r = v.send(r.find(`url=([^"]+)"`), nil)
	}
	return r
}

func (v visitor) open(address string) response { return v.settle(v.send(address, nil)) }

func (v visitor) post(address string, pairs ...string) response {
	form := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return v.send(address, form)
}

func (r response) find(pattern string) string {
	r.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(r.text)
	if match == nil {
		r.t.Fatalf("nothing matches %s in:\n%s", pattern, r.text)
	}
	return match[1]
}

func (r response) link(text string) string {
	r.t.Helper()
	return r.find(`href="([^"]+)"[^>]*>` + regexp.QuoteMeta(text) + `</a>`)
}

func (r response) field(name string) string {
	r.t.Helper()
	return r.find(`name="` + name + `" value="([^"]*)"`)
}

func (r response) wants(code int, parts ...string) response {
	r.t.Helper()
	must.Equal(r.t, "status", code, r.code)
	must.Contain(r.t, r.text, parts...)
	return r
}

const ordersPage = "/queue?queue=" + world.Queue

// addDeadLetters puts dead letters of the default queue into its dead-letter queue.
func addDeadLetters(w *world.World, reason string, ids ...string) {
	w.Declare(world.DeadLetterQueue, nil)
	for _, id := range ids {
		w.PublishTo(world.DeadLetterQueue, deadLetter(id, reason, world.Message(id).Body))
	}
}

func deadLetter(id, reason string, body []byte) amqp.Publishing {
	return amqp.Publishing{MessageId: id, Body: body, Headers: amqp.Table{
		"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": reason, "x-rabbitonce-attempts": int64(1),
		"x-rabbitonce-dead-at": time.Now().Add(-time.Hour).Format(time.RFC3339),
	}}
}

// slowNetwork makes every read outlast the time for which its request waits.
func slowNetwork(int) func() time.Duration {
	return func() time.Duration { return 200 * time.Millisecond }
}
