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

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
)

// uploader is an otlptrace.Client for OTLP over HTTP (https://opentelemetry.io/docs/specs/otlp/#otlphttp). The library's own client
// depends on gRPC, which adds 11 MB to the program. One goroutine uses it at a time.
type uploader struct {
	settings *config.TraceSettings
	agent    string
	receiver *flow.Dependency
	client   *http.Client
	life     context.Context //nolint:containedctx // the library does not cancel uploads at shutdown
	abort    context.CancelFunc
}

const (
	uploadTries = 5                // attempts for one batch
	uploadWait  = 10 * time.Second // the longest pause between them
)

func newUploader(s *config.TraceSettings, version string, log *slog.Logger) *uploader {
	life, abort := context.WithCancel(context.Background())
	return &uploader{
		life: life, abort: abort,
		settings: s, agent: "rabbitonce/" + version,
		receiver: flow.NewQuietDependency("traces", log, prometheus.NewGauge(prometheus.GaugeOpts{})), // logged, without a metric
		client: &http.Client{
			Timeout:       s.Timeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

func (u *uploader) Start(context.Context) error {
	transport := &http.Transport{IdleConnTimeout: time.Minute, MaxIdleConns: 1}
	u.client.Transport = transport
	if u.settings.CAFile == "" {
		return nil
	}
	pem, err := os.ReadFile(u.settings.CAFile)
	roots := x509.NewCertPool()
	if err == nil && !roots.AppendCertsFromPEM(pem) {
		err = fmt.Errorf("%s holds no certificate", u.settings.CAFile)
	}
	if err != nil {
		u.receiver.Down(fmt.Errorf("OTEL_EXPORTER_OTLP_CERTIFICATE: %w", err)) // and no receiver will be trusted
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	return nil
}

func (u *uploader) Stop(context.Context) error {
	u.client.CloseIdleConnections()
	return nil
}

// UploadTraces drops a batch that cannot be sent. It returns no error, because the library would log one for every batch.
func (u *uploader) UploadTraces(ctx context.Context, batch []*spans.ResourceSpans) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(u.life, cancel)()
	if err := u.upload(ctx, batch); err != nil {
		u.receiver.Down(fmt.Errorf("spans are dropped: %w", err))
	} else {
		u.receiver.Up()
	}
	return nil
}

func (u *uploader) upload(ctx context.Context, batch []*spans.ResourceSpans) error {
	body, err := encode(batch)
	if err != nil {
		return err
	}
	if u.settings.Gzip {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, _ = w.Write(body) // writing to a buffer cannot fail
		_ = w.Close()
		body = compressed.Bytes()
	}
	pauses := backoff.Backoff{First: time.Second, Last: uploadWait}
	for tries := 1; ; tries++ {
		wait, retry, err := u.send(ctx, body)
		if !retry || tries == uploadTries || backoff.Sleep(ctx, max(wait, pauses.Next())) != nil {
			return err
		}
	}
}

// send makes one attempt. wait is the receiver's Retry-After.
func (u *uploader) send(ctx context.Context, body []byte) (wait time.Duration, retry bool, err error) {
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
	retry = slices.Contains([]int{429, 502, 503, 504}, response.StatusCode) // as OTLP specifies
	return wait, retry, errors.New("the receiver of traces answered " + response.Status)
}
