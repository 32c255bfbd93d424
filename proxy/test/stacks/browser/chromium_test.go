//go:build stacks

package browser

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"

	"rabbitonce/proxy/test/kit/must"
)

// chromium is a browser without a window. Its methods are for one goroutine.
type chromium struct {
	process *exec.Cmd
	to      *os.File
	answers chan message // closed when the browser is gone
	reading sync.WaitGroup
	last    int
	session string // of the tab
	events  []message
}

// message is one of the protocol: a command, its answer, or an event.
type message struct {
	ID        int                       `json:"id,omitempty"`
	SessionID string                    `json:"sessionId,omitempty"`
	Method    string                    `json:"method,omitempty"`
	Params    json.RawMessage           `json:"params,omitempty"`
	Result    json.RawMessage           `json:"result,omitempty"`
	Error     *struct{ Message string } `json:"error,omitempty"`
}

// startChromium opens a browser with one empty tab. It ends with the test.
func startChromium(t *testing.T) *chromium {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v: .ci/install browser installs it", err)
	}
	hear, to, err := os.Pipe()
	must.Succeed(t, err)
	from, say, err := os.Pipe()
	must.Succeed(t, err)
	c := &chromium{to: to, answers: make(chan message, 1024)}
	c.process = exec.Command(path, "--headless=new", "--remote-debugging-pipe", "--user-data-dir="+t.TempDir(), "--no-first-run",
		"--no-sandbox",                 // it is refused as root, and everything that is opened here is ours
		"--disable-back-forward-cache", // Back loads the page again and restores its form, as any browser may
		"--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--hide-scrollbars")
	c.process.ExtraFiles = []*os.File{hear, say}                // its descriptors 3 and 4
	c.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // with all its processes
	must.Succeed(t, c.process.Start())
	_, _ = hear.Close(), say.Close()
	c.reading.Go(func() { c.read(from) })
	t.Cleanup(c.close)
	c.openTab(t)
	return c
}

// openTab opens an empty tab, sends all further commands to it, and returns its session.
func (c *chromium) openTab(t *testing.T) string {
	t.Helper()
	c.session = ""
	var target struct{ TargetID string }
	c.must(t, "Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var attached struct{ SessionID string }
	c.must(t, "Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached)
	c.session = attached.SessionID
	for _, domain := range []string{"Page", "Network", "Log", "Runtime"} {
		c.must(t, domain+".enable", nil, nil)
	}
	return c.session
}

// switchTo shows the tab with this session, and sends all further commands to it.
func (c *chromium) switchTo(t *testing.T, session string) {
	t.Helper()
	c.session = session
	c.must(t, "Page.bringToFront", nil, nil)
}

func (c *chromium) read(from *os.File) {
	defer close(c.answers)
	defer from.Close()
	r := bufio.NewReaderSize(from, 1<<20)
	for {
		text, err := r.ReadBytes(0)
		if err != nil {
			return
		}
		var m message
		if json.Unmarshal(text[:len(text)-1], &m) == nil {
			c.answers <- m
		}
	}
}

// close ends the browser with all its processes.
func (c *chromium) close() {
	_ = c.to.Close()
	_ = syscall.Kill(-c.process.Process.Pid, syscall.SIGKILL)
	_ = c.process.Wait()
	for range c.answers { // so that read ends
	}
	c.reading.Wait()
}

// must sends a command and decodes its answer, unless into is nil.
func (c *chromium) must(t *testing.T, method string, params, into any) {
	t.Helper()
	must.Succeed(t, c.call(t.Context(), method, params, into))
}

func (c *chromium) call(ctx context.Context, method string, params, into any) error {
	c.last++
	m := message{ID: c.last, SessionID: c.session, Method: method}
	var err error
	if params != nil {
		if m.Params, err = json.Marshal(params); err != nil {
			return err
		}
	}
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if _, err := c.to.Write(append(text, 0)); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	answer, err := c.next(ctx, func(a message) bool { return a.ID == m.ID })
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", method, err)
	case answer.Error != nil:
		return fmt.Errorf("%s: %s", method, answer.Error.Message)
	case into == nil:
		return nil
	}
	return json.Unmarshal(answer.Result, into)
}

// next waits for a message, and keeps the events before it.
func (c *chromium) next(ctx context.Context, wanted func(message) bool) (message, error) {
	for {
		select {
		case m, open := <-c.answers:
			if !open {
				return m, errors.New("the browser has ended")
			}
			if m.ID == 0 {
				c.events = append(c.events, m)
			}
			if wanted(m) {
				return m, nil
			}
		case <-ctx.Done():
			return message{}, context.Cause(ctx)
		}
	}
}

// open loads an address and waits until it is there with its files.
func (c *chromium) open(t *testing.T, url string) {
	t.Helper()
	c.events = nil

	var navigation struct{ ErrorText string }
	c.must(t, "Page.navigate", map[string]any{"url": url}, &navigation)
	if navigation.ErrorText != "" {
		t.Fatalf("open %s: %s", url, navigation.ErrorText)
	}

	loaded := func(m message) bool { return m.Method == "Page.loadEventFired" }
	if !slices.ContainsFunc(c.events, loaded) {
		_, err := c.next(t.Context(), loaded)
		must.Succeed(t, err)
	}
}

// ask evaluates JavaScript and decodes its value, that of a promise when it is fulfilled.
func (c *chromium) ask(t *testing.T, script string, into any) {
	t.Helper()
	var answer struct {
		Result    struct{ Value json.RawMessage }
		Exception *struct {
			Text      string
			Exception struct{ Description string }
		} `json:"exceptionDetails"`
	}
	c.must(t, "Runtime.evaluate", map[string]any{"expression": script, "returnByValue": true, "awaitPromise": true}, &answer)
	if answer.Exception != nil {
		t.Fatalf("%s: %s", answer.Exception.Text, answer.Exception.Exception.Description)
	}
	must.Succeed(t, json.Unmarshal(answer.Result.Value, into))
}
