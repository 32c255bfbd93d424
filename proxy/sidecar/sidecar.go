package sidecar

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/jobs"
)

// Listen opens SIDECAR_ADDR and returns the URL under which the service reaches it.
func Listen(cfg config.SidecarConfig) (l net.Listener, baseURL string, err error) {
	if l, err = net.Listen("tcp", cfg.SidecarAddr); err != nil {
		return nil, "", fmt.Errorf("SIDECAR_ADDR: listen: %w (if another program has the address, set a different SIDECAR_ADDR)", err)
	}
	host, _, _ := net.SplitHostPort(cfg.SidecarAddr) // a name may outlast the address that it has now
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return l, cmp.Or(strings.TrimRight(cfg.SidecarURL, "/"), "http://"+net.JoinHostPort(host, port)), nil
}

// Handler routes by the escaped path. Unlike http.ServeMux it never redirects, which would turn a client's POST into a GET.
type Handler struct {
	Queues []Reporter // those with long work
}

func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if rest, ok := strings.CutPrefix(r.URL.EscapedPath(), jobs.ReportPath); ok {
		h.report(w, r, rest)
		return
	}
	writeProblem(w, http.StatusNotFound, "no such route: POST to the URL in Delivery-Report, followed by a word such as /done")
}

// problem is the body of every error (RFC 9457).
type problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
}

func writeProblem(w http.ResponseWriter, code int, detail string) {
	switch code {
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", http.MethodPost)
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(problem{Title: http.StatusText(code), Status: code, Detail: detail}) // fails only if the client is gone
}
