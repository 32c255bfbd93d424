//go:build stacks

package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// siteReader reads the site in a window of one size.
type siteReader struct {
	*chromium
	site string
	look look
}

func TestSiteInABrowser(t *testing.T) {
	const prefix = "/rabbitonce" // as on GitHub Pages
	server := httptest.NewServer(http.StripPrefix(prefix, http.FileServer(http.Dir(testkit.RepositoryPath(siteFolder)))))
	t.Cleanup(server.Close)
	browser := startChromium(t)

	for _, window := range []look{{name: "desktop", width: 1366, height: 900}, phone} {
		browser.at(t, window)
		reader := siteReader{chromium: browser, site: server.URL + prefix, look: window}

		t.Run(window.name+"/navigation", reader.testNavigation)
		t.Run(window.name+"/search", reader.testSearch)
		t.Run(window.name+"/printed link", reader.testPrintedLink)
	}
}

func (r siteReader) testNavigation(t *testing.T) {
	r.open(t, r.site+"/")
	r.judge(t, "home")

	if r.look == phone {
		r.clickOn(t, `document.querySelector(".md-header [for=__drawer]")`)
	}
	r.waitUntil(t, `document.querySelector(".md-nav--primary").getBoundingClientRect().left >= 0`)
	r.judge(t, "navigation")

	var entries []string
	r.ask(t, `[...document.querySelectorAll(".md-nav--primary > ul > .md-nav__item--nested")].flatMap(section => [
	  section.querySelector("label").textContent.trim(),
	  ...[...section.querySelectorAll(":scope > nav > ul > li")].map(entry => entry.querySelector("a").href),
	])`, &entries)
	must.Equal(t, "the navigation", r.manualOrder(t), entries)
}

// manualOrder returns the headings of the manual's index, each followed by the URLs of its pages.
func (r siteReader) manualOrder(t *testing.T) (entries []string) {
	pageLink := regexp.MustCompile(`\]\(([^)]+)\.md[#)]`)

	for line := range strings.Lines(doctest.Read(t, "docs/README.md")) {
		if heading, isHeading := strings.CutPrefix(line, "## "); isHeading {
			entries = append(entries, strings.TrimSpace(heading))
		}
		if !strings.HasPrefix(line, "|") {
			continue
		}

		for _, link := range pageLink.FindAllStringSubmatch(line, -1) {
			entries = append(entries, r.site+path.Join("/docs", strings.Replace(link[1], "README", "index", 1))+".html")
		}
	}
	return entries
}

func (r siteReader) testSearch(t *testing.T) {
	const dialog = `[...document.body.children].find(e => e.shadowRoot).shadowRoot`
	const wholeMessage = "the success of a message could not be recorded: acking it and retrying. " +
		"Until then a duplicate can be processed again"

	r.open(t, r.site+"/")

	for _, search := range []struct{ name, query, page string }{
		{"setting", "SHUTDOWN_GRACE", "5-reference/configuration.html"},
		{"alert", "RabbitonceDeadLettersNotPublished", "runbooks/RabbitonceDeadLettersNotPublished.html"},
		{"log", wholeMessage, "5-reference/logs.html"},
		{"autoscaling", "autoscaling", "3-run/kubernetes.html"},
		{"reprocess", "reprocess message", "3-run/replays.html"},
		{"oauth", "OAuth", "5-reference/login.html"},
		{"hosted", "Amazon MQ", "5-reference/rabbitmq.html"},
		{"legacy", "timeout duplicate legacy", "2-adopt/unchanged-application.html"},
		{"ttl", "deduplication window", "5-reference/stores.html"},
		{"dlq", "replay dead letter queue", "3-run/dead-letters.html"},
		{"notice", "messages with an empty body were skipped as duplicates", "3-run/notices.html"},
	} {
		r.waitUntil(t, dialog+`.querySelector("input")`)
		r.clickOn(t, `[...document.querySelectorAll(".md-search__button, .md-header [for=__search]")].find(e => e.offsetWidth)`)
		r.waitUntil(t, dialog+`.activeElement.matches("input")`)
		r.must(t, "Input.insertText", map[string]any{"text": search.query}, nil)

		amongTheFirstThree := fmt.Sprintf(`[...%s.querySelectorAll("a")].slice(0, 3).find(a => a.href.includes(%q))`, dialog, search.page)
		r.waitUntil(t, amongTheFirstThree+" && !"+dialog+".getAnimations().length")
		r.judge(t, "search-"+search.name)

		r.clickOn(t, amongTheFirstThree)
		r.waitForPage(t, search.page)
		r.judge(t, search.name)
	}
}

func (r siteReader) testPrintedLink(t *testing.T) {
	r.open(t, r.site+"/docs/4-options/moving.md#stranded-retries")

	r.waitForPage(t, "moving.html")
	r.waitUntil(t, `document.querySelector(":target").id == "stranded-retries"`)
	r.judge(t, "printed-link")
}

// judge keeps a picture, and fails for a page wider than the window, a script's error or a request to another host.
func (r siteReader) judge(t *testing.T, name string) {
	t.Helper()
	r.picture(t, "site-"+r.look.name+"-"+name, false)

	var width int
	r.ask(t, `document.documentElement.scrollWidth`, &width)
	if width > r.look.width {
		t.Errorf("%s is %d pixels wide", name, width)
	}

	r.events = slices.DeleteFunc(r.events, isInlineRequest)
	r.events = slices.DeleteFunc(r.events, isAutofocusNotice)
	r.quiet(t, r.site)
	r.events = nil
}

// isInlineRequest recognizes the theme's icons, which are part of its style sheet.
func isInlineRequest(event message) bool {
	return event.Method == "Network.requestWillBeSent" && strings.Contains(string(event.Params), `"url":"data:`)
}

// isAutofocusNotice recognizes the browser's remark that an anchor in the URL wins over the search field.
func isAutofocusNotice(event message) bool {
	return event.Method == "Log.entryAdded" && strings.Contains(string(event.Params), "Autofocus processing was blocked")
}

// clickOn clicks with the mouse, so the element must be visible.
func (r siteReader) clickOn(t *testing.T, element string) {
	t.Helper()

	var box struct{ X, Y, Width, Height float64 }
	r.ask(t, element+`.getBoundingClientRect().toJSON()`, &box)

	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		event := map[string]any{"type": kind, "x": box.X + box.Width/2, "y": box.Y + box.Height/2, "button": "left", "clickCount": 1}
		r.must(t, "Input.dispatchMouseEvent", event, nil)
	}
}

func (r siteReader) waitForPage(t *testing.T, page string) {
	t.Helper()
	r.waitUntil(t, fmt.Sprintf(`location.pathname.endsWith(%q) && document.readyState == "complete"`, page))
}

// waitUntil polls a condition. It may throw while a page loads.
func (r siteReader) waitUntil(t *testing.T, condition string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	for {
		var answer struct{ Result struct{ Value bool } }
		err := r.call(ctx, "Runtime.evaluate", map[string]any{"expression": "!!(" + condition + ")"}, &answer)
		if err == nil && answer.Result.Value {
			return
		}

		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			r.picture(t, "site-"+r.look.name+"-failed", false)
			t.Fatalf("never true: %s (last error: %v)", condition, err)
		}
	}
}
