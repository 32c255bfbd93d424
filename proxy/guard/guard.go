package guard

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/config"
)

// Check returns the status and the reason if r must be refused, and sets the challenge of a 401. variable names the token's setting.
func Check(w http.ResponseWriter, r *http.Request, variable string, token secure.Secret) (code int, err error) {
	switch {
	case FromWebPage(r):
		return http.StatusForbidden, errors.New("requests from a web page are refused")
	case token == "" && !isLoopbackHost(r.Host): // DNS rebinding
		return http.StatusForbidden, fmt.Errorf("the Host header %.255q is not a loopback name: use 127.0.0.1 or localhost, or set %s", r.Host, variable)
	case token != "" && !hasToken(r, token):
		w.Header().Set("WWW-Authenticate", `Bearer realm="rabbitonce"`)
		return http.StatusUnauthorized, fmt.Errorf("%s is set: send it as Authorization: Bearer TOKEN", variable)
	}
	return http.StatusOK, nil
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

// FromWebPage looks for headers that only browsers send (https://fetch.spec.whatwg.org/#origin-header).
func FromWebPage(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return r.Header.Get("Origin") != "" || site != "" && site != "none"
}
