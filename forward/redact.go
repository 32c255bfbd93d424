package forward

import (
	"cmp"
	"encoding/base64"
	"net/url"
	"slices"
	"strings"
)

// minSecret is the length of the shortest text that is redacted. Shorter ones would match parts of ordinary words.
const minSecret = 5

// publicHeaders are the headers of FORWARD_HEADERS whose values are not treated as secrets.
var publicHeaders = []string{"Host", "Connection", "Content-Type", "Accept", "X-Forwarded-Proto"}

// findSecrets lists the configured texts that errors must not show, longest first. A service may echo them in a
// malformed answer, which net/http then quotes.
func (c *Client) findSecrets(custom []customHeader) []string {
	secrets := urlSecrets(c.target.url, c.target.auth)
	if c.lookup != nil {
		secrets = append(secrets, urlSecrets(c.lookup.url, c.lookup.auth)...)
	}
	if c.health != nil {
		secrets = append(secrets, urlSecrets(c.health, "")...) // a health path has no credentials of its own
	}
	if c.config.Template != nil {
		secrets = append(secrets, c.config.Template.Secrets()...)
	}

	for _, header := range custom {
		if slices.Contains(publicHeaders, header.name) {
			continue
		}
		for _, secret := range headerSecrets(header) {
			secrets = append(secrets, secret)
			if c.config.Template != nil { // {request-header:NAME} puts it into the body
				secrets = append(secrets, c.config.Template.Spellings(secret)...)
			}
		}
	}

	// The service's address is logged anyway, and Origin or Referer often repeats its start.
	address := c.target.String()
	secrets = slices.DeleteFunc(secrets, func(secret string) bool { return strings.HasPrefix(address, secret) })

	slices.Sort(secrets)
	secrets = slices.Compact(secrets)

	// Replacing a short secret first would leave visible the rest of a longer secret that contains it.
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	return slices.DeleteFunc(secrets, func(secret string) bool { return len(secret) < minSecret })
}

// headerSecrets lists the fixed text of a header, and the parts of it that a service may show alone.
func headerSecrets(header customHeader) (secrets []string) {
	for _, part := range header.value {
		secrets = append(secrets, strings.TrimSpace(part.literal), basicPassword(part.literal))
		secrets = append(secrets, strings.Fields(part.literal)...) // the token after Bearer or Basic

		if strings.EqualFold(header.name, "Cookie") {
			secrets = append(secrets, cookieValues(part.literal)...)
		}
	}
	return secrets
}

// cookieValues lists the values in a Cookie header, both encoded and decoded. Unlike http.ParseCookie, it accepts any text.
func cookieValues(cookies string) (values []string) {
	for cookie := range strings.SplitSeq(cookies, ";") {
		_, value, _ := strings.Cut(cookie, "=")
		value = strings.Trim(value, "\" \t")
		values = append(values, value)

		if decoded, err := url.PathUnescape(value); err == nil {
			values = append(values, decoded)
		}
	}
	return values
}

// urlSecrets lists the credentials and query values of a URL, both encoded and decoded.
// auth is the URL's Authorization header, or "".
func urlSecrets(u *url.URL, auth string) []string {
	secrets := []string{auth, strings.TrimPrefix(auth, "Basic "), basicPassword(auth), u.RawQuery}
	for _, values := range u.Query() {
		for _, value := range values {
			secrets = append(secrets, value, url.QueryEscape(value))
		}
	}
	return secrets
}

// basicPassword returns the password in a value of Authorization, or "". PHP decodes it into $_SERVER, which scripts
// like to log.
func basicPassword(auth string) string {
	encoded, isBasic := strings.CutPrefix(auth, "Basic ")
	if !isBasic {
		return ""
	}

	login, _ := base64.StdEncoding.DecodeString(encoded)
	_, password, _ := strings.Cut(string(login), ":")
	return password
}

// redact removes the secrets from an error's text.
func (c *Client) redact(err error) error {
	return &redactedError{text: c.Redact(err.Error()), err: err}
}

// Redact removes the configured secrets from a text, such as an answer that echoes the request.
func (c *Client) Redact(text string) string {
	for _, secret := range c.headers.Load().secrets {
		text = strings.ReplaceAll(text, secret, "***")
	}
	return text
}

// redactEcho removes the configured secrets from the answer of an application that was not written for rabbitonce.
// Such an application may echo a refused request, and its answers are quoted in the log.
func (c *Client) redactEcho(body []byte) []byte {
	if c.config.Template == nil && c.config.DoneText == "" {
		return body
	}
	return []byte(c.Redact(string(body)))
}

// redactLocation shortens a Location header for the log, or returns "" if it is invalid. It drops credentials, query
// and path parameters (;jsessionid=), which may contain tokens.
func (c *Client) redactLocation(location string) string {
	const maxLength = 200

	parsed, err := url.Parse(location)
	if err != nil {
		return ""
	}

	path, _, _ := strings.Cut(parsed.Path, ";")
	public := url.URL{Scheme: parsed.Scheme, Host: parsed.Host, Path: path}
	text := c.Redact(public.String())
	return text[:min(len(text), maxLength)]
}

// redactQuotes cuts an error's text at the first quote. A crashing service may print the message instead of an answer,
// net/http quotes malformed answers, and logs must not contain payloads.
func redactQuotes(err error) error {
	if before, _, found := strings.Cut(err.Error(), `"`); found {
		return &redactedError{text: before + "...", err: err}
	}
	return err
}

// redactedError replaces the text of an error and still wraps it.
type redactedError struct {
	text string
	err  error
}

func (e *redactedError) Error() string { return e.text }

func (e *redactedError) Unwrap() error { return e.err }
