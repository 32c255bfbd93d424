package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"rabbitonce/dedup/id"
	"rabbitonce/forward"
)

// DeadLetterMode says how a message is dead-lettered.
type DeadLetterMode string

const (
	// DeadLetterToQueue publishes it to DEADLETTER_QUEUE, with the reason.
	DeadLetterToQueue DeadLetterMode = "queue"
	// DeadLetterByReject rejects it, so that the broker moves it to the dead-letter exchange of its queue, or drops it
	// when the queue has none (https://www.rabbitmq.com/docs/dlx).
	DeadLetterByReject DeadLetterMode = "reject"
)

// EnvDecode implements envconfig's decoder.
func (m *DeadLetterMode) EnvDecode(value string) error {
	if mode := DeadLetterMode(value); mode == DeadLetterToQueue || mode == DeadLetterByReject {
		*m = mode
		return nil
	}
	return fmt.Errorf("%q is not one of queue, reject", value)
}

// Ordering says which messages of a queue wait for each other. A message keeps its position during retries, so ordered messages
// wait in the process and never in a wait queue. The zero value is none.
type Ordering struct {
	text string
	Keys id.Sources // where key:SOURCE looks
}

// ParseOrdering parses none, queue, or key:SOURCE with a source as in DEDUP_ID_FROM.
func ParseOrdering(text string) (Ordering, error) {
	source, keyed := strings.CutPrefix(text, "key:")
	switch {
	case text == "none":
		return Ordering{}, nil
	case text == "queue":
		return Ordering{text: text}, nil
	case !keyed:
		return Ordering{}, fmt.Errorf("%q is not an ordering: none, queue, or key:SOURCE, like key:header:customer", text)
	case strings.Contains(source, ","):
		return Ordering{}, errors.New("a key has exactly one source: write it without a comma")
	}
	keys := id.ParseSources(source)
	if problems := keys.Problems(); len(problems) > 0 {
		return Ordering{}, errors.New(problems[0])
	}
	return Ordering{text: text, Keys: keys}, nil
}

// EnvDecode implements envconfig's decoder.
func (o *Ordering) EnvDecode(value string) (err error) {
	*o, err = ParseOrdering(value)
	return err
}

// String returns the value of ORDERING.
func (o Ordering) String() string { return cmp.Or(o.text, "none") }

// Enabled reports whether any order is kept.
func (o Ordering) Enabled() bool { return o.text != "" }

// Strict reports whether the whole queue is processed in order.
func (o Ordering) Strict() bool { return o.text == "queue" }

// BodySource selects the request body: the whole message, or one value of its JSON.
type BodySource struct {
	text string
	part *id.Part // nil: all
}

// EnvDecode implements envconfig's decoder.
func (b *BodySource) EnvDecode(text string) error {
	*b = BodySource{text: text}
	if text == "" || text == "raw" {
		return nil
	}
	pointer, ok := strings.CutPrefix(text, "json:")
	if !ok {
		return fmt.Errorf("%q is neither raw nor json:/POINTER, like json:/message", text)
	}
	part, err := id.ParsePart(pointer)
	if err != nil {
		return fmt.Errorf("%q: %w", text, err)
	}
	b.part = &part
	return nil
}

// String is the text of FORWARD_BODY.
func (b BodySource) String() string { return b.text }

var errNoPart = errors.New("the message has no JSON body with the value that FORWARD_BODY names")

// Extract returns the body and content type to send. The content type of an envelope does not describe a value inside it, so an
// extracted value is JSON unless setting (FORWARD_CONTENT_TYPE) names another type.
func (b BodySource) Extract(body []byte, contentType, setting string) (sent []byte, typ string, err error) {
	if b.part == nil {
		return body, contentType, nil
	}
	sent, ok := b.part.Of(body)
	if !ok {
		if cause := b.part.Explain(body); cause != "" {
			return nil, "", fmt.Errorf("%w (%s): %s", errNoPart, b.text, cause)
		}
		return nil, "", fmt.Errorf("%w (%s)", errNoPart, b.text)
	}
	if setting != "" && setting != forward.AutoType {
		return sent, setting, nil
	}
	return sent, "application/json", nil
}

// LogLevel is debug, info, warn or error.
type LogLevel slog.Level

// EnvDecode implements envconfig's decoder.
func (l *LogLevel) EnvDecode(value string) error {
	levels := map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}
	level, ok := levels[strings.ToLower(value)]
	if !ok {
		return fmt.Errorf("%q is not a log level: debug, info, warn or error", value)
	}
	*l = LogLevel(level)
	return nil
}

// String returns the value of LOG_LEVEL.
func (l LogLevel) String() string { return strings.ToLower(slog.Level(l).String()) }

// LogLevelNow returns the current level.
func (c *Config) LogLevelNow() LogLevel { return LogLevel(c.level.Level()) }

// SetLogLevel changes the level of all handlers from LogHandler.
func (c *Config) SetLogLevel(l LogLevel) { c.level.Set(slog.Level(l)) }

// LogFormat is json or text.
type LogFormat string

// EnvDecode implements envconfig's decoder.
func (f *LogFormat) EnvDecode(value string) error {
	if value != "json" && value != "text" {
		return fmt.Errorf("%q is not a log format: json or text", value)
	}
	*f = LogFormat(value)
	return nil
}

// LogHandler returns a handler that writes to w in LOG_FORMAT, at the current level.
func (c *Config) LogHandler(w io.Writer) slog.Handler {
	options := &slog.HandlerOptions{Level: c.level}
	if c.LogFormat == "text" {
		return slog.NewTextHandler(w, options)
	}
	return slog.NewJSONHandler(w, options)
}

// RequestedLogHandler returns a handler for the LOG_FORMAT of environ, whatever else is wrong there, or nil if it names no format.
func RequestedLogHandler(environ []string, w io.Writer) slog.Handler {
	cfg := Config{level: new(slog.LevelVar)}
	if format, _ := newEnvironment(environ).Lookup("LOG_FORMAT"); cfg.LogFormat.EnvDecode(format) != nil {
		return nil
	}
	return cfg.LogHandler(w)
}
