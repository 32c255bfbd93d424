package forward

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// bodyProgram is a BodyTemplate that computes. It needs much more memory than its message, and may leave the mark out.
type bodyProgram interface {
	// RenderInTurn is Render, after a wait for the program's turn that ends at latestStart. It fails if it uses up the deadline.
	RenderInTurn(ctx context.Context, latestStart, deadline time.Time, buffer, message []byte, valueOf func(string) string) ([]byte, error)
}

// outcomeError is the error of a body that may be built later.
type outcomeError interface {
	error
	Outcome() Outcome
}

// outcomeOfBodyError returns the outcome of a request whose body was not built.
func outcomeOfBodyError(err error) Outcome {
	if postponed, ok := errors.AsType[outcomeError](err); ok {
		return postponed.Outcome()
	}
	return Reject
}

// buildBody replaces p.request with a copy whose body comes from the template, if there is one.
// A program's wait for its turn comes out of the request's time, because the claim's deadline is fixed.
func (p *post) buildBody(ctx context.Context, timeout time.Duration) error {
	template := p.client.config.Template
	if template == nil {
		return nil
	}

	program, isProgram := template.(bodyProgram)
	if !isProgram {
		return p.useBody(template.Render(p.bodyBuffer, p.request.Body, p.bodyValue))
	}

	latestStart := p.deadline.Add(timeout/10 - timeout) // a wait for the login has used the same tenth
	err := p.useBody(program.RenderInTurn(ctx, latestStart, p.deadline, p.bodyBuffer, p.request.Body, p.programValue))
	if err != nil {
		return err
	}
	return p.checkMark()
}

// programValue adds the one placeholder that only programs have.
func (p *post) programValue(placeholder string) string {
	if placeholder == "headers" {
		return steadyHeaders(p.request.Headers)
	}
	return p.bodyValue(placeholder)
}

// The broker, its plugins, tracing or a redrive can change these headers between two attempts.
var (
	unsteadyHeaders = []string{
		"x-delivery-count", "x-acquired-count", "x-death", "x-received-from", "x-routed-by", "timestamp_in_ms",
		"CC", "BCC", "traceparent", "tracestate",
	}
	unsteadyHeaderPrefixes = []string{"x-rabbitonce-", "x-first-death-", "x-last-death-", "x-shovelled"}
)

// steadyHeaders returns, as a JSON object, the headers that are the same in every attempt.
func steadyHeaders(headers map[string]any) string {
	steady := make(map[string]any, len(headers))
	for name, value := range headers {
		hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if !slices.Contains(unsteadyHeaders, name) && !slices.ContainsFunc(unsteadyHeaderPrefixes, hasPrefix) {
			steady[name] = jsonValue(textOrBytes(value))
		}
	}
	return jsonText(steady)
}

// textOrBytes lets the content decide, because some clients send text as bytes, and others bytes as text.
func textOrBytes(value any) any {
	if raw, isBytes := value.([]byte); isBytes && utf8.Valid(raw) {
		return string(raw)
	}
	if text, isText := value.(string); isText && !utf8.ValidString(text) {
		return []byte(text)
	}
	return value
}
