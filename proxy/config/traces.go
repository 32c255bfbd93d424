package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup/secure"

	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// Traces configures the export of spans (https://opentelemetry.io/docs/specs/otel/protocol/exporter/). The containers of a pod often
// share these variables, so a wrong value is only a warning: it is ignored, or turns tracing off if no export could work.
// It has many fields because OpenTelemetry defines most variables twice; the one with TRACES overrides the other.
type Traces struct {
	// Disabled turns traces off, whatever else is set.
	Disabled bool `env:"OTEL_SDK_DISABLED, default=false"`
	// Exporter is otlp or none; empty is otlp.
	Exporter string `env:"OTEL_TRACES_EXPORTER"`
	// Endpoint is the base of the receiver's URL, which gets /v1/traces appended.
	Endpoint string `env:"OTEL_EXPORTER_OTLP_ENDPOINT"`
	// TracesEndpoint is the whole URL.
	TracesEndpoint string `env:"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"`
	// Protocol is http/protobuf.
	Protocol       string `env:"OTEL_EXPORTER_OTLP_PROTOCOL"`
	TracesProtocol string `env:"OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"`
	// Headers go with each export: name=value, comma-separated, values percent-encoded. They may hold a key: never print them.
	Headers       secure.Secret `env:"OTEL_EXPORTER_OTLP_HEADERS"`
	TracesHeaders secure.Secret `env:"OTEL_EXPORTER_OTLP_TRACES_HEADERS"`
	// Timeout bounds one export attempt, in milliseconds. 0 is 10000.
	Timeout       int `env:"OTEL_EXPORTER_OTLP_TIMEOUT, default=0"`
	TracesTimeout int `env:"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT, default=0"`
	// Compression is none or gzip.
	Compression       string `env:"OTEL_EXPORTER_OTLP_COMPRESSION"`
	TracesCompression string `env:"OTEL_EXPORTER_OTLP_TRACES_COMPRESSION"`
	// Certificate is a file of authorities (PEM) that the receiver's certificate is checked against. Empty: the system's.
	Certificate       string `env:"OTEL_EXPORTER_OTLP_CERTIFICATE"`
	TracesCertificate string `env:"OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE"`
	// ServiceName names this program in traces. Empty: the attribute service.name, else rabbitonce.
	ServiceName string `env:"OTEL_SERVICE_NAME"`
	// ResourceAttributes are added to all spans: name=value, comma-separated, values percent-encoded.
	ResourceAttributes string `env:"OTEL_RESOURCE_ATTRIBUTES"`
	// Sampler is one of always_on, always_off, traceidratio and the same with parentbased_ before it.
	Sampler string `env:"OTEL_TRACES_SAMPLER, default=parentbased_always_on"`
	// SamplerArg is the share of traces for traceidratio, 0 to 1.
	SamplerArg string `env:"OTEL_TRACES_SAMPLER_ARG"`
}

// TraceSettings is the parsed form of Traces.
type TraceSettings struct {
	Endpoint   string
	Headers    []attribute.KeyValue
	Timeout    time.Duration
	Gzip       bool
	CAFile     string
	Attributes []attribute.KeyValue
	Sampler    sdk.Sampler
	ignored    []string // a warning for each value that was replaced by its default
}

func (s *TraceSettings) ignore(format string, args ...any) {
	s.ignored = append(s.ignored, fmt.Sprintf(format, args...)+"; the value is ignored")
}

// isShared reports whether a variable is OpenTelemetry's.
func isShared(name string) bool {
	return strings.HasPrefix(strings.TrimPrefix(name, "RABBITONCE_"), "OTEL_")
}

// normalizeShared applies OpenTelemetry's rules for values, and leaves other settings alone
// (https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables/).
func normalizeShared(name, value string) (string, error) {
	if !isShared(name) {
		return value, nil
	}
	switch lower := strings.ToLower(value); name[strings.LastIndex(name, "_")+1:] {
	case "DISABLED":
		if lower != "true" && lower != "false" {
			return "", fmt.Errorf("%q is neither true nor false", value)
		}
		return lower, nil
	case "TIMEOUT":
		if _, err := strconv.ParseUint(value, 10, 31); err != nil {
			return "", fmt.Errorf("%q is not a number of milliseconds, like 10000", value)
		}
	case "EXPORTER", "PROTOCOL", "COMPRESSION", "SAMPLER":
		return lower, nil
	}
	return value, nil
}

// Settings returns nil if tracing is off, with an error if an unsupported value is the cause.
func (c *Traces) Settings() (*TraceSettings, error) {
	if c.Disabled || c.Exporter == "none" || c.Endpoint == "" && c.TracesEndpoint == "" {
		return nil, nil
	}
	if c.Exporter != "" && c.Exporter != "otlp" {
		return nil, fmt.Errorf("OTEL_TRACES_EXPORTER: %q is not supported: only otlp", c.Exporter)
	}
	if name, protocol := otlpVariable("PROTOCOL", c.Protocol, c.TracesProtocol); protocol != "" && protocol != "http/protobuf" {
		return nil, fmt.Errorf("%s: %q is not supported: only http/protobuf, which receivers take on port 4318", name, protocol)
	}
	s := &TraceSettings{Timeout: 10 * time.Second}
	var err error
	if s.Endpoint, err = c.url(); err != nil {
		return nil, err
	}
	name, headers := otlpVariable("HEADERS", c.Headers, c.TracesHeaders)
	if s.Headers, err = keyValues(headers.Reveal()); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if _, ms := otlpVariable("TIMEOUT", c.Timeout, c.TracesTimeout); ms > 0 {
		s.Timeout = time.Duration(ms) * time.Millisecond
	}
	name, compression := otlpVariable("COMPRESSION", c.Compression, c.TracesCompression)
	if s.Gzip = compression == "gzip"; !s.Gzip && compression != "" && compression != "none" {
		s.ignore("%s: %q is neither none nor gzip", name, compression)
	}
	_, s.CAFile = otlpVariable("CERTIFICATE", c.Certificate, c.TracesCertificate)
	attributes, err := keyValues(c.ResourceAttributes)
	if err != nil {
		s.ignore("OTEL_RESOURCE_ATTRIBUTES: %v", err)
	}
	s.Attributes = append([]attribute.KeyValue{attribute.String("service.name", "rabbitonce")}, attributes...) // the last one counts
	if c.ServiceName != "" {
		s.Attributes = append(s.Attributes, attribute.String("service.name", c.ServiceName))
	}
	s.Sampler = c.sampler(s.ignore)
	return s, nil
}

// otlpVariable returns the name and value of the variable for traces if it is set, otherwise of the general one.
func otlpVariable[T comparable](what string, general, traces T) (name string, value T) {
	var zero T
	if traces != zero {
		return "OTEL_EXPORTER_OTLP_TRACES_" + what, traces
	}
	return "OTEL_EXPORTER_OTLP_" + what, general
}

func (c *Traces) url() (string, error) {
	name, text := otlpVariable("ENDPOINT", c.Endpoint, c.TracesEndpoint)
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", fmt.Errorf("%s: is not a URL like http://127.0.0.1:4318", name)
	}
	if c.TracesEndpoint == "" {
		u.Path = path.Join("/", u.Path, "v1/traces")
	}
	return u.String(), nil
}

// keyValues parses name=value,name=value (W3C Baggage). The error omits the text, which may contain a secret.
func keyValues(text string) ([]attribute.KeyValue, error) {
	var all []attribute.KeyValue
	for member := range strings.SplitSeq(text, ",") {
		name, value, found := strings.Cut(member, "=")
		if name = strings.TrimSpace(name); name == "" && !found {
			continue
		}
		decoded, err := url.PathUnescape(strings.TrimSpace(value))
		if !found || name == "" || err != nil {
			return nil, errors.New("is not a list of name=value, comma-separated, with percent-encoded values")
		}
		all = append(all, attribute.String(name, decoded))
	}
	return all, nil
}

func (c *Traces) sampler(ignore func(format string, args ...any)) sdk.Sampler {
	name, byParent := strings.CutPrefix(c.Sampler, "parentbased_")
	var s sdk.Sampler
	switch name {
	case "always_on":
		s = sdk.AlwaysSample()
	case "always_off":
		s = sdk.NeverSample()
	case "traceidratio":
		share, err := strconv.ParseFloat(cmp.Or(c.SamplerArg, "1"), 64)
		if err != nil || !(share >= 0 && share <= 1) {
			ignore("OTEL_TRACES_SAMPLER_ARG: %q is not a number from 0 to 1", c.SamplerArg)
			share = 1
		}
		s = sdk.TraceIDRatioBased(share)
	default:
		ignore("OTEL_TRACES_SAMPLER: %q is not supported: always_on, always_off, traceidratio, "+
			"or one of these with parentbased_ before it", c.Sampler)
		s, byParent = sdk.AlwaysSample(), true
	}
	if byParent {
		s = sdk.ParentBased(s)
	}
	return s
}
