package console

import (
	"bufio"
	"cmp"
	"encoding/json"
	"net/http"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// screen is the content of a page, without the frame that all pages share.
type screen struct {
	title       string
	body        g.Node
	breadcrumbs []g.Node
	searchIn    selection // what the search box searches; without a queue, all queues
	searchText  string    // the text in the search box
	statusCode  int       // 0 means 200
	refreshTo   string    // where a browser without the script goes next
	movedTo     string    // if set, a read shows nothing, and leads to this page

	// For a page that shows the result of a read.
	readAt  time.Time
	address string // the page's URL, for the link "Read again"
}

// render writes a whole page: the top bar, the result of the action that led to the page, and the content.
func (c *Console) render(w http.ResponseWriter, r *http.Request, content screen) {
	var refresh g.Node
	if content.refreshTo != "" {
		refresh = h.NoScript(h.Meta(g.Attr("http-equiv", "refresh"), h.Content("1; url="+content.refreshTo)))
	}

	body := h.Body(
		c.topBar(content),
		h.Main(
			c.lastActionResult(r).banner(),
			content.body,
			content.searchIn.queue.undoSection(),
			content.footer(),
		),
	)

	statusCode := cmp.Or(content.statusCode, http.StatusOK)
	writeHTML(w, statusCode, head(content.title, refresh), body)
}

// topBar shows the breadcrumbs and the search box.
func (c *Console) topBar(content screen) g.Node {
	logo := h.Img(h.Src("icon.svg"), h.Alt(""))
	home := h.A(h.Class("home"), h.Href(firstPageURL), logo, g.Text("rabbitonce"))

	return h.Header(h.Class("bar"),
		h.Nav(h.Aria("label", "Path"), home, g.Group(content.breadcrumbs)),
		c.searchBox(content.searchIn, content.searchText),
	)
}

// searchBox returns the form that searches some dead letters of one queue, or all queues if scope has none.
func (c *Console) searchBox(scope selection, text string) g.Node {
	if len(c.queues) == 1 { // searching all queues is searching this one
		scope.queue = c.queues[0]
	}

	target := "search"
	label := "Search all queues"
	var scopeFields g.Node
	if scope.queue != nil {
		target = "queue"
		label = "Search " + scope.queue.Name
		scopeFields = hiddenFields(scope.parameters()...)
	}

	placeholder := "Message ID or any text"
	if !scope.selector.IsZero() {
		placeholder = "Search this list"
		label = placeholder
	}

	return h.Form(h.Role("search"), h.Action(target),
		scopeFields,
		h.Input(h.Type("search"), h.ID("search"), h.Name("text"), h.Value(text), h.Required(), h.AutoComplete("off"),
			h.Placeholder(placeholder), h.Aria("label", label), h.Aria("keyshortcuts", "/")),
		h.Button(g.Text("Search")),
	)
}

// footer says when the content was read, with a link to read it again. It is nil for a screen without a read.
func (s screen) footer() g.Node {
	if s.address == "" {
		return nil
	}

	return h.Footer(h.P(
		g.Text("Read at "+status.Clock(s.readAt)+" · "),
		h.A(h.Href(s.address), keepsTicks(), g.Text("Read again")),
	))
}

// head returns the head element of every page. extra may be nil.
func head(title string, extra g.Node) g.Node {
	return h.Head(
		h.Meta(h.Charset("utf-8")),
		h.Meta(h.Name("viewport"), h.Content("width=device-width, initial-scale=1")),
		h.Meta(h.Name("color-scheme"), h.Content("light dark")),
		h.TitleEl(g.Text(title+" · rabbitonce")),
		h.Link(h.Rel("icon"), h.Href("icon.svg"), h.Type("image/svg+xml")),
		h.Link(h.Rel("stylesheet"), h.Href("page.css")),
		h.Link(h.Rel("stylesheet"), h.Href("console.css")),
		h.Script(h.Src("console.js"), h.Defer()),
		extra,
	)
}

// writeHTML answers with an HTML document, in which invisible characters are escaped.
func writeHTML(w http.ResponseWriter, statusCode int, head, body g.Node) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(statusCode)

	document := h.Doctype(h.HTML(h.Lang("en"), head, body))
	out := bufio.NewWriter(w)
	_ = document.Render(output.EscapingWriter{To: out}) // fails only if the browser is gone
	_ = out.Flush()
}

// writeJSON answers with JSON. It always returns nil, so that a handler can end with it.
func writeJSON(w http.ResponseWriter, value any) error {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails only if the browser is gone
	return nil
}
