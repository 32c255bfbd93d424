package sidecar

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/guard"
	"rabbitonce/proxy/internal/publishrequest"
	"rabbitonce/proxy/outbound"
)

const (
	publishPath = "/publish/"
	unroutedOK  = "unrouted=ok"
)

// Publisher sends a message to the broker. It returns nil once a queue has it.
type Publisher interface {
	Publish(ctx context.Context, m *outbound.Message) *outbound.Failure
}

// Publishing serves POST /publish/EXCHANGE/KEY.
type Publishing struct {
	cfg       config.Publish
	publisher Publisher
	memory    *semaphore.Weighted // bytes of bodies
	journal   *journal
}

// NewPublishing registers the metrics of publishing.
func NewPublishing(cfg config.Publish, publisher Publisher, registry prometheus.Registerer, log *slog.Logger) *Publishing {
	return &Publishing{cfg: cfg, publisher: publisher, memory: semaphore.NewWeighted(cfg.BodyMemory()), journal: newJournal(cfg.To, registry, log)}
}

// ShareMemory makes the bodies of requests count against a budget of cfg.BodyMemory that others use too. Call it before serving.
func (p *Publishing) ShareMemory(memory *semaphore.Weighted) { p.memory = memory }

// serve serves the path EXCHANGE/KEY. p is nil without PUBLISH_TO.
func (p *Publishing) serve(w http.ResponseWriter, r *http.Request, path string) {
	if p == nil {
		writeFailure(w, "", outbound.Failf(publishrequest.NotAllowed, "publishing is off: set PUBLISH_TO"))
		return
	}
	began := p.journal.begin()
	m, failure := p.readHead(w, r, path)
	if failure == nil {
		failure = p.publish(r, m)
	}
	m.Body, m.Headers = nil, nil // the answer may have to wait for the client, and must not keep them alive
	succeeded := failure == nil || r.URL.RawQuery == unroutedOK && answers[failure.Reason].code == http.StatusUnprocessableEntity
	p.journal.end(began, m, failure, succeeded)
	if succeeded {
		writeSuccess(w, m.MessageId, failure == nil)
		return
	}
	p.discardBody(r)
	writeFailure(w, m.MessageId, failure)
}

// readHead returns the message without its body, as far as the request is valid.
func (p *Publishing) readHead(w http.ResponseWriter, r *http.Request, path string) (*outbound.Message, *outbound.Failure) {
	if code, err := guard.Check(w, r, "PUBLISH_TOKEN", p.cfg.Token); code == http.StatusUnauthorized {
		return &outbound.Message{}, outbound.Failf(badToken, "%v", err)
	} else if err != nil {
		return &outbound.Message{}, outbound.Failf(webPage, "%v", err)
	}
	rawExchange, rawKey, _ := strings.Cut(path, "/")
	exchange, _ := url.PathUnescape(rawExchange) // EscapedPath is always valid
	key, _ := url.PathUnescape(rawKey)
	m := &outbound.Message{Exchange: exchange, Key: key}
	switch {
	case r.Method != http.MethodPost:
		return m, outbound.Failf(wrongMethod, "publish with POST")
	case strings.Contains(rawKey, "/") && !m.IsDirectReply(): // such an address is base64, and only sometimes has a slash
		return m, outbound.Failf(outbound.Invalid, "the path must be /publish/EXCHANGE/KEY: write / in a name as %%2F")
	case r.URL.RawQuery != "" && r.URL.RawQuery != unroutedOK:
		return m, outbound.Failf(outbound.Invalid, "the only option is ?%s", unroutedOK)
	}
	return publishrequest.Message(&p.cfg, exchange, key, r.Header, nil)
}

// publish reads the body into m, and sends it.
func (p *Publishing) publish(r *http.Request, m *outbound.Message) *outbound.Failure {
	var waited time.Duration
	var failure *outbound.Failure
	if m.Body, waited, failure = p.readBody(r); failure != nil {
		return failure
	}
	defer p.memory.Release(int64(len(m.Body)))
	// A client that has only closed its sending side still waits for the answer, but its request's context is cancelled.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), p.cfg.Timeout-waited)
	defer cancel()
	sent := *m // a write that hangs reads the message after Publish has returned
	return p.publisher.Publish(ctx, &sent)
}
