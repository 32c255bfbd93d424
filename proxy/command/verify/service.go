package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/forward/errorpage"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/wait"
)

const (
	// defaultWait is how long a message is repeated without --wait.
	defaultWait = 5 * time.Second
	// restartWait is how long a service that has gone down may take to come back.
	restartWait = 15 * time.Second

	firstRetryDelay = 20 * time.Millisecond
	lastRetryDelay  = 500 * time.Millisecond
	// leastRepeats is for a handler that is so slow that few requests fit into the wait.
	leastRepeats = 3
)

// message is a message with the state of its delivery.
type message struct {
	number     int
	key, queue string // the key is normally a UUID, which every inbox can store
	body       []byte // with {n}
	toSecond   bool   // it goes to --second-url, if there is one

	attempts int
	unknown  bool           // an earlier request may have done the work
	result   forward.Result // of the last request
}

func (m *message) succeeded() bool { return m.result.Outcome == forward.Done }

func (m *message) rejected() bool { return m.result.Outcome == forward.Reject }

// fill puts the message's number into a template: as it is, and as the end of a UUID of version 4.
func (m *message) fill(template string) string {
	asUUID := fmt.Sprintf("00000000-0000-4000-8000-%012d", m.number)
	return strings.NewReplacer("{n}", strconv.Itoa(m.number), "{uuid}", asUUID).Replace(template)
}

// redelivery returns the message as another replica sends it after a request without an answer.
func (m *message) redelivery() *message {
	again := *m
	again.toSecond = true
	again.attempts = max(m.attempts, 1)
	again.unknown = true
	again.result = forward.Result{}
	return &again
}

// service sends messages to the handler as the sidecar does.
type service struct {
	options       Options
	settings      config.Queue
	first, second *forward.Client // the same without --second-url

	timeout  time.Duration // of a request; 0 is FORWARD_TIMEOUT
	requests sync.WaitGroup
}

// newService does not connect.
func newService(options Options) (*service, error) {
	settings, err := options.queueSettings("--url", options.URL)
	if err != nil {
		return nil, err
	}
	first, err := forward.New(settings.Forward, settings.Name)
	if err != nil {
		return nil, err
	}

	s := &service{options: options, settings: settings, first: first, second: first}
	if options.SecondURL == "" {
		return s, nil
	}

	settings, err = options.queueSettings("--second-url", options.SecondURL)
	if err != nil {
		return nil, err
	}
	s.second, err = forward.New(settings.Forward, settings.Name)
	return s, err
}

func (s *service) hasSecond() bool { return s.second != s.first }

// isSerial reports whether one replica would send the run's messages one at a time.
func (s *service) isSerial() bool {
	return s.settings.Forward.Concurrency == 1 || s.settings.Ordering.Enabled()
}

// sendsWithoutKey reports whether the sidecar would send a message that has no ID.
func (s *service) sendsWithoutKey() bool {
	return s.settings.Dedup.Mode == dedup.ModeObserve || s.settings.Dedup.OnMissingID == dedup.MissingForward
}

// repeatTimeout returns how long a message is repeated.
func (s *service) repeatTimeout() time.Duration { return cmp.Or(s.options.Wait, defaultWait) }

func (s *service) close() {
	s.first.Close()
	if s.hasSecond() {
		s.second.Close()
	}
}

// probe fails unless every process of the service accepts requests.
func (s *service) probe(ctx context.Context) error {
	if err := awaitReady(ctx, s.first); err != nil {
		return notReadyError("the service", "--url", s.first, err)
	}
	if err := awaitReady(ctx, s.second); err != nil {
		return notReadyError("the second process", "--second-url", s.second, err)
	}
	return nil
}

// notReadyError explains the failed probe of the process whose URL is in flag.
func notReadyError(process, flag string, client *forward.Client, err error) error {
	if !proxyprobe.IsUnhealthy(err) {
		return fmt.Errorf("%s is not ready: %w: start it, or correct %s", process, err, flag)
	}

	if answer := client.Quotes().Health; answer != "" {
		err = fmt.Errorf("%w; response: %s", err, answer)
	}

	return fmt.Errorf("%s is unhealthy: %w: read its log, and check its database, %s and FORWARD_HEALTH_PATH. "+
		"After 401 or 403, set or correct its token, as in %s", process, err, flag, exampleToken)
}

// awaitReady gives a service time to start, or to fill its caches at the first request.
func awaitReady(ctx context.Context, client *forward.Client) (err error) {
	_, _ = poll(ctx, restartWait, func() (bool, error) {
		err = client.Probe(ctx)
		return err == nil, nil
	})
	return err
}

// send makes one attempt, and stores its result in the message. It waits for a service that is restarting.
func (s *service) send(ctx context.Context, m *message) {
	m.attempts++
	request, err := s.newRequest(m)
	if err != nil {
		m.result = forward.Result{Outcome: forward.Reject, Err: err}
		return
	}

	client := s.first
	if m.toSecond {
		client = s.second
	}

	m.result = forward.Result{}
	_, _ = poll(ctx, restartWait, func() (bool, error) { // the result tells of a failure
		m.result = client.Post(ctx, request)
		return m.result.Outcome != forward.Unreachable, nil
	})
	m.unknown = m.unknown || m.result.Outcome == forward.Unknown
}

func (s *service) newRequest(m *message) (*forward.Request, error) {
	whole := []byte(m.fill(string(m.body)))
	body, contentType, err := s.settings.Body.Extract(whole, s.options.ContentType, s.settings.Forward.ContentType)
	if err != nil {
		return nil, err
	}

	headers := map[string]any{}
	for name, value := range s.options.Headers {
		headers[name] = m.fill(value)
	}

	var recordKey string
	if m.key != "" { // each queue has its own records, and so its own marks
		recordKey = id.Key(s.settings.Dedup.Prefix, m.queue, id.ID{Value: m.key})
	}

	return &forward.Request{
		Queue:          m.queue,
		RoutingKey:     cmp.Or(m.fill(s.options.RoutingKey), s.settings.Name),
		IdempotencyKey: m.key,
		RecordKey:      recordKey,
		MessageID:      m.key,
		Attempt:        m.attempts,
		OutcomeUnknown: m.unknown,
		Redelivered:    m.unknown,
		Timeout:        s.timeout,
		Type:           s.options.Type,
		ContentType:    contentType,
		Headers:        headers,
		Body:           body,
		Message:        &id.Envelope{Body: whole},
	}, nil
}

// inFlight is closed when a request has ended. Until then, its message must not be used.
type inFlight chan struct{}

// start is send on another goroutine.
func (s *service) start(ctx context.Context, m *message) inFlight {
	return s.inBackground(func() { s.send(ctx, m) })
}

func (s *service) inBackground(send func()) inFlight {
	request := make(inFlight)
	s.requests.Go(func() {
		defer close(request)
		send()
	})
	return request
}

func (request inFlight) endsWithin(limit time.Duration) bool { return wait.AtMost(limit, request) }

func awaitAll(requests []inFlight) {
	for _, request := range requests {
		<-request
	}
}

func countEnded(requests []inFlight) (ended int) {
	for _, request := range requests {
		if wait.IsClosed(request) {
			ended++
		}
	}
	return ended
}

var errServiceDown = errors.New("the service has gone down: see its log. If a database error ends the process, " +
	"handle that error, or run the service under a supervisor that restarts it")

// deliver repeats a message until it has succeeded or is rejected, or a request fails that began after the wait.
func (s *service) deliver(ctx context.Context, m *message) error {
	deadline := time.Now().Add(s.repeatTimeout())
	delay := time.Duration(0)
	exhausted := false

	for repeats := 1; !m.succeeded() && !m.rejected(); repeats++ {
		if m.result.Outcome == forward.Unreachable {
			return errServiceDown
		}
		if exhausted {
			break
		}
		if err := wait.Sleep(ctx, delay); err != nil {
			return err
		}

		exhausted = repeats >= leastRepeats && time.Now().After(deadline)
		s.send(ctx, m)
		delay = wait.Doubled(firstRetryDelay, repeats-1, lastRetryDelay)
	}
	return ctx.Err()
}

// describe returns an answer for a sentence such as "the request got ...", without secrets.
func (s *service) describe(result forward.Result) string {
	detail := output.ErrText(result.Err)
	if detail == "" && result.Outcome != forward.Done {
		detail = errorpage.FirstLine(s.redact(string(result.Response())))
	}
	detail = output.OneLine(s.redact(detail)) // again, because FirstLine unescapes a page's title

	status := "no answer"
	if result.Status != 0 {
		status = strconv.Itoa(result.Status)
	}

	if detail == "" {
		return status
	}
	return fmt.Sprintf("%s (%.160s)", status, detail)
}

func (s *service) redact(text string) string {
	return redactPasswords(s.first.Redact(s.second.Redact(text)))
}
