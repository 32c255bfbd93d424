package sidecar

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/guard"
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

// serve serves the path EXCHANGE/KEY. p is nil without PUBLISH_TO.
func (p *Publishing) serve(w http.ResponseWriter, r *http.Request, path string) {
	if p == nil {
		writeFailure(w, "", outbound.Failf(notAllowed, "publishing is off: set PUBLISH_TO"))
		return
	}
	began, m := p.journal.begin(), &outbound.Message{}
	failure := p.publish(w, r, path, m)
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

// publish fills m from the request, as far as that is valid, and sends it.
func (p *Publishing) publish(w http.ResponseWriter, r *http.Request, path string, m *outbound.Message) *outbound.Failure {
	if code, err := guard.Check(w, r, "PUBLISH_TOKEN", p.cfg.Token); code == http.StatusUnauthorized {
		return outbound.Failf(badToken, "%v", err)
	} else if err != nil {
		return outbound.Failf(webPage, "%v", err)
	}
	if failure := p.readDestination(r, path, m); failure != nil {
		return failure
	}
	if err := readHeaders(r.Header, &m.Publishing); err != nil {
		return outbound.Failf(outbound.Invalid, "%v", err)
	}
	if m.MessageId == "" {
		if !p.cfg.GeneratesKeys() {
			return outbound.Failf(missingKey, "send an Idempotency-Key that names the event, such as order-17-created")
		}
		m.MessageId = rand.Text()
	}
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

func (p *Publishing) readDestination(r *http.Request, path string, m *outbound.Message) *outbound.Failure {
	exchange, key, found := strings.Cut(path, "/")
	m.Exchange, _ = url.PathUnescape(exchange) // EscapedPath is always valid
	m.Key, _ = url.PathUnescape(key)
	switch {
	case r.Method != http.MethodPost:
		return outbound.Failf(wrongMethod, "publish with POST")
	case !found || exchange == "" || strings.Contains(key, "/"):
		return outbound.Failf(outbound.Invalid, "the path must be /publish/EXCHANGE/KEY: write / in a name as %%2F, and the default exchange as amq.default")
	case max(len(m.Exchange), len(m.Key)) > maxShortString || !utf8.ValidString(m.Key):
		return outbound.Failf(outbound.Invalid, "exchange and routing key must be UTF-8 of at most %d bytes each", maxShortString)
	case r.URL.RawQuery != "" && r.URL.RawQuery != unroutedOK:
		return outbound.Failf(outbound.Invalid, "the only option is ?%s", unroutedOK)
	case !p.cfg.To.Allow(m.Exchange, m.Key):
		return outbound.Failf(notAllowed, "PUBLISH_TO does not list the exchange %q with the key %q", m.Exchange, m.Key)
	}
	return nil
}
