//go:build stacks

package browser

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// operator uses a console in a browser, with the keyboard only.
type operator struct {
	fixture.Test
	browser   *chromium
	program   *testkit.Program
	log       string              // the console's terminal
	forward   *testkit.FaultProxy // a port-forward to the console
	url       string              // of the first page, behind the port-forward, without its last slash
	downloads string
	choices   int // how often Enter or Space was pressed, each of which stands for a click
}

var printedURL = regexp.MustCompile(`http://(127\.0\.0\.1:\d+)(/\w+)(/\?token=\w+)`)

// startConsole runs the command, and opens the URL that it prints.
func startConsole(t *testing.T, browser *chromium, env map[string]string) *operator {
	t.Helper()
	o := &operator{Test: fixture.New(t), browser: browser, log: filepath.Join(t.TempDir(), "console.log"), downloads: t.TempDir()}
	env = maps.Clone(env)
	env["ADMIN_ADDR"] = cmp.Or(env["ADMIN_ADDR"], "none") // the default address may be another program's
	var printed []string
	var err error
	options := testkit.ProgramOptions{Name: "console", Path: shared.Binary.Path, Args: []string{"console", "--port", "0"}, Env: env, LogPath: o.log}
	options.Dir = filepath.Dir(o.log) // the console saves originals there
	o.program, err = testkit.StartProgram(o.Ctx, options, func() error {
		text, _ := os.ReadFile(o.log)
		if printed = printedURL.FindStringSubmatch(string(text)); printed == nil {
			return errors.New("no URL yet")
		}
		return nil
	})
	o.Must(err)
	t.Cleanup(func() { _ = o.program.Kill() })
	o.forward = o.StartFaultProxy(printed[1], testkit.Raw)
	o.url = "http://" + o.forward.Addr + printed[2]
	browser.must(t, "Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": o.downloads}, nil)
	browser.must(t, "Emulation.setFocusEmulationEnabled", map[string]any{"enabled": true}, nil)
	browser.at(t, desk)
	browser.events = nil
	o.visit(printed[3])
	return o
}

// holds evaluates a condition. It is false while the page is being replaced.
func (o *operator) holds(condition string) bool {
	var answer struct {
		Result struct{ Value json.RawMessage }
	}
	err := o.browser.call(o.Ctx, "Runtime.evaluate", map[string]any{"expression": "Boolean(" + condition + ")", "returnByValue": true}, &answer)
	return err == nil && string(answer.Result.Value) == "true"
}

func (o *operator) await(condition string) {
	o.Helper()
	ctx, cancel := context.WithTimeout(o.Ctx, testTimeout)
	defer cancel()
	if testkit.Poll(ctx, 50*time.Millisecond, func() (bool, error) { return o.holds(condition), nil }) != nil {
		var text string
		o.browser.ask(o.T, "document.body.innerText", &text)
		o.Fatalf("%s did not come true:\n%s", condition, text)
	}
}

// leave does something that leads to another page, and waits until that page has no progress to show.
func (o *operator) leave(do func()) {
	o.Helper()
	o.holds("window.left = true")
	do()
	o.await(`!window.left && document.readyState === "complete" && document.querySelector("h1") && !document.getElementById("task")`)
}

func (o *operator) visit(path string) {
	o.Helper()
	o.leave(func() { o.browser.must(o.T, "Page.navigate", map[string]any{"url": o.url + path}, nil) })
}

// back presses the browser's Back button.
func (o *operator) back() {
	o.Helper()
	o.leave(func() { o.holds("history.back()") })
}

// press presses Tab, Enter, Space or a character. The modifier 2 is Ctrl.
func (o *operator) press(key string, modifiers int) {
	o.Helper()
	code, text := map[string]int{"Tab": 9, "Enter": 13, " ": 32}[key], strings.NewReplacer("Tab", "", "Enter", "\r").Replace(key)
	if key == "Enter" || key == " " {
		o.choices++
	}
	if modifiers != 0 {
		text = ""
	}
	for _, kind := range []string{"keyDown", "keyUp"} {
		o.browser.must(o.T, "Input.dispatchKeyEvent",
			map[string]any{"type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code, "modifiers": modifiers}, nil)
	}
}

// tabTo presses Tab until the focus is visibly on the control whose name begins like this.
func (o *operator) tabTo(name string) {
	o.Helper()
	for range 200 {
		if o.holds(fmt.Sprintf(`(e => e !== document.body && (e.ariaLabel ?? (e.labels?.[0] ?? e).innerText).trim().startsWith(%q) &&
			getComputedStyle(e).outlineStyle !== "none")(document.activeElement)`, name)) {
			return
		}
		o.press("Tab", 0)
	}
	o.Fatalf("Tab does not reach %q", name)
}

// choose follows a link or a button to its page.
func (o *operator) choose(name string) {
	o.Helper()
	o.tabTo(name)
	o.leave(func() { o.press("Enter", 0) })
}

// clickOnFocus returns a function that clicks with the mouse where the focused control is now.
func (o *operator) clickOnFocus() (click func()) {
	var box struct{ X, Y float64 }
	o.browser.ask(o.T, "document.activeElement.getBoundingClientRect().toJSON()", &box)

	return func() {
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			event := map[string]any{"type": kind, "x": box.X + 5, "y": box.Y + 5, "button": "left", "clickCount": 1}
			o.browser.must(o.T, "Input.dispatchMouseEvent", event, nil)
		}
	}
}

// reloadUntil reads the page again until it has this text.
func (o *operator) reloadUntil(text string) {
	o.Helper()
	for !o.holds(fmt.Sprintf("document.body.innerText.includes(%q)", text)) {
		o.choose("Read again")
	}
}

func (o *operator) write(text string) {
	o.browser.must(o.T, "Input.insertText", map[string]any{"text": text}, nil)
}

func (o *operator) search(text string) {
	o.Helper()
	o.press("/", 0)
	o.write(text)
	o.leave(func() { o.press("Enter", 0) })
}

// replace selects a text in the editor, which has the focus, and types over it.
func (o *operator) replace(old, with string) {
	o.Helper()
	o.await(fmt.Sprintf(`(e => e.value.includes(%[1]q) && !e.setSelectionRange(e.value.indexOf(%[1]q), e.value.indexOf(%[1]q) + %d))(document.activeElement)`,
		old, len(old)))
	o.write(with)
}

// download follows a link to a file, and returns its content.
func (o *operator) download(name, pattern string) (content []byte) {
	o.Helper()
	o.tabTo(name)
	o.press("Enter", 0)
	o.Eventually("the download", func() (err error) {
		files, _ := filepath.Glob(filepath.Join(o.downloads, pattern))
		if len(files) != 1 {
			return fmt.Errorf("files: %v", files)
		}
		content, err = os.ReadFile(files[0])
		return err
	})
	return content
}

// see judges the page as it is in each look, keeps pictures, and wants this headline and these words.
func (o *operator) see(state, headline string, words ...string) {
	o.Helper()
	for _, l := range []look{night, phone, desk} {
		o.seeAt(state, l).wants(o.T, headline, words...)
	}
}

func (o *operator) seeAt(state string, l look) (s seen) {
	o.Helper()
	o.browser.at(o.T, l)
	o.browser.ask(o.T, judgeScript, &s)
	for _, f := range s.Faults {
		o.Errorf("%s, %s: %s", state, l.name, f)
	}
	o.browser.picture(o.T, "console-"+state+"-"+l.name, !l.window)
	return s
}
