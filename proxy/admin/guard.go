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

// authorize protects the admin API. Without a token only local programs can connect, but those include browsers, through which
// any web page could send requests.
func authorize(token secure.Secret) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "no-store")
			switch {
			case fromWebPage(r):
				writeError(w, errorf(http.StatusForbidden, "requests from a web page are refused"))
			case token == "" && !isLoopbackHost(r.Host): // DNS rebinding
				writeError(w, errorf(http.StatusForbidden,
					"the Host header %q is not a loopback name: use 127.0.0.1 or localhost, or set ADMIN_TOKEN", r.Host))
			case token != "" && !hasToken(r, token):
				w.Header().Set("WWW-Authenticate", `Bearer realm="rabbitonce"`)
				writeError(w, errorf(http.StatusUnauthorized, "ADMIN_TOKEN is set: send it as Authorization: Bearer ..."))
			default:
				next.ServeHTTP(w, r)
			}
		})
	}
}

// hasToken compares hashes in constant time, so that timing reveals neither the token nor its length.
func hasToken(r *http.Request, token secure.Secret) bool {
	scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	got, want := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(token.Reveal()))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1 && strings.EqualFold(scheme, "Bearer")
}

func isLoopbackHost(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		host = strings.TrimSuffix(strings.TrimPrefix(hostPort, "["), "]")
	}
	return config.IsLoopback(host)
}

// fromWebPage looks for headers that only browsers send (https://fetch.spec.whatwg.org/#origin-header).
func fromWebPage(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return r.Header.Get("Origin") != "" || site != "" && site != "none"
}

// refuseBrowsers also checks the User-Agent: an image that a page loads from another host over plain HTTP has neither Origin nor
// Sec-Fetch-Site (https://www.w3.org/TR/fetch-metadata/#framework).
func refuseBrowsers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fromWebPage(r) || strings.HasPrefix(r.UserAgent(), "Mozilla/") {
			writeError(w, errorf(http.StatusForbidden, "requests from browsers are refused: use curl, or rabbitonce drain"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

const maxBody = 64 << 10

func limitBody(next http.Handler) http.Handler { return http.MaxBytesHandler(next, maxBody) }

// refuseBody accepts only an empty body or {}. Options in it would be ignored, and after clearDeadlines an unread body could block
// the connection forever.
func refuseBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := readBody(r, &struct{}{}); err != nil {
			writeError(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
