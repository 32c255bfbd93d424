package proxies

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Answer is an HTTP response. The start of its body is enough.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

// Server returns the values of Server and Via, joined by spaces.
func (a Answer) Server() string {
	return strings.Join(slices.Concat(a.Header.Values("Server"), a.Header.Values("Via")), " ")
}

// IsProxysOwn reports whether a proxy evidently answered without asking the service.
func (a Answer) IsProxysOwn() bool {
	if IsStockPage(a.Body) {
		return true
	}

	server := a.Server()
	return slices.ContainsFunc(knownProxies, func(p proxy) bool {
		return p.isOwnAnswer != nil && p.isNamedIn(server) && p.isOwnAnswer(a)
	})
}

// IsCached reports whether the answer evidently comes from a cache (RFC 9111, 5.1).
func (a Answer) IsCached() bool {
	age, _ := strconv.Atoi(a.Header.Get("Age"))
	if age > 0 {
		return true
	}

	return slices.ContainsFunc(knownProxies, func(p proxy) bool { return p.isCached != nil && p.isCached(a) })
}

// Name returns the proxy that wrote or passed on an answer, or "". server is as [Answer.Server] returns it.
func Name(server string, body []byte) string {
	for _, p := range knownProxies {
		if p.isNamedIn(server) || matches(p.stockPage, body) {
			return p.name
		}
	}
	return ""
}

// IsStockPage reports whether a body is an error page that a proxy has built in.
func IsStockPage(body []byte) bool { return Name("", body) != "" }

// IsAmbiguous503 reports whether an answer is a 503 that a proxy sends both if the service is down and if it dies
// during the request.
func IsAmbiguous503(status int, body []byte) bool {
	if status != http.StatusServiceUnavailable {
		return false
	}

	return slices.ContainsFunc(knownProxies, func(p proxy) bool {
		return matches(p.ambiguous503, body) && !matches(p.neverConnected, body)
	})
}

// MeansNotPassedOn reports whether a page for 503 that is not ambiguous proves that the service got no request, even if it
// came late. That of nginx does not: it is late only where the configuration turns a timeout into a 503.
func MeansNotPassedOn(body []byte) bool {
	return slices.ContainsFunc(knownProxies, func(p proxy) bool { return p.awaitsBackend && matches(p.stockPage, body) })
}

// NeedsKnownMethod reports whether a probe through the named proxy must use a standard HTTP method. Such a proxy does
// not treat an invented method like a POST, so its answer would not show an outage.
func NeedsKnownMethod(name string) bool {
	return slices.ContainsFunc(knownProxies, func(p proxy) bool { return p.knownMethodsOnly && p.name == name })
}

// SendsEmpty200 reports whether server is just the name of a proxy that can answer an empty 200 without the service.
func SendsEmpty200(server string) bool {
	return slices.ContainsFunc(knownProxies, func(p proxy) bool { return p.sendsEmpty200 && p.name == server })
}

func (p proxy) isNamedIn(server string) bool {
	return strings.Contains(strings.ToLower(server), strings.ToLower(p.name))
}

func matches(pattern *regexp.Regexp, body []byte) bool { return pattern != nil && pattern.Match(body) }
