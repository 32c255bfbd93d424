package main

import (
	"context"
	"io"
	"log/slog"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy"
)

func _() {
	is[func() []proxy.Command](proxy.Commands)
	has[proxy.DeadLetterMode](new(proxy.DeadLetterByReject))
	_ = holds{false: {}, proxy.DeadLetterByReject == "reject": {}}
	has[proxy.DeadLetterMode](new(proxy.DeadLetterToQueue))
	_ = holds{false: {}, proxy.DeadLetterToQueue == "queue": {}}
	is[func(context.Context, string, []string, []string, io.Writer, io.Writer) int](proxy.Execute)
	is[untypedNumber](proxy.ExitFailed)
	_ = holds{false: {}, proxy.ExitFailed == 1: {}}
	is[untypedNumber](proxy.ExitOK)
	_ = holds{false: {}, proxy.ExitOK == 0: {}}
	is[untypedNumber](proxy.ExitUsage)
	_ = holds{false: {}, proxy.ExitUsage == 2: {}}
	is[func([]string, string) (*proxy.Config, error)](proxy.Load)
	is[func(*proxy.Config, *slog.Logger) (*proxy.Proxy, error)](proxy.New)
	is[func(string) (proxy.Ordering, error)](proxy.ParseOrdering)
}

func _(v proxy.AdminConfig) {
	isComparable(v)
	_ = proxy.AdminConfig{
		AdminAddr:  v.AdminAddr,
		AdminToken: v.AdminToken,
	}
	has[string](&v.AdminAddr)
	has[dedup.Secret](&v.AdminToken)
	is[func() []error](v.Validate)
}

func _(v proxy.BodySource) {
	isComparable(v)
	_ = proxy.BodySource{}
	is[func() string](value(v).String)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.BrakeStatus) {
	isComparable(v)
	_ = proxy.BrakeStatus{
		Since:  v.Since,
		Next:   v.Next,
		InARow: v.InARow,
		Last:   v.Last,
		Hint:   v.Hint,
	}
	has[time.Time](&v.Since)
	has[time.Time](&v.Next)
	has[int](&v.InARow)
	has[string](&v.Last)
	has[string](&v.Hint)
}

func _(v proxy.BrokerConfig) {
	isComparable(v)
	_ = proxy.BrokerConfig{
		RabbitMQURL:           v.RabbitMQURL,
		RabbitMQUsername:      v.RabbitMQUsername,
		RabbitMQPassword:      v.RabbitMQPassword,
		RabbitMQTLSCAFile:     v.RabbitMQTLSCAFile,
		RabbitMQTLSCertFile:   v.RabbitMQTLSCertFile,
		RabbitMQTLSKeyFile:    v.RabbitMQTLSKeyFile,
		RabbitMQTLSServerName: v.RabbitMQTLSServerName,
		RabbitMQDeclare:       v.RabbitMQDeclare,
	}
	has[dedup.Secret](&v.RabbitMQURL)
	has[string](&v.RabbitMQUsername)
	has[dedup.Secret](&v.RabbitMQPassword)
	has[string](&v.RabbitMQTLSCAFile)
	has[string](&v.RabbitMQTLSCertFile)
	has[string](&v.RabbitMQTLSKeyFile)
	has[string](&v.RabbitMQTLSServerName)
	has[bool](&v.RabbitMQDeclare)
	is[func() []error](v.Validate)
}

func _(v proxy.Command) {
	_ = proxy.Command{
		Name:      v.Name,
		Arguments: v.Arguments,
		Short:     v.Short,
		Long:      v.Long,
	}
	has[string](&v.Name)
	has[string](&v.Arguments)
	has[string](&v.Short)
	has[string](&v.Long)
}

func _(v proxy.Config) {
	_ = proxy.Config{
		BrokerConfig:  v.BrokerConfig,
		AdminConfig:   v.AdminConfig,
		QueueNames:    v.QueueNames,
		HealthAddr:    v.HealthAddr,
		ReadyRequires: v.ReadyRequires,
		HealthDrain:   v.HealthDrain,
		ShutdownGrace: v.ShutdownGrace,
		LogLevel:      v.LogLevel,
		LogFormat:     v.LogFormat,
		Dedup:         v.Dedup,
		Traces:        v.Traces,
		Queues:        v.Queues,
		Version:       v.Version,
		Warnings:      v.Warnings,
		Notes:         v.Notes,
	}
	has[proxy.BrokerConfig](&v.BrokerConfig)
	has[dedup.Secret](&v.RabbitMQURL)
	has[string](&v.RabbitMQUsername)
	has[dedup.Secret](&v.RabbitMQPassword)
	has[string](&v.RabbitMQTLSCAFile)
	has[string](&v.RabbitMQTLSCertFile)
	has[string](&v.RabbitMQTLSKeyFile)
	has[string](&v.RabbitMQTLSServerName)
	has[bool](&v.RabbitMQDeclare)
	has[proxy.AdminConfig](&v.AdminConfig)
	has[string](&v.AdminAddr)
	has[dedup.Secret](&v.AdminToken)
	has[proxy.Names](&v.QueueNames)
	has[string](&v.HealthAddr)
	has[proxy.ReadyParts](&v.ReadyRequires)
	has[bool](&v.HealthDrain)
	has[time.Duration](&v.ShutdownGrace)
	has[proxy.LogLevel](&v.LogLevel)
	has[proxy.LogFormat](&v.LogFormat)
	has[dedup.Config](&v.Dedup)
	has[proxy.TracesConfig](&v.Traces)
	has[[]proxy.QueueConfig](&v.Queues)
	has[string](&v.Version)
	has[[]string](&v.Warnings)
	has[[]string](&v.Notes)
	is[func(io.Writer) slog.Handler](v.LogHandler)
	is[func() proxy.LogLevel](v.LogLevelNow)
	is[func(proxy.LogLevel)](v.SetLogLevel)
}

func _(v proxy.ConfigError) {
	_ = proxy.ConfigError{
		Problems: v.Problems,
	}
	has[[]string](&v.Problems)
	is[func() string](value(v).Error)
}

func _(v proxy.DeadLetterMode) {
	isComparable(v)
	isBasedOnString(v)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.HaltStatus) {
	isComparable(v)
	_ = proxy.HaltStatus{
		Why:   v.Why,
		Since: v.Since,
	}
	has[string](&v.Why)
	has[time.Time](&v.Since)
}

func _(v proxy.Ladder) {
	is[[]time.Duration](v)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.LogFormat) {
	isComparable(v)
	isBasedOnString(v)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.LogLevel) {
	isComparable(v)
	isBasedOnInt(v)
	is[func() string](value(v).String)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.Names) {
	is[[]string](v)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.Ordering) {
	_ = proxy.Ordering{}
	is[func() string](value(v).String)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.PartStatus) {
	isComparable(v)
	_ = proxy.PartStatus{
		Up:      v.Up,
		Problem: v.Problem,
		Why:     v.Why,
		Since:   v.Since,
	}
	has[bool](&v.Up)
	has[string](&v.Problem)
	has[string](&v.Why)
	has[time.Time](&v.Since)
}

func _(v proxy.Proxy) {
	_ = proxy.Proxy{}
	is[func() string](v.Addr)
	is[func() string](v.AdminAddr)
	is[func(context.Context) error](v.Run)
	is[func() proxy.Status](v.Status)
}

func _(v proxy.QueueConfig) {
	_ = proxy.QueueConfig{
		Name:            v.Name,
		Prefetch:        v.Prefetch,
		DeadLetterMode:  v.DeadLetterMode,
		DeadLetterQueue: v.DeadLetterQueue,
		Ordering:        v.Ordering,
		Body:            v.Body,
		BrakeAfter:      v.BrakeAfter,
		Retry:           v.Retry,
		Dedup:           v.Dedup,
		Forward:         v.Forward,
	}
	has[string](&v.Name)
	has[int](&v.Prefetch)
	has[proxy.DeadLetterMode](&v.DeadLetterMode)
	has[string](&v.DeadLetterQueue)
	has[proxy.Ordering](&v.Ordering)
	has[proxy.BodySource](&v.Body)
	has[int](&v.BrakeAfter)
	has[proxy.RetryConfig](&v.Retry)
	has[dedup.QueueConfig](&v.Dedup)
	has[forward.Config](&v.Forward)
}

func _(v proxy.QueueStatus) {
	_ = proxy.QueueStatus{
		Name:               v.Name,
		Consumer:           v.Consumer,
		Service:            v.Service,
		DeadLetters:        v.DeadLetters,
		WaitQueues:         v.WaitQueues,
		DeadLetterQueue:    v.DeadLetterQueue,
		Prefetch:           v.Prefetch,
		Concurrency:        v.Concurrency,
		InFlight:           v.InFlight,
		Waiting:            v.Waiting,
		Oldest:             v.Oldest,
		Retrying:           v.Retrying,
		Paused:             v.Paused,
		Counts:             v.Counts,
		Rates:              v.Rates,
		Reasons:            v.Reasons,
		GoesOnWithoutStore: v.GoesOnWithoutStore,
		Unclaimable:        v.Unclaimable,
		Brake:              v.Brake,
		Advice:             v.Advice,
		Hint:               v.Hint,
	}
	has[string](&v.Name)
	has[proxy.PartStatus](&v.Consumer)
	has[proxy.PartStatus](&v.Service)
	has[proxy.PartStatus](&v.DeadLetters)
	has[proxy.PartStatus](&v.WaitQueues)
	has[string](&v.DeadLetterQueue)
	has[int](&v.Prefetch)
	has[int](&v.Concurrency)
	has[int64](&v.InFlight)
	has[int64](&v.Waiting)
	has[*time.Time](&v.Oldest)
	has[int](&v.Retrying)
	has[[]proxy.HaltStatus](&v.Paused)
	has[map[string]uint64](&v.Counts)
	has[map[string]float64](&v.Rates)
	has[map[string]uint64](&v.Reasons)
	has[bool](&v.GoesOnWithoutStore)
	has[int](&v.Unclaimable)
	has[*proxy.BrakeStatus](&v.Brake)
	has[*dedup.Advice](&v.Advice)
	has[string](&v.Hint)
}

func _(v proxy.ReadyParts) {
	is[[]string](v)
	is[func(string) error](v.EnvDecode)
}

func _(v proxy.RetryConfig) {
	_ = proxy.RetryConfig{
		Backoff:     v.Backoff,
		MaxAttempts: v.MaxAttempts,
		MaxAge:      v.MaxAge,
		Hold:        v.Hold,
	}
	has[proxy.Ladder](&v.Backoff)
	has[int](&v.MaxAttempts)
	has[time.Duration](&v.MaxAge)
	has[time.Duration](&v.Hold)
}

func _(v proxy.Status) {
	_ = proxy.Status{
		Version:  v.Version,
		Replica:  v.Replica,
		State:    v.State,
		Missing:  v.Missing,
		Warnings: v.Warnings,
		Started:  v.Started,
		Store:    v.Store,
		Queues:   v.Queues,
	}
	has[string](&v.Version)
	has[string](&v.Replica)
	has[string](&v.State)
	has[[]string](&v.Missing)
	has[[]string](&v.Warnings)
	has[time.Time](&v.Started)
	has[proxy.PartStatus](&v.Store)
	has[[]proxy.QueueStatus](&v.Queues)
}

func _(v proxy.TracesConfig) {
	isComparable(v)
	_ = proxy.TracesConfig{
		Disabled:           v.Disabled,
		Exporter:           v.Exporter,
		Endpoint:           v.Endpoint,
		TracesEndpoint:     v.TracesEndpoint,
		Protocol:           v.Protocol,
		TracesProtocol:     v.TracesProtocol,
		Headers:            v.Headers,
		TracesHeaders:      v.TracesHeaders,
		Timeout:            v.Timeout,
		TracesTimeout:      v.TracesTimeout,
		Compression:        v.Compression,
		TracesCompression:  v.TracesCompression,
		Certificate:        v.Certificate,
		TracesCertificate:  v.TracesCertificate,
		ServiceName:        v.ServiceName,
		ResourceAttributes: v.ResourceAttributes,
		Sampler:            v.Sampler,
		SamplerArg:         v.SamplerArg,
	}
	has[bool](&v.Disabled)
	has[string](&v.Exporter)
	has[string](&v.Endpoint)
	has[string](&v.TracesEndpoint)
	has[string](&v.Protocol)
	has[string](&v.TracesProtocol)
	has[dedup.Secret](&v.Headers)
	has[dedup.Secret](&v.TracesHeaders)
	has[int](&v.Timeout)
	has[int](&v.TracesTimeout)
	has[string](&v.Compression)
	has[string](&v.TracesCompression)
	has[string](&v.Certificate)
	has[string](&v.TracesCertificate)
	has[string](&v.ServiceName)
	has[string](&v.ResourceAttributes)
	has[string](&v.Sampler)
	has[string](&v.SamplerArg)
}
