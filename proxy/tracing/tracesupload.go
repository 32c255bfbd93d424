package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
)

// traceUploader sends spans by OTLP over HTTP (https://opentelemetry.io/docs/specs/otlp/#otlphttp): the library's own client
// brings gRPC with it, which makes the program larger by 11 MB. It is used by one goroutine at a time.
type traceUploader struct {
	settings *config.TraceSettings
	agent    string
	part     *flow.Dependency
	client   *http.Client
	life     context.Context //nolint:containedctx // the library lets an upload go on after its own end
	abandon  context.CancelFunc
}

const (
	// uploadTries bounds how often a batch is sent that the receiver asks for again.
	uploadTries = 5
	// uploadWait is the longest pause that a receiver may ask for.
	uploadWait = 10 * time.Second
)

func newTraceUploader(s *config.TraceSettings, version string, log *slog.Logger) *traceUploader {
	life, abandon := context.WithCancel(context.Background())
	return &traceUploader{
		life: life, abandon: abandon,
		settings: s, agent: "rabbitonce/" + version,
		part: flow.NewQuietDependency("traces", log, prometheus.NewGauge(prometheus.GaugeOpts{})), // only the log tells
		client: &http.Client{
			Timeout:       s.Timeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// Start implements the exporter's client.
func (u *traceUploader) Start(context.Context) error {
	transport := &http.Transport{IdleConnTimeout: time.Minute, MaxIdleConns: 1}
	u.client.Transport = transport
	if u.settings.CaFile == "" {
		return nil
	}
	pem, err := os.ReadFile(u.settings.CaFile)
	roots := x509.NewCertPool()
	if err == nil && !roots.AppendCertsFromPEM(pem) {
		err = fmt.Errorf("%s holds no certificate", u.settings.CaFile)
	}
	if err != nil {
		u.part.Down(fmt.Errorf("OTEL_EXPORTER_OTLP_CERTIFICATE: %w", err)) // and no receiver will be trusted
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	return nil
}

// Stop implements the exporter's client.
func (u *traceUploader) Stop(context.Context) error {
	u.client.CloseIdleConnections()
	return nil
}

// UploadTraces implements the exporter's client. What cannot be sent is dropped, and the log says so: an error would be logged
// by the library for each batch.
func (u *traceUploader) UploadTraces(ctx context.Context, batch []*spans.ResourceSpans) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(u.life, cancel)()
	body, err := u.encode(batch)
	pauses := backoff.Backoff{First: time.Second, Last: uploadWait}
	for tries := 1; err == nil; tries++ {
		var wait time.Duration
		var again bool
		wait, again, err = u.send(ctx, body)
		if err == nil {
			u.part.Up()
			return nil
		}
		if !again || tries == uploadTries || backoff.Sleep(ctx, max(wait, pauses.Next())) != nil {
			break
		}
		err = nil
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	u.part.Down(fmt.Errorf("spans are dropped: %w", err))
	return nil
}

// encode is a batch as a request's body: an ExportTraceServiceRequest, which has the one field of TracesData.
func (u *traceUploader) encode(batch []*spans.ResourceSpans) ([]byte, error) {
	body, err := proto.Marshal(&spans.TracesData{ResourceSpans: batch})
	if err != nil || !u.settings.Gzip {
		return body, err
	}
	var small bytes.Buffer
	w := gzip.NewWriter(&small)
	_, _ = w.Write(body) // a buffer takes everything
	_ = w.Close()
	return small.Bytes(), nil
}

// send tries once. again says that the receiver may take the same later, after wait if it says when.
func (u *traceUploader) send(ctx context.Context, body []byte) (wait time.Duration, again bool, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, u.settings.Endpoint, bytes.NewReader(body))
	if err != nil {
		return 0, false, err
	}
	for _, h := range u.settings.Headers {
		request.Header.Set(string(h.Key), h.Value.AsString())
	}
	request.Header.Set("Content-Type", "application/x-protobuf")
	request.Header.Set("User-Agent", u.agent)
	if u.settings.Gzip {
		request.Header.Set("Content-Encoding", "gzip")
	}
	response, err := u.client.Do(request)
	if err != nil {
		return 0, true, err
	}
	defer response.Body.Close() //nolint:errcheck // it was read
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, 64<<10))
	if response.StatusCode/100 == 2 {
		return 0, false, nil
	}
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	wait = min(time.Duration(max(seconds, 0))*time.Second, uploadWait)
	again = slices.Contains([]int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}, response.StatusCode)
	return wait, again, errors.New("the receiver of traces answered " + response.Status)
}
