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

// phpPool is the php-fpm pool and the script of a FastCGI target. The url of such a target holds only the host, path
// and query that the script sees.
type phpPool struct {
	origin    string // the server and the script, as shown in logs and errors
	script    fastcgi.Script
	transport *fastcgi.Transport
}

// FastCGI reports whether messages go straight to php-fpm, so that no proxy can answer in its place.
func (c *Config) FastCGI() bool { return isFastCGI(c.URL) }

func isFastCGI(raw string) bool {
	return strings.HasPrefix(raw, "fastcgi:") || strings.HasPrefix(raw, "fastcgi+unix:")
}

// parseFastCGI fills t from a FastCGI URL. It takes the script out of the path, and parses the rest like the URL of an
// HTTP server.
func (t *target) parseFastCGI(raw, queue string) error {
	server, pathAndQuery, isUnix := splitFastCGIURL(raw)
	fullPath, _, _ := strings.Cut(pathAndQuery, "?")
	query := strings.TrimPrefix(pathAndQuery, fullPath) // with its "?"

	script, requestPath, err := fastcgi.SplitPath(fullPath)
	if err != nil {
		return err
	}

	withoutScript := server + requestPath + query
	if isUnix {
		err = t.parseUnix(withoutScript, queue)
	} else {
		err = t.parseHTTP(withoutScript, queue)
	}
	if err == errURLSyntax || err == errURLSocket { // show how to write a FastCGI URL instead
		return errURLFastCGI
	}
	if err != nil {
		return err
	}

	t.url.Scheme = fastCGIScheme
	t.php = t.newPHPPool(script)
	if !isUnix {
		t.addresses, err = tcpAddresses(t.url) // again, because FastCGI has its own default port
	}
	t.url.Host = "localhost" // the host that the script sees
	return err
}

// splitFastCGIURL splits a FastCGI URL before its path. It returns the server as "/path/to.sock:" for parseUnix, or as
// "http://host:port" for parseHTTP. pathAndQuery is empty if the URL is malformed.
func splitFastCGIURL(raw string) (server, pathAndQuery string, isUnix bool) {
	if rest, ok := strings.CutPrefix(raw, "fastcgi+unix:"); ok {
		server, pathAndQuery, _ = strings.Cut(rest, ":")
		return server + ":", pathAndQuery, true
	}

	parts, _ := splitURL(strings.Replace(raw, fastCGIScheme, "http", 1))
	return parts.origin, parts.path + parts.query, false
}

// newPHPPool returns the pool that runs script at the target's address.
func (t *target) newPHPPool(script fastcgi.Script) *phpPool {
	server := "fastcgi://" + t.url.Host
	if t.network == "unix" {
		server = "fastcgi+unix:" + t.addresses[0] + ":"
	}
	scriptURL := url.URL{Path: script.File}

	// The path of a probe may select another script, such as health.php. A lookup always runs the same script.
	scriptFor := script.Serving
	if t.variable == lookupVariable {
		scriptFor = func(string) fastcgi.Script { return script }
	}

	return &phpPool{
		origin: server + scriptURL.EscapedPath(),
		script: script,
		transport: &fastcgi.Transport{
			Dial:      t.dial,
			ScriptFor: scriptFor,
			MaxBody:   maxAnswerBody,
		},
	}
}

// ErrNoRequestPath is the result of ProbeScript for a script that exists and is probably a router, but gets no route.
var ErrNoRequestPath = errors.New("FORWARD_URL ends in index.php, so a framework would answer with its start page, " +
	"and messages could count as done without reaching their handler")

// ProbeScript checks, without running it, that php-fpm has the script of a FastCGI URL. The error is
// errors.ErrUnsupported if the server is not php-fpm.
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

// FastCGIHint names the likely cause of an error that only FastCGI has, and what to check. For any other error it
// returns "".
func FastCGIHint(err error) string {
	if problem, ok := errors.AsType[*fastcgi.Problem](err); ok {
		return problem.Hint
	}
	return ""
}
