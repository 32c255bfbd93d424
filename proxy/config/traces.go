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

	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"rabbitonce/dedup/secure"
)

// Traces configures the export of spans (https://opentelemetry.io/docs/specs/otel/protocol/exporter/). The containers
// of a pod often share these variables, so a wrong value is only a warning: it is ignored, or turns tracing off if no
// export could work. It has many fields because OpenTelemetry defines most variables twice; the one with TRACES
// overrides the other.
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

// ignore records a warning that an invalid value was replaced by its default.
func (s *TraceSettings) ignore(format string, args ...any) {
	s.ignored = append(s.ignored, fmt.Sprintf(format, args...)+"; the value is ignored")
}

// checkTraces adds a warning for each OTEL_ value that is invalid or unsupported.
func (c *Config) checkTraces(env *environment) {
	settings, err := c.Traces.Settings()
	if err != nil {
		c.warnf("%v; there are no traces", err)
		return
	}
	if settings != nil {
		c.Warnings = append(c.Warnings, settings.ignored...)
		warnOfOtherPropagators(env)
		warnOfClientCertificate(env)
	}
}

// warnOfOtherPropagators warns if OTEL_PROPAGATORS names a format other than those of the W3C.
func warnOfOtherPropagators(env *environment) {
	const variable = "OTEL_PROPAGATORS"

	list, _ := env.Lookup(variable)
	for name := range strings.SplitSeq(strings.ToLower(list), ",") {
		name = strings.TrimSpace(name)
		if name != "" && name != "tracecontext" && name != "baggage" {
			env.warn(variable, "%q is not supported: only tracecontext and baggage; "+
				"a message without the header traceparent begins a new trace", name)
		}
	}
}

// warnOfClientCertificate warns if the receiver is to get a client certificate, which the export never sends.
func warnOfClientCertificate(env *environment) {
	for _, variable := range []string{"OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", "OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE"} {
		if env.isSet(variable) {
			env.warn(variable, "is not supported: if the receiver requires a client certificate, "+
				"export to a collector that adds it")
		}
	}
}

// isOTelVariable reports whether a variable is OpenTelemetry's.
func isOTelVariable(name string) bool {
	return strings.HasPrefix(strings.TrimPrefix(name, "RABBITONCE_"), "OTEL_")
}

// normalizeOTelValue applies OpenTelemetry's rules to the value of an OTEL_ variable: booleans and keywords ignore
// case, and timeouts are milliseconds. The values of other variables are returned unchanged.
// See https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables/.
func normalizeOTelValue(name, value string) (string, error) {
	if !isOTelVariable(name) {
		return value, nil
	}

	lower := strings.ToLower(value)
	lastWord := name[strings.LastIndex(name, "_")+1:]
	switch lastWord {
	case "DISABLED":
		if lower != "true" && lower != "false" {
			return "", fmt.Errorf("%q is neither true nor false", value)
		}
		return lower, nil
	case "TIMEOUT":
		if _, err := strconv.ParseUint(value, 10, 31); err != nil { // must fit a signed 32-bit integer
			return "", fmt.Errorf("%q is not a number of milliseconds, like 10000", value)
		}
	case "EXPORTER", "PROTOCOL", "COMPRESSION", "SAMPLER":
		return lower, nil
	}
	return value, nil
}

// Settings parses the OTEL_ variables. It returns nil, nil if tracing is off, and an error if a value makes any export
// impossible. Other invalid values are replaced by their defaults.
func (c *Traces) Settings() (*TraceSettings, error) {
	hasEndpoint := c.Endpoint != "" || c.TracesEndpoint != ""
	if c.Disabled || c.Exporter == "none" || !hasEndpoint {
		return nil, nil
	}

	if c.Exporter != "" && c.Exporter != "otlp" {
		return nil, fmt.Errorf("OTEL_TRACES_EXPORTER: %q is not supported: only otlp", c.Exporter)
	}
	protocolVariable, protocol := otlpVariable("PROTOCOL", c.Protocol, c.TracesProtocol)
	if protocol != "" && protocol != "http/protobuf" {
		return nil, fmt.Errorf("%s: %q is not supported: only http/protobuf, which receivers take on port 4318",
			protocolVariable, protocol)
	}

	endpoint, err := c.endpointURL()
	if err != nil {
		return nil, err
	}

	headersVariable, headerList := otlpVariable("HEADERS", c.Headers, c.TracesHeaders)
	headers, err := parseKeyValues(headerList.Reveal())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", headersVariable, err)
	}

	settings := &TraceSettings{Endpoint: endpoint, Headers: headers}
	settings.setTransport(c)
	settings.setAttributes(c)
	settings.setSampler(c)
	return settings, nil
}

// otlpVariable returns the name and value of the variable for traces if it is set, otherwise of the general one.
func otlpVariable[T comparable](suffix string, general, traces T) (name string, value T) {
	var zero T
	if traces != zero {
		return "OTEL_EXPORTER_OTLP_TRACES_" + suffix, traces
	}
	return "OTEL_EXPORTER_OTLP_" + suffix, general
}

// endpointURL returns the URL that receives spans: TracesEndpoint as it is, or else Endpoint plus /v1/traces.
func (c *Traces) endpointURL() (string, error) {
	variable, text := otlpVariable("ENDPOINT", c.Endpoint, c.TracesEndpoint)
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || !isHTTPScheme(u.Scheme) {
		return "", fmt.Errorf("%s: is not a URL like http://127.0.0.1:4318", variable)
	}

	if c.TracesEndpoint == "" {
		u.Path = path.Join("/", u.Path, "v1/traces")
	}
	return u.String(), nil
}

// parseKeyValues parses name=value,name=value (W3C Baggage). The error omits the text, which may contain a secret.
func parseKeyValues(text string) ([]attribute.KeyValue, error) {
	var pairs []attribute.KeyValue
	for member := range strings.SplitSeq(text, ",") {
		if strings.TrimSpace(member) == "" {
			continue
		}

		name, encoded, found := strings.Cut(member, "=")
		name = strings.TrimSpace(name)
		value, err := url.PathUnescape(strings.TrimSpace(encoded))
		if !found || name == "" || err != nil {
			return nil, errors.New("is not a list of name=value, comma-separated, with percent-encoded values")
		}
		pairs = append(pairs, attribute.String(name, value))
	}
	return pairs, nil
}

// setTransport sets the timeout, compression and CA file of the export.
func (s *TraceSettings) setTransport(cfg *Traces) {
	const defaultTimeout = 10 * time.Second

	s.Timeout = defaultTimeout
	if _, milliseconds := otlpVariable("TIMEOUT", cfg.Timeout, cfg.TracesTimeout); milliseconds > 0 {
		s.Timeout = time.Duration(milliseconds) * time.Millisecond
	}

	variable, compression := otlpVariable("COMPRESSION", cfg.Compression, cfg.TracesCompression)
	s.Gzip = compression == "gzip"
	if !s.Gzip && compression != "" && compression != "none" {
		s.ignore("%s: %q is neither none nor gzip", variable, compression)
	}

	_, s.CAFile = otlpVariable("CERTIFICATE", cfg.Certificate, cfg.TracesCertificate)
}

// setAttributes sets the resource attributes. If service.name occurs more than once among them, the last one counts.
func (s *TraceSettings) setAttributes(cfg *Traces) {
	configured, err := parseKeyValues(cfg.ResourceAttributes)
	if err != nil {
		s.ignore("OTEL_RESOURCE_ATTRIBUTES: %v", err)
	}

	s.Attributes = []attribute.KeyValue{attribute.String("service.name", "rabbitonce")}
	s.Attributes = append(s.Attributes, configured...)
	if cfg.ServiceName != "" {
		s.Attributes = append(s.Attributes, attribute.String("service.name", cfg.ServiceName))
	}
}

// setSampler sets the sampler that OTEL_TRACES_SAMPLER names. An unknown name gives parentbased_always_on.
func (s *TraceSettings) setSampler(cfg *Traces) {
	name, parentBased := strings.CutPrefix(cfg.Sampler, "parentbased_")
	switch name {
	case "always_on":
		s.Sampler = sdk.AlwaysSample()
	case "always_off":
		s.Sampler = sdk.NeverSample()
	case "traceidratio":
		ratio, err := strconv.ParseFloat(cmp.Or(cfg.SamplerArg, "1"), 64)
		inRange := ratio >= 0 && ratio <= 1 // false for NaN
		if err != nil || !inRange {
			s.ignore("OTEL_TRACES_SAMPLER_ARG: %q is not a number from 0 to 1", cfg.SamplerArg)
			ratio = 1
		}
		s.Sampler = sdk.TraceIDRatioBased(ratio)
	default:
		s.ignore("OTEL_TRACES_SAMPLER: %q is not supported: "+
			"always_on, always_off, traceidratio, or one of these with parentbased_ before it", cfg.Sampler)
		s.Sampler = sdk.AlwaysSample()
		parentBased = true
	}

	if parentBased {
		s.Sampler = sdk.ParentBased(s.Sampler)
	}
}
