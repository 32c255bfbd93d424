package page

import (
	"embed"
	"io"
	"net/http"
	"time"

	statuspkg "rabbitonce/proxy/status"
)

// pageFiles are what a browser asks for beside the page. There is nothing else that it loads.
//
//go:embed page/page.css page/page.js page/icon.svg
var pageFiles embed.FS

// ContentSecurityPolicy lets a browser load the page's own files and nothing else, and run no script within the page: a name or an
// error that came through unescaped would still do nothing.
const ContentSecurityPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Routes are the status page and its files: what /status says, for a person who is on call. It shows no payloads and no
// message IDs, and works without its script.
func Routes(situations func() (statuspkg.Status, []statuspkg.Snapshot)) map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"/":         servePage(situations),
		"/page.css": pageFile("page.css", "text/css; charset=utf-8"),
		"/page.js":  pageFile("page.js", "text/javascript; charset=utf-8"),
		"/icon.svg": pageFile("icon.svg", "image/svg+xml"),
	}
}

func servePage(situations func() (statuspkg.Status, []statuspkg.Snapshot)) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		status, queues := situations()
		protectPage(w.Header(), "text/html; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, ViewPage(status, queues, time.Now()).Write())
	}
}

// pageFile serves an embedded file. Its name is no input of anybody.
func pageFile(name, contentType string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		content, err := pageFiles.ReadFile("page/" + name)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		protectPage(w.Header(), contentType)
		w.Header().Set("Cache-Control", "no-cache") // another version may follow at this address
		_, _ = w.Write(content)
	}
}

// protectPage has the browser take nothing but what comes from here.
func protectPage(h http.Header, contentType string) {
	h.Set("Content-Type", contentType)
	h.Set("Content-Security-Policy", ContentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}
