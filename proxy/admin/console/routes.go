package console

import (
	"embed"
	"net/http"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/page"
)

//go:embed assets
var assets embed.FS

// maxRequestBytes bounds a request's body. It allows for the largest text of the editor or pasted list, percent-encoded.
const maxRequestBytes = 4 << 20

// routes returns the handler of all pages. No GET request adds, changes or removes a dead letter.
func (c *Console) routes() http.Handler {
	mux := http.NewServeMux()

	statusPage := page.Routes(nil) // only its assets are used, which need no status
	mux.Handle("GET /page.css", statusPage["/page.css"])
	mux.Handle("GET /icon.svg", statusPage["/icon.svg"])
	mux.Handle("GET /console.css", serveAsset("console.css", "text/css; charset=utf-8"))
	mux.Handle("GET /console.js", serveAsset("console.js", "text/javascript; charset=utf-8"))

	mux.Handle("GET /{$}", c.handler(c.showQueues))
	mux.Handle("GET /search", c.handler(c.showSearch))
	mux.Handle("GET /queue", c.handler(c.showList))
	mux.Handle("GET /letter", c.handler(c.showDeadLetter))
	mux.Handle("GET /confirm", c.handler(c.showConfirmation))
	mux.Handle("GET /action", c.handler(c.showAction))
	mux.Handle("GET /outcome", c.handler(c.showOutcome))

	mux.Handle("GET /fields", c.handler(c.showFields))
	mux.Handle("GET /values", c.handler(c.readValues))
	mux.Handle("GET /paste", c.handler(c.showPaste))
	mux.Handle("POST /paste", c.handler(c.takePaste))
	mux.Handle("GET /review", c.handler(c.showReview))
	mux.Handle("GET /rest", c.handler(c.readRest))

	mux.Handle("GET /progress", c.handler(c.sendProgress))
	mux.Handle("GET /exported", c.handler(c.sendExportProgress))
	mux.Handle("GET /export", c.handler(c.sendExport))
	mux.Handle("GET /body", c.handler(c.sendBody))
	mux.Handle("GET /body-text", c.handler(c.sendBodyText))

	mux.Handle("POST /act", c.handler(c.startPlan))
	mux.Handle("POST /undo", c.handler(c.startUndo))
	mux.Handle("POST /edit", c.handler(c.startEdit))
	mux.Handle("POST /retry-now", c.handler(c.startRetryNow))
	mux.Handle("POST /cancel", c.handler(c.cancelTask))

	return c.access.protect(mux)
}

// handler wraps handle with what all pages need: it resets the idle time, parses the form, and shows an error as a page.
func (c *Console) handler(handle func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		c.lastUsed.Store(time.Now().UnixNano())

		r.Body = http.MaxBytesReader(w, r.Body, maxRequestBytes)
		if err := r.ParseForm(); err != nil {
			invalid := output.Usagef("the request is invalid, or larger than %d MiB: %v. A pasted list may have %d MiB",
				maxRequestBytes>>20, err, maxPastedBytes>>20)
			c.render(w, r, errorScreen(invalid, noRetryURL))
			return
		}

		if err := handle(w, r); err != nil {
			c.render(w, r, errorScreen(err, noRetryURL))
		}
	}
}

// serveAsset returns a handler for one embedded file.
func serveAsset(name, contentType string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", contentType)
		http.ServeFileFS(w, r, assets, "assets/"+name)
	}
}
