package forward

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"rabbitonce/forward/internal/contenttype"
	"rabbitonce/forward/internal/login"
)

// BodyTemplate builds the body of a request from a message.
type BodyTemplate interface {
	// Render returns the body, and may reuse the memory of buffer. valueOf returns the text of a placeholder, or "".
	// An error rejects the message without a request.
	Render(buffer, message []byte, valueOf func(placeholder string) string) ([]byte, error)
	// Placeholders returns the names that the template uses, without braces.
	Placeholders() []string
	// ContentType returns the media type of the bodies.
	ContentType() string
	// Secrets returns the texts that must not be shown if the service echoes them.
	Secrets() []string
}

// requestHeaderPrefix begins a placeholder for a line of FORWARD_HEADERS.
const requestHeaderPrefix = "request-header:"

// IsBodyPlaceholder reports whether a BodyTemplate can use {name}.
func IsBodyPlaceholder(name string) bool {
	if header, ok := strings.CutPrefix(name, requestHeaderPrefix); ok {
		return fieldName.MatchString(header)
	}
	return name == "queue" || name == login.TokenName || name == login.PasswordName || isMessagePlaceholder(name)
}

// useBody takes the template's result, and replaces p.request with a copy that has this body.
func (p *post) useBody(body []byte, err error) error {
	cfg := &p.client.config

	if err != nil {
		return fmt.Errorf("FORWARD_BODY: %w", err)
	}
	if len(body) <= maxSmallBody {
		p.bodyBuffer = body
	}

	rendered := &p.rendered
	*rendered = *p.request
	rendered.Body = body
	rendered.ContentEncoding = ""
	rendered.ContentType = cmp.Or(cfg.ContentType, cfg.Template.ContentType())

	p.client.warnings.checkFormSize(p.request.IdempotencyKey, cfg.Template.ContentType(), body)
	p.request = rendered
	return nil
}

func (p *post) bodyValue(placeholder string) string {
	if value, ok := p.client.queueValue(p.headers, placeholder); ok {
		return value
	}
	return p.request.placeholderValue(placeholder)
}

// queueValue returns the value of a placeholder that does not depend on the message.
func (c *Client) queueValue(headers *queueHeaders, placeholder string) (value string, ok bool) {
	header, readsHeader := strings.CutPrefix(placeholder, requestHeaderPrefix)

	switch {
	case readsHeader:
		return headers.staticValue(header), true
	case placeholder == "queue":
		return c.queue, true
	case placeholder == login.TokenName:
		return headers.token(), true
	}
	return "", false
}

// staticValue returns the value of a header without placeholders, or "".
func (q *queueHeaders) staticValue(name string) string {
	for _, header := range q.static {
		if strings.EqualFold(header.name, name) {
			return header.value
		}
	}
	return ""
}

// checkTemplateHeaders refuses headers that lack one which the template reads. Every message would be dead-lettered.
func (c *Config) checkTemplateHeaders(headers *queueHeaders) error {
	if err := headers.checkReadBy("FORWARD_BODY", c.Template); err != nil {
		return err
	}
	return headers.checkReadBy("FORWARD_LOOKUP_BODY", c.LookupBody)
}

func (q *queueHeaders) checkReadBy(variable string, template BodyTemplate) error {
	for _, placeholder := range placeholdersOf(template) {
		name, readsHeader := strings.CutPrefix(placeholder, requestHeaderPrefix)
		if readsHeader && q.staticValue(name) == "" {
			return fmt.Errorf("FORWARD_HEADERS lacks %s, which %s reads: add that line, with a fixed value", name, variable)
		}
	}
	return nil
}

// checkTemplate refuses the features that need a handler which was written for rabbitonce.
func (c *Config) checkTemplate() []error {
	if c.Template != nil && (c.Batches() || c.LongWork()) {
		return []error{errors.New("FORWARD_BODY is a template or a jq program, which cannot be combined with FORWARD_BATCH or " +
			"FORWARD_WORK_MAX, because those need a handler that was written for them: unset those, or FORWARD_BODY")}
	}
	return nil
}

// withBodyCharset lets a built XML body keep its charset under another type. Without one, Apache CXF reads Latin-1.
func (c *Config) withBodyCharset(contentType string) string {
	if c.Template == nil || !strings.HasSuffix(c.Template.ContentType(), "charset=utf-8") {
		return contentType
	}
	return contenttype.WithCharset(contentType, "utf-8")
}
