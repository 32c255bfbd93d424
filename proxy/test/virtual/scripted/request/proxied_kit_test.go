package request

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	frontAddress = "proxy:80"
	frontURL     = "FORWARD_URL=http://" + frontAddress + "/api/hook"
	frontHealth  = "FORWARD_HEALTH_PATH=/healthz"
	serviceUp    = `rabbitonce_service_up`
)

// frontKind is how a proxy answers. Package services holds the real servers to the same behaviour, except Envoy.
type frontKind struct {
	server        string
	down, crashed world.Reply // if the service refuses the connection, and if it closes it without an answer
}

func nginxPage(status int) world.Reply {
	const page = "<html>\r\n<head><title>%[1]s</title></head>\r\n<body>\r\n<center><h1>%[1]s</h1></center>\r\n<hr><center>nginx</center>\r\n"
	return world.Reply{Status: status, Body: fmt.Sprintf(page, fmt.Sprint(status, " ", http.StatusText(status)))}
}

func apachePage(status int) world.Reply {
	body := fmt.Sprintf("<html><head>\n<title>%d %[2]s</title>\n</head><body>\n<h1>%[2]s</h1>\n", status, http.StatusText(status))
	if status == http.StatusServiceUnavailable {
		body += "<p>The server is temporarily unable to service your\nrequest due to maintenance downtime or capacity\nproblems.</p>\n"
	}
	return world.Reply{Status: status, Body: body}
}

func haproxyPage(status int) world.Reply {
	reply := world.Reply{Status: status, Body: fmt.Sprintf("<html><body><h1>%d %s</h1>\n</body></html>\n", status, http.StatusText(status))}
	if status == http.StatusServiceUnavailable {
		reply.Delay = 3 * time.Second
	}
	return reply
}

func varnishPage() world.Reply {
	return world.Reply{
		Status: http.StatusServiceUnavailable,
		Header: http.Header{"Retry-After": {"5"}},
		Body:   "<h1>Error 503 Backend fetch failed</h1>\n    <p>Backend fetch failed</p>\n    <h3>Guru Meditation:</h3>\n",
	}
}

func emptyPage(status int) world.Reply { return world.Reply{Status: status} }

func envoyReset(reason string) world.Reply {
	return world.Reply{Status: 503, Body: "upstream connect error or disconnect/reset before headers. reset reason: " + reason}
}

var (
	likeNginx   = frontKind{"nginx", nginxPage(502), nginxPage(502)}
	likeApache  = frontKind{"Apache", apachePage(503), apachePage(503)}
	likeHAProxy = frontKind{"", haproxyPage(503), haproxyPage(502)}
	likeCaddy   = frontKind{"Caddy", emptyPage(502), emptyPage(502)}
	likeTraefik = frontKind{"", world.Reply{Status: 502, Body: "Bad Gateway"}, world.Reply{Status: 502, Body: "Bad Gateway"}}
	likeEnvoy   = frontKind{"envoy", envoyReset("remote connection failure"), envoyReset("connection termination")}
	likeVarnish = frontKind{"Varnish", varnishPage(), varnishPage()}
	frontKinds  = map[string]frontKind{
		"nginx": likeNginx, "Apache": likeApache, "HAProxy": likeHAProxy, "Caddy": likeCaddy, "Traefik": likeTraefik, "Envoy": likeEnvoy,
		"Varnish": likeVarnish,
	}
)

// front is a proxy before the world's service.
type front struct {
	frontKind
	w *world.World

	mu   sync.Mutex
	own  func(*http.Request) *world.Reply // what it answers without asking the service
	seen []frontRequest
}

type frontRequest struct {
	method, path string
	at           time.Duration
}

// runBehind runs a test whose replicas reach the service through a proxy.
func runBehind(t *testing.T, name string, kind frontKind, options world.Options, test func(*world.World, *front)) {
	t.Helper()
	options.Environ = append([]string{frontURL}, options.Environ...)
	world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
		f := &front{frontKind: kind, w: w}
		w.Net.Serve(frontAddress, func(conn net.Conn) { f.serve(t, conn) })
		test(w, f)
	})
}

// withQuickRetries has four unknown outcomes take half a minute.
func withQuickRetries(settings ...string) world.Options {
	return world.Options{Environ: append([]string{"FORWARD_TIMEOUT=9s", "RETRY_BACKOFF=1s"}, settings...)}
}

func (f *front) setDown(down bool) { f.w.SetDown(world.ServiceAddress, down) }

func (f *front) intercept(own func(*http.Request) *world.Reply) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.own = own
}

// answerProbes lets the proxy answer PROBE by itself.
func (f *front) answerProbes(reply world.Reply) {
	f.intercept(func(r *http.Request) *world.Reply { return map[string]*world.Reply{"PROBE": &reply}[r.Method] })
}

// times returns when the requests with a method arrived.
func (f *front) times(method string) (all []time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.seen {
		if r.method == method {
			all = append(all, r.at)
		}
	}
	return all
}

func (f *front) serve(t *testing.T, conn net.Conn) {
	defer conn.Close()
	for reader := bufio.NewReader(conn); ; {
		request, err := http.ReadRequest(reader)
		if err != nil {
			if strings.HasPrefix(err.Error(), "malformed") {
				t.Errorf("the proxy got a request that is not HTTP: %v", err)
			}
			return
		}
		body, _ := io.ReadAll(request.Body)
		request.Body = io.NopCloser(bytes.NewReader(body))
		reply := f.answer(t, request)
		if reply.Hang {
			_, _ = io.Copy(io.Discard, reader)
		}
		if time.Sleep(reply.Delay); reply.Hang || reply.Drop {
			return
		}
		f.write(conn, reply)
	}
}

func (f *front) answer(t *testing.T, request *http.Request) world.Reply {
	f.mu.Lock()
	f.seen = append(f.seen, frontRequest{request.Method, request.URL.Path, f.w.Elapsed()})
	own := f.own
	f.mu.Unlock()
	if own != nil {
		if reply := own(request); reply != nil {
			return *reply
		}
	}
	if f.server == "envoy" && request.Method == "PROBE" {
		return world.Reply{Status: 400, Body: "Bad Request"}
	}
	backend, err := f.w.Net.Dial(t.Context(), "proxy", world.ServiceAddress)
	if err != nil && f.server == "Varnish" && request.Method == "PROBE" { // it pipes unknown methods
		return world.Reply{Drop: true}
	}
	if err != nil {
		return f.down
	}
	defer backend.Close()
	_ = request.Write(backend)
	response, err := http.ReadResponse(bufio.NewReader(backend), request)
	if err != nil {
		return f.crashed
	}
	body, _ := io.ReadAll(response.Body)
	if f.server == "Caddy" { // which tells an empty 200 of the service from Caddy's own
		response.Header.Set("Via", "1.1 Caddy")
	}
	return world.Reply{Status: response.StatusCode, Header: response.Header, Body: string(body)}
}

func (f *front) write(conn net.Conn, reply world.Reply) {
	response := http.Response{
		StatusCode: cmp.Or(reply.Status, 200), ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{"Server": {f.server}},
		ContentLength: int64(len(reply.Body)), Body: io.NopCloser(strings.NewReader(reply.Body)),
	}
	for name, values := range reply.Header {
		response.Header[name] = values
	}
	_ = response.Write(conn)
}

// startProven starts a replica and lets it succeed once, so that neither the ramp nor the early brake limits it. It returns at 10 s.
func startProven(w *world.World, settings ...string) *world.Replica {
	r := w.Start("first", settings...)
	w.Publish("before")
	w.Until(10 * time.Second)
	return r
}

// wantEachDoneOnce wants one success of each ID but those with a dead letter, and every request after an unknown outcome flagged.
func wantEachDoneOnce(w *world.World, ids []string) {
	dead := map[string]bool{}
	for _, id := range story.IDsInQueue(w, world.DeadLetterQueue) {
		dead[id] = true
	}
	for _, id := range ids {
		successes := 0
		for _, r := range w.Requests(id) {
			if r.Status == http.StatusOK || r.Status == http.StatusNoContent {
				successes++
			}
		}
		w.Want("successes and dead letters of "+id, successes+map[bool]int{true: 1}[dead[id]], 1)
	}
	w.WantSettled()
}
