package forward

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/internal/secret"
)

// fatalHealthError is a fatal error of PHP in the script that answers a health check.
type fatalHealthError struct{ error }

func (e fatalHealthError) Unwrap() error { return e.error }

// Why tells the status page that the service was reached.
func (fatalHealthError) Why() string { return whyUnhealthy }

// missingScriptError is php-fpm's answer to a health check whose script it cannot find or read.
type missingScriptError struct{ error }

func (e missingScriptError) Unwrap() error { return e.error }

// MissingScript lets the command check tell this error from a stopped service.
func (missingScriptError) MissingScript() {}

// explainScriptError marks the error of a health check whose script is missing or has died. Other errors stay as they are.
func explainScriptError(err error) error {
	switch {
	case errors.Is(err, fastcgi.ErrScript):
		return missingScriptError{err}
	case errors.Is(err, fastcgi.ErrFatal):
		return fatalHealthError{err}
	default:
		return err
	}
}

// quoteFailedHealth returns the start of the line that PHP has reported, without secrets and control characters, or else
// the start of the answer. That line can hold the service's secrets too, so it is in no error.
func (c *Client) quoteFailedHealth(answer healthAnswer) string {
	line := answer.phpError
	if answer.err != nil {
		line = fastcgi.ErrorLine(nil, answer.err)
	}
	if line == "" {
		return c.quote(answer.Answer)
	}

	line = secret.HideLikely(c.Redact(line))

	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.400s", strings.Join(words, " "))
}
