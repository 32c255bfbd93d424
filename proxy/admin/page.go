package admin

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/page"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/status"
)

// pageRoutes serves the status page. A response of the service may hold payload, so the page shows one only to a client that could
// also ask the admin API for it.
func pageRoutes(p *process.Process) map[string]http.HandlerFunc {
	routes := page.Routes(func() (status.Status, []status.Snapshot) {
		s, queues := p.PageSnapshots()
		for _, q := range queues {
			for i := range q.Failures {
				q.Failures[i].Response = ""
			}
		}
		return s, queues
	})
	public, local := routes["/"], page.Routes(p.PageSnapshots)["/"]
	routes["/"] = func(w http.ResponseWriter, r *http.Request) {
		if mayReadResponses(p.Cfg.AdminConfig, r) {
			local(w, r)
		} else {
			public(w, r)
		}
	}
	return routes
}

// mayReadResponses admits kubectl port-forward and a browser on this host. The Host header rules out DNS rebinding. Proxies on this host
// are recognized by their headers, and Istio's by its address, 127.0.0.6.
func mayReadResponses(cfg config.AdminConfig, r *http.Request) bool {
	if cfg.AdminToken != "" || cfg.AdminAddr == "" || cfg.AdminAddr == config.AdminOff {
		return false
	}
	for _, name := range []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"} {
		if r.Header.Get(name) != "" {
			return false
		}
	}
	peer, _ := netip.ParseAddrPort(r.RemoteAddr)
	ip := net.IP(peer.Addr().AsSlice())
	return (ip.Equal(net.IPv4(127, 0, 0, 1)) || ip.Equal(net.IPv6loopback)) && config.IsLoopback((&url.URL{Host: r.Host}).Hostname())
}
