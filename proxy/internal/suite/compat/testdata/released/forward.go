package main

import (
	"context"
	"net"
	"net/http"
	"time"

	"rabbitonce/forward"
)

func _() {
	is[untypedString](forward.AutoType)
	_ = holds{false: {}, forward.AutoType == "auto": {}}
	is[func(int, http.Header, time.Time) (forward.Outcome, time.Duration)](forward.Classify)
	has[forward.Outcome](new(forward.Defer))
	_ = holds{false: {}, forward.Defer == 2: {}}
	has[forward.Outcome](new(forward.Done))
	_ = holds{false: {}, forward.Done == 1: {}}
	has[error](&forward.ErrTimeout)
	has[forward.Outcome](new(forward.Fail))
	_ = holds{false: {}, forward.Fail == 3: {}}
	has[forward.Finding](new(forward.FoundDone))
	_ = holds{false: {}, forward.FoundDone == 1: {}}
	has[forward.KeyFormat](new(forward.KeyPlain))
	_ = holds{false: {}, forward.KeyPlain == "plain": {}}
	has[forward.KeyFormat](new(forward.KeyQuoted))
	_ = holds{false: {}, forward.KeyQuoted == "quoted": {}}
	has[time.Duration](new(forward.LookupTimeout))
	_ = holds{false: {}, forward.LookupTimeout == 10000000000: {}}
	has[forward.Finding](new(forward.NeverDone))
	_ = holds{false: {}, forward.NeverDone == 2: {}}
	is[func(forward.Config, string) (*forward.Client, error)](forward.New)
	has[forward.Finding](new(forward.NoAnswer))
	_ = holds{false: {}, forward.NoAnswer == 3: {}}
	has[forward.Finding](new(forward.NoService))
	_ = holds{false: {}, forward.NoService == 4: {}}
	has[forward.Finding](new(forward.NotKnown))
	_ = holds{false: {}, forward.NotKnown == 0: {}}
	is[func() []forward.Outcome](forward.Outcomes)
	has[forward.Outcome](new(forward.Reject))
	_ = holds{false: {}, forward.Reject == 4: {}}
	has[forward.Outcome](new(forward.Unknown))
	_ = holds{false: {}, forward.Unknown == 0: {}}
	has[forward.UnknownPolicy](new(forward.UnknownDeadLetter))
	_ = holds{false: {}, forward.UnknownDeadLetter == "deadletter": {}}
	has[forward.UnknownPolicy](new(forward.UnknownLookup))
	_ = holds{false: {}, forward.UnknownLookup == "lookup": {}}
	has[forward.UnknownPolicy](new(forward.UnknownRetry))
	_ = holds{false: {}, forward.UnknownRetry == "retry": {}}
	has[forward.Outcome](new(forward.Unreachable))
	_ = holds{false: {}, forward.Unreachable == 5: {}}
}

func _(v forward.Client) {
	_ = forward.Client{}
	is[func()](v.Close)
	is[func(context.Context, string) (forward.Finding, error)](v.Lookup)
	is[func(context.Context, *forward.Request) forward.Result](v.Post)
	is[func(context.Context) error](v.Probe)
	is[func(context.Context, string) error](v.ProbeLookup)
	is[func() string](v.Target)
}

func _(v forward.Config) {
	_ = forward.Config{
		URL:            v.URL,
		Timeout:        v.Timeout,
		Concurrency:    v.Concurrency,
		HealthPath:     v.HealthPath,
		Rate:           v.Rate,
		Headers:        v.Headers,
		CAFile:         v.CAFile,
		IdempotencyKey: v.IdempotencyKey,
		ContentType:    v.ContentType,
		StatusDone:     v.StatusDone,
		StatusDefer:    v.StatusDefer,
		StatusFail:     v.StatusFail,
		StatusReject:   v.StatusReject,
		StatusUnknown:  v.StatusUnknown,
		OnUnknown:      v.OnUnknown,
		UnknownMax:     v.UnknownMax,
		LookupURL:      v.LookupURL,
		Dial:           v.Dial,
	}
	has[string](&v.URL)
	has[time.Duration](&v.Timeout)
	has[int](&v.Concurrency)
	has[string](&v.HealthPath)
	has[float64](&v.Rate)
	has[string](&v.Headers)
	has[string](&v.CAFile)
	has[forward.KeyFormat](&v.IdempotencyKey)
	has[string](&v.ContentType)
	has[forward.Statuses](&v.StatusDone)
	has[forward.Statuses](&v.StatusDefer)
	has[forward.Statuses](&v.StatusFail)
	has[forward.Statuses](&v.StatusReject)
	has[forward.Statuses](&v.StatusUnknown)
	has[forward.UnknownPolicy](&v.OnUnknown)
	has[int](&v.UnknownMax)
	has[string](&v.LookupURL)
	has[func(ctx context.Context, network string, address string) (net.Conn, error)](&v.Dial)
	is[func() []error](v.Validate)
}

func _(v forward.Finding) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v forward.KeyFormat) {
	isComparable(v)
	isBasedOnString(v)
}

func _(v forward.Lease) {
	isComparable(v)
	v = interface {
		AfterLost(func()) bool
	}(nil)
	is[func(func()) bool](value(v).AfterLost)
}

func _(v forward.Outcome) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v forward.Request) {
	_ = forward.Request{
		Queue:           v.Queue,
		Exchange:        v.Exchange,
		RoutingKey:      v.RoutingKey,
		IdempotencyKey:  v.IdempotencyKey,
		Attempt:         v.Attempt,
		OutcomeUnknown:  v.OutcomeUnknown,
		Timeout:         v.Timeout,
		Permit:          v.Permit,
		Lease:           v.Lease,
		MessageID:       v.MessageID,
		CorrelationID:   v.CorrelationID,
		Type:            v.Type,
		AppID:           v.AppID,
		ReplyTo:         v.ReplyTo,
		ContentType:     v.ContentType,
		ContentEncoding: v.ContentEncoding,
		Timestamp:       v.Timestamp,
		Priority:        v.Priority,
		Redelivered:     v.Redelivered,
		Headers:         v.Headers,
		Body:            v.Body,
	}
	has[string](&v.Queue)
	has[string](&v.Exchange)
	has[string](&v.RoutingKey)
	has[string](&v.IdempotencyKey)
	has[int](&v.Attempt)
	has[bool](&v.OutcomeUnknown)
	has[time.Duration](&v.Timeout)
	has[func() error](&v.Permit)
	has[forward.Lease](&v.Lease)
	has[string](&v.MessageID)
	has[string](&v.CorrelationID)
	has[string](&v.Type)
	has[string](&v.AppID)
	has[string](&v.ReplyTo)
	has[string](&v.ContentType)
	has[string](&v.ContentEncoding)
	has[time.Time](&v.Timestamp)
	has[uint8](&v.Priority)
	has[bool](&v.Redelivered)
	has[map[string]any](&v.Headers)
	has[[]byte](&v.Body)
}

func _(v forward.Result) {
	_ = forward.Result{
		Outcome:        v.Outcome,
		Status:         v.Status,
		RetryAfter:     v.RetryAfter,
		Excerpt:        v.Excerpt,
		Err:            v.Err,
		DroppedHeaders: v.DroppedHeaders,
	}
	has[forward.Outcome](&v.Outcome)
	has[int](&v.Status)
	has[time.Duration](&v.RetryAfter)
	has[[]byte](&v.Excerpt)
	has[error](&v.Err)
	has[int](&v.DroppedHeaders)
}

func _(v forward.Statuses) {
	_ = v[0]
	is[func(string) error](v.EnvDecode)
}

func _(v forward.UnknownPolicy) {
	isComparable(v)
	isBasedOnString(v)
}
