package config

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
)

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

// String is the level as LOG_LEVEL has it.
func (l LogLevel) String() string { return strings.ToLower(slog.Level(l).String()) }

// LogLevelNow is the level that is in effect.
func (c *Config) LogLevelNow() LogLevel { return LogLevel(c.level.Level()) }

// SetLogLevel changes the level of what LogHandler returned.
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

// LogHandler writes log lines to w as LOG_LEVEL and LOG_FORMAT say, and from SetLogLevel on as that says.
func (c *Config) LogHandler(w io.Writer) slog.Handler {
	options := &slog.HandlerOptions{Level: c.level}
	if c.LogFormat == "text" {
		return slog.NewTextHandler(w, options)
	}
	return slog.NewJSONHandler(w, options)
}
