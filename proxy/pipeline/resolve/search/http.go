package search

import (
	"bytes"
	"context"
	"regexp"

	"rabbitonce/forward"
)

// httpTransport asks the service's own search, and looks for FORWARD_LOOKUP_TEXT in the answer.
type httpTransport struct{ client *forward.Client }

func (h httpTransport) ask(ctx context.Context, send sender, terms Terms) (answer, error) {
	var body []byte
	err := send(ctx, func(ctx context.Context) (err error) {
		body, err = h.client.Search(ctx, terms)
		return err
	})
	return func(wanted Terms) bool { return h.shows(body, wanted) }, err
}

// shows reports whether a body has the message's text. Only the mark may be in capitals, which an ERP's code fields
// store. IDs that differ in case can be different messages.
func (h httpTransport) shows(body []byte, terms Terms) bool {
	if mark := terms["mark"]; mark != "" {
		inAnyCase := regexp.MustCompile("(?i)" + regexp.QuoteMeta(mark))
		body = inAnyCase.ReplaceAllLiteral(body, []byte(mark))
	}

	return bytes.Contains(body, []byte(h.client.SearchText(terms)))
}

func (httpTransport) remedy(err error) string { return Remedy(err) }
