//go:build stacks

package browser

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// look is how the page is looked at.
type look struct {
	name          string
	width, height int
	dark          bool
	noScript      bool
	window        bool // the picture is of what the window shows, not of the whole page
}

var (
	desk  = look{name: "light", width: 1080, height: 900}
	night = look{name: "dark", width: 1080, height: 900, dark: true}
	phone = look{name: "phone", width: 360, height: 740}
	plain = look{name: "script-off", width: 1080, height: 900, noScript: true}

	deskWindow = look{name: "light", width: 1080, height: 900, window: true} // for a long list

	// Those of docs/3-run/operations.md.
	docsDay   = look{name: "docs-light", width: 960, height: 1060, window: true}
	docsNight = look{name: "docs-dark", width: 960, height: 1060, window: true, dark: true}
)

// at sets the window up.
func (c *chromium) at(t *testing.T, l look) {
	t.Helper()
	scheme := "light"
	if l.dark {
		scheme = "dark"
	}
	c.must(t, "Emulation.setDeviceMetricsOverride", map[string]any{"width": l.width, "height": l.height, "deviceScaleFactor": 1, "mobile": l.width < 500}, nil)
	c.must(t, "Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": scheme}}}, nil)
	c.must(t, "Emulation.setScriptExecutionDisabled", map[string]any{"value": l.noScript}, nil)
}

// picture keeps what is seen.
func (c *chromium) picture(t *testing.T, name string, whole bool) {
	t.Helper()
	var shot struct{ Data string }
	c.must(t, "Page.captureScreenshot", map[string]any{"format": "png", "captureBeyondViewport": whole}, &shot)
	content, err := base64.StdEncoding.DecodeString(shot.Data)
	must.Succeed(t, err)
	dir := testkit.RepositoryPath(".cache/page")
	must.Succeed(t, os.MkdirAll(dir, 0o755))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, name+".png"), content, 0o644))
}

// seen is what judge.js finds on the page.
type seen struct {
	Headline string   `json:"headline"`
	Text     string   `json:"text"`
	Faults   []string `json:"faults"`
	Charts   int      `json:"charts"`
}

// judgeScript looks at the page as it is laid out. A text's ground is that of the nearest element around it that has one.
const judgeScript = `(() => {
  const faults = [];
  if (document.documentElement.scrollWidth > innerWidth) faults.push("the page is " + document.documentElement.scrollWidth + " wide, the window " + innerWidth);
  const invisible = e => !!e.closest(".sr-only, [hidden]") || !e.getClientRects().length;
  const rgba = text => text.match(/[\d.]+/g).map(Number);
  const ground = e => {
    for (; e; e = e.parentElement) {
      const c = rgba(getComputedStyle(e).backgroundColor);
      if (c.length < 4 || c[3] > 0) return c;
    }
    return [255, 255, 255];
  };
  const light = c => {
    const [r, g, b] = c.slice(0, 3).map(v => (v /= 255) <= .03928 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4);
    return .2126 * r + .7152 * g + .0722 * b;
  };
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node; node = walker.nextNode();) {
    const e = node.parentElement;
    if (!node.data.trim() || invisible(e)) continue;
    const a = light(rgba(getComputedStyle(e).color)), b = light(ground(e));
    const contrast = (Math.max(a, b) + .05) / (Math.min(a, b) + .05);
    if (contrast < 4.5) faults.push("contrast " + contrast.toFixed(1) + ": " + node.data.trim().slice(0, 40));
    const range = document.createRange();
    range.selectNodeContents(node);
    for (const r of range.getClientRects()) if (r.right > innerWidth + 1) faults.push("beyond the edge: " + node.data.trim().slice(0, 40));
  }
  const figures = [...document.querySelectorAll("summary > *, .tallies tr > *, .dependencies > *, .top > *")].filter(e => !invisible(e) && !e.closest(".sr-only"));
  for (const a of figures) for (const b of figures) {
    if (a === b || a.parentElement !== b.parentElement || !(a.compareDocumentPosition(b) & 4)) continue;
    const p = a.getBoundingClientRect(), q = b.getBoundingClientRect();
    if (Math.min(p.right, q.right) - Math.max(p.left, q.left) > 1 && Math.min(p.bottom, q.bottom) - Math.max(p.top, q.top) > 1)
      faults.push("overlap: " + a.textContent.trim().slice(0, 30) + " / " + b.textContent.trim().slice(0, 30));
  }
  for (const table of document.querySelectorAll("table")) {
    if (!table.caption || !table.caption.textContent) faults.push("a table without a caption");
    if (table.querySelector("thead th:not([scope=col])") || table.querySelector("tbody tr:not(:has(th[scope=row]))")) faults.push("a table without headers");
  }
  return { headline: document.querySelector("h1").textContent, text: document.body.innerText, faults, charts: document.querySelectorAll("svg path").length };
})()`

// see opens the page, judges it, and keeps a picture.
func (c *chromium) see(t *testing.T, url, state string, l look) seen {
	t.Helper()
	c.at(t, l)
	c.open(t, url+"/")
	var s seen
	c.ask(t, judgeScript, &s)
	for _, f := range s.Faults {
		t.Errorf("%s, %s: %s", state, l.name, f)
	}
	c.picture(t, state+"-"+l.name, !l.window)
	c.quiet(t, url)
	return s
}

// quiet fails for what the browser complained of, and for requests to elsewhere.
func (c *chromium) quiet(t *testing.T, url string) {
	t.Helper()
	for _, e := range c.events {
		switch e.Method {
		case "Log.entryAdded", "Runtime.exceptionThrown", "Runtime.consoleAPICalled":
			t.Errorf("the browser says: %s", e.Params)
		case "Network.requestWillBeSent":
			var sent struct{ Request struct{ URL string } }
			must.Succeed(t, json.Unmarshal(e.Params, &sent))
			if !strings.HasPrefix(sent.Request.URL, url+"/") {
				t.Errorf("the page asked for %s", sent.Request.URL)
			}
		}
	}
}
