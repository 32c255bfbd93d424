package admin

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/page"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/status"
)

// pageRoutes returns the handlers of the status page, by path. The service's responses may contain payload, so the
// page shows them only to a client that could also get them from the admin API.
func pageRoutes(p *process.Process) map[string]http.HandlerFunc {
	routes := page.Routes(func() (status.Status, []status.Snapshot) {
		current, snapshots := p.PageSnapshots()
		redactResponses(snapshots)
		return current, snapshots
	})

	redactedPage := routes["/"]
	fullPage := page.Routes(p.PageSnapshots)["/"]

	routes["/"] = func(w http.ResponseWriter, r *http.Request) {
		if mayReadResponses(p.Cfg.AdminConfig, r) {
			fullPage(w, r)
		} else {
			redactedPage(w, r)
		}
	}
	return routes
}

// redactResponses removes the service's responses from the snapshots, in place.
func redactResponses(snapshots []status.Snapshot) {
	for queue := range snapshots {
		snapshot := &snapshots[queue]
		snapshot.Quotes = forward.Quotes{}

		for i := range snapshot.Failures {
			snapshot.Failures[i].Response = ""
		}
	}
}

// mayReadResponses reports whether the client may see the service's responses, which can contain payload. The client
// must be able to get them from the admin API anyway: that API needs no token, and the request comes directly from this
// host, as from a local browser or kubectl port-forward.
func mayReadResponses(cfg config.AdminConfig, r *http.Request) bool {
	if cfg.AdminToken != "" || adminIsOff(cfg) {
		return false
	}

	// A proxy on this host would make a remote client look local.
	proxyHeaders := []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}
	for _, name := range proxyHeaders {
		if r.Header.Get(name) != "" {
			return false
		}
	}

	// Not every loopback address counts: Istio's proxy connects from 127.0.0.6.
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // an unreadable address does not count as local
	ip := net.IP(peer.Addr().AsSlice())
	peerIsLocal := ip.Equal(net.IPv4(127, 0, 0, 1)) || ip.Equal(net.IPv6loopback)

	// A web page can point its own host name at 127.0.0.1 (DNS rebinding), so the Host header must be local too.
	requested := url.URL{Host: r.Host}
	return peerIsLocal && config.IsLoopback(requested.Hostname())
}
