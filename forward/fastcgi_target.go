package forward

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"rabbitonce/forward/internal/fastcgi"
)

const fastCGIScheme = "fastcgi"

var errURLFastCGI = fmt.Errorf("is not a valid FastCGI URL: write fastcgi://host:port/path/to/script.php, or "+
	"fastcgi+unix:/path/to.sock:/path/to/script.php with a socket path of at most %d bytes", maxSocketPath)

// phpPool is the php-fpm and the script that a target names. The target's url then holds only the request's host, path and query.
type phpPool struct {
	origin    string // as shown, with the script
	script    fastcgi.Script
	transport *fastcgi.Transport
}

// FastCGI reports whether messages go straight to php-fpm, so that no proxy can answer in its place.
func (c *Config) FastCGI() bool { return isFastCGI(c.URL) }

func isFastCGI(raw string) bool {
	return strings.HasPrefix(raw, "fastcgi:") || strings.HasPrefix(raw, "fastcgi+unix:")
}

// parseFastCGI takes the script out of a URL, and parses the rest like the URL of an HTTP server.
func (t *target) parseFastCGI(raw, queue string) error {
	parse := t.parseHTTP
	raw = strings.Replace(raw, fastCGIScheme, "http", 1)
	server, rest := raw, ""
	if socket, ok := strings.CutPrefix(raw, "http+unix:"); ok {
		server, rest, _ = strings.Cut(socket, ":")
		parse, server = t.parseUnix, server+":"
	} else if parts := urlParts.FindStringSubmatch(raw); parts != nil {
		server, rest = parts[1], parts[2]+parts[3]
	}
	fullPath, _, _ := strings.Cut(rest, "?")
	script, requestPath, err := fastcgi.SplitPath(fullPath)
	if err != nil {
		return err
	}
	if err = parse(server+requestPath+rest[len(fullPath):], queue); err == errURLSyntax || err == errURLSocket {
		return errURLFastCGI
	} else if err != nil {
		return err
	}
	t.url.Scheme = fastCGIScheme
	origin := "fastcgi+unix:" + t.addresses[0] + ":"
	if t.network == "tcp" {
		origin = "fastcgi://" + t.url.Host
		t.addresses, err = tcpAddresses(t.url)
	}
	t.url.Host = "localhost"
	t.php = &phpPool{origin: origin + (&url.URL{Path: script.File}).EscapedPath(), script: script}
	t.php.transport = &fastcgi.Transport{Dial: t.dial, ScriptFor: script.Serving, MaxBody: maxAnswerBody}
	if t.variable == lookupVariable { // its only request path is its own
		t.php.transport.ScriptFor = func(string) fastcgi.Script { return script }
	}
	return err
}

// ErrNoRequestPath is the result of ProbeScript for a script that exists and is probably a router, but gets no route.
var ErrNoRequestPath = errors.New("FORWARD_URL ends in index.php, so a framework would answer with its start page, " +
	"and messages could count as done without reaching their handler")

// ProbeScript checks, without running it, that php-fpm has the script of a FastCGI URL. The error is errors.ErrUnsupported if the
// server is not php-fpm.
func (c *Client) ProbeScript(ctx context.Context) error {
	php := c.target.php
	if php == nil {
		return errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, ErrTimeout)
	defer cancel()
	if err := php.transport.Find(ctx, php.script); err != nil {
		return fmt.Errorf("%s: %w", c.target, err)
	}
	if php.script.LacksRoute() {
		return ErrNoRequestPath
	}
	return nil
}

// FastCGIHint names the likely cause of an error that only FastCGI has, and what to check. For any other error it returns "".
func FastCGIHint(err error) string {
	if problem, ok := errors.AsType[*fastcgi.Problem](err); ok {
		return problem.Hint
	}
	return ""
}
