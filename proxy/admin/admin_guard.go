package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"strings"

	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/config"
)

// guard decides whether a request to the admin listener may be answered. Without a token only programs of the same machine,
// or pod, reach the listener; a browser there is one of them, and a page of somebody else's must not give orders through it.
type guard struct {
	open  bool // there is no token
	token [sha256.Size]byte
}

func NewGuard(token secure.Secret) guard {
	return guard{open: token == "", token: sha256.Sum256([]byte(token.Reveal()))}
}

func (g guard) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if err := g.judge(r); err != nil {
			if err.status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", `Bearer realm="rabbitonce"`)
			}
			fail(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// judge returns why a request is refused, or nil.
func (g guard) judge(r *http.Request) *httpProblem {
	switch {
	case ofAPage(r):
		return problem(http.StatusForbidden, "a web page may not ask this")
	case g.open && !loopbackName(r.Host):
		// A name that somebody else's DNS leads here: DNS rebinding.
		return problem(http.StatusForbidden, "the Host header %q is no loopback name: ask for 127.0.0.1 or localhost, or set ADMIN_TOKEN", r.Host)
	case !g.open && !g.knows(r.Header.Get("Authorization")):
		return problem(http.StatusUnauthorized, "ADMIN_TOKEN is set: send it as Authorization: Bearer ...")
	}
	return nil
}

// ofAPage tells whether a browser asks for a web page. Browsers send these headers by themselves
// (https://fetch.spec.whatwg.org/#origin-header), other programs do not.
func ofAPage(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return r.Header.Get("Origin") != "" || site != "" && site != "none"
}

// withoutBrowsers refuses every browser. Its headers do not tell of a page that loads an image from another machine: by http
// Sec-Fetch-Site goes to the browser's own machine alone (https://www.w3.org/TR/fetch-metadata/#framework), and an image has no Origin.
func withoutBrowsers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ofAPage(r) || strings.HasPrefix(r.UserAgent(), "Mozilla/") {
			fail(w, problem(http.StatusForbidden, "a browser may not ask this, for a web page could be behind it: use curl, or rabbitonce drain"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// knows compares in a time that tells nothing of the token, its length included.
func (g guard) knows(authorization string) bool {
	scheme, given, _ := strings.Cut(authorization, " ")
	sum := sha256.Sum256([]byte(given))
	return subtle.ConstantTimeCompare(sum[:], g.token[:]) == 1 && strings.EqualFold(scheme, "Bearer")
}

// loopbackName tells whether a Host header names this machine, with or without a port.
func loopbackName(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		host = strings.TrimSuffix(strings.TrimPrefix(hostPort, "["), "]")
	}
	return config.IsLoopback(host)
}
