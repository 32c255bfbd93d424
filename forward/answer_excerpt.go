package forward

import (
	"bytes"
	"path"

	"rabbitonce/forward/internal/readable"
	"rabbitonce/forward/internal/secret"
)

// excerpt returns a copy of body for Result.Excerpt. The answer to a batch keeps its secrets, because it is yet to be
// judged: a key in its list may contain the same text.
func (p *post) excerpt(body []byte) []byte {
	if p.request.Batch != 0 {
		return append([]byte(nil), body...)
	}
	return p.redactedExcerpt(body)
}

// errorExcerpt is like excerpt, but condenses a long error page of the service for an operator. A proxy's page stays
// as it is, because its exact text names the proxy.
func (p *post) errorExcerpt(text []byte, origin Origin) []byte {
	if p.request.Diagnose || len(text) <= maxExcerpt || origin != FromService {
		return p.excerpt(text)
	}

	if readable.IsTraceback(text) { // its end is kept, and that cut could split a secret
		text = p.withoutSecrets(text, len(text))
	}
	return p.excerpt(readable.Condense(p.withShortStrings(text), maxExcerpt))
}

// withShortStrings brings the end of an application's long JSON answer into the excerpt. An ERP, for example, sends its
// traceback before its message. A handler usually begins with its message, which stays whole if the end is out of reach.
func (p *post) withShortStrings(text []byte) []byte {
	if p.request.Diagnose || p.request.Batch != 0 || len(text) <= maxExcerpt {
		return text
	}

	short := readable.ShortenStrings(p.withoutSecrets(text, len(text)), maxExcerpt) // a cut could split a secret

	callsApplication := p.client.config.LookupText != "" || p.client.config.Template != nil
	if len(short) > maxExcerpt && !callsApplication {
		return text
	}
	return short
}

// failTextExcerpt is like excerpt for a body that contains FORWARD_FAIL_TEXT. It shows the error, not the page before it.
func (p *post) failTextExcerpt(body []byte) []byte {
	if short := p.withShortStrings(body); bytes.Contains(short, p.client.failText) {
		body = short
	}

	if failTextAt := bytes.Index(body, p.client.failText); failTextAt > maxExcerpt/2 {
		body = body[failTextAt:]
	}
	return p.excerpt(body)
}

// redactedExcerpt returns as much of text as the request asks for, without secrets.
func (p *post) redactedExcerpt(text []byte) []byte {
	if p.request.Diagnose {
		return p.withoutSecrets(text, len(text))
	}
	return p.withoutSecrets(text, maxExcerpt)
}

// withoutSecrets returns a copy of at most limit bytes of text. It hides the client's secrets, and that of the report
// URL, which is its last path segment.
func (p *post) withoutSecrets(text []byte, limit int) []byte {
	if p.request.ReportURL != "" {
		text = bytes.ReplaceAll(text, []byte(path.Base(p.request.ReportURL)), []byte(secret.Mask))
	}
	return p.client.secrets.Excerpt(text, limit)
}
