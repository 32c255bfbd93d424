//go:build stacks

package services

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"text/template"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

//go:embed testdata
var testdata embed.FS

// What all servers are given alike.
const (
	workers   = 4               // requests at once
	keepAlive = time.Second     // when an idle connection is closed
	timeLimit = 6 * time.Second // of a request
)

// advisedKeepAlive is what the manual asks for. It replaces keepAlive for the servers that close an idle connection
// without a look at what has come in: for those, a stall of 100 ms would make an outcome unknown.
const advisedKeepAlive = 2 * time.Second

// host is one server of a kind: its programs, the folder that they have for themselves, and the journal of the service.
type host struct {
	t       *testing.T
	ctx     context.Context
	dir     string
	addr    string // 127.0.0.1:PORT, of what rabbitonce speaks to
	url     string
	journal journal

	socket string // the path of a Unix socket, if the server listens there instead of at addr
	caFile string // of the authority behind the server's certificate, if it has one

	keepAlive time.Duration // after which the server at addr closes an idle connection
	timeLimit time.Duration // of a request, on the servers that have one

	keepers []*keeper // the last is the one at addr
	reload  func() error

	handOver func(testkit.ProgramOptions) // if set, it runs the next program in place of a keeper
}

// newHost returns a host that runs nothing yet.
func newHost(t *testing.T) *host {
	t.Helper()
	dir, err := os.MkdirTemp("", "rabbitonce-services-") // a short name: there are Unix sockets in it
	must.Succeed(t, err)
	h := &host{t: t, ctx: t.Context(), dir: dir, journal: journal{filepath.Join(dir, "journal")}}
	h.keepAlive = keepAlive
	h.timeLimit = timeLimit
	t.Cleanup(h.close)
	h.addr = h.reserve()
	h.url = "http://" + h.addr
	h.write("journal", "")
	return h
}

func (h *host) reserve() string {
	h.t.Helper()
	addr, release, err := testkit.ReserveAddr()
	must.Succeed(h.t, err)
	h.t.Cleanup(release)
	return addr
}

func (h *host) close() {
	for _, k := range h.keepers {
		h.check(k.close())
		if h.t.Failed() {
			h.logEnd(k.options)
		}
	}
	h.check(os.RemoveAll(h.dir))
}

func (h *host) logEnd(options testkit.ProgramOptions) {
	text, _ := os.ReadFile(options.LogPath)
	const end = 4000
	h.t.Logf("the end of the log of %s:\n%s", options.Name, text[max(0, len(text)-end):])
}

// run starts a program that listens at addr, or makes that socket, once it is ready.
func (h *host) run(name, path, addr string, env map[string]string, args ...string) *keeper {
	h.t.Helper()
	return h.keep(testkit.ProgramOptions{Name: name, Path: path, Args: args, Env: env}, addr)
}

// runLeader is run for a program that has to lead its process group, see testkit.
func (h *host) runLeader(name, path, addr string, args ...string) *keeper {
	h.t.Helper()
	return h.keep(testkit.ProgramOptions{Name: name, Path: path, Args: args, Leads: true}, addr)
}

func (h *host) keep(options testkit.ProgramOptions, addr string) *keeper {
	h.t.Helper()
	all := map[string]string{"PATH": os.Getenv("PATH"), "HOME": h.dir, "TMPDIR": h.dir, "JOURNAL": h.journal.path, "LANG": "C.UTF-8"}
	maps.Copy(all, options.Env)
	options.Env, options.Dir, options.LogPath = all, h.dir, filepath.Join(h.dir, options.Name+".log")

	if handOver := h.handOver; handOver != nil {
		h.handOver = nil
		handOver(options)
		fixture.New(h.t).Eventually(options.Name+" answers", func() error { return answers(addr) })
		return nil
	}

	k := &keeper{ctx: h.ctx, ready: func() error { return answers(addr) }, options: options, deaths: make(chan struct{}, 100)}
	h.keepers = append(h.keepers, k)
	must.Succeed(h.t, k.start())
	return k
}

// answers asks a server that listens at an address whether it serves; or looks for a Unix socket by its path. With the prefix
// tcp://, it only connects.
func answers(addr string) error {
	if hostPort, found := strings.CutPrefix(addr, "tcp://"); found {
		conn, err := net.Dial("tcp", hostPort)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	if strings.HasPrefix(addr, "/") {
		_, err := os.Stat(addr)
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}
	response, err := client.Get("http://" + addr + "/ready")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answers %d %s", response.StatusCode, text)
	}
	return err
}

// write puts a file into the folder and returns its path.
func (h *host) write(name, content string) string {
	h.t.Helper()
	path := filepath.Join(h.dir, name)
	must.Succeed(h.t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

// copy puts a file of testdata into the folder and returns its path.
func (h *host) copy(name string) string {
	h.t.Helper()
	content, err := testdata.ReadFile("testdata/" + name)
	must.Succeed(h.t, err)
	return h.write(filepath.Base(name), string(content))
}

// settings is what configuration files are made with.
type settings struct {
	Dir, Addr, Journal string
	Root               bool // the tests run as root, and so may, or must, name the user of workers
	Workers            int
	KeepAlive          string   // 1000ms
	TimeLimit          string   // 3s
	Backends           []string // addresses behind a front, or what else the file asks for
	Modules            string   // Apache's
}

// configure puts a configuration file of testdata, filled in, into the folder and returns its path.
func (h *host) configure(name string, backends ...string) string {
	h.t.Helper()
	parsed, err := template.ParseFS(testdata, "testdata/"+name)
	must.Succeed(h.t, err)
	var text strings.Builder
	must.Succeed(h.t, parsed.ExecuteTemplate(&text, name, settings{
		Dir: h.dir, Addr: h.addr, Journal: h.journal.path, Root: os.Geteuid() == 0, Workers: workers,
		KeepAlive: fmt.Sprintf("%dms", h.keepAlive.Milliseconds()), TimeLimit: fmt.Sprintf("%.0fs", h.timeLimit.Seconds()),
		Backends: backends, Modules: apacheModules,
	}))
	return h.write(name, text.String())
}

// signal sends a signal to a program and waits for another occurrence of the text in its log.
func (h *host) signal(k *keeper, s syscall.Signal, words string) error {
	said := func() (int, error) {
		text, err := os.ReadFile(k.options.LogPath)
		return strings.Count(string(text), words), err
	}
	return k.do(func(p *testkit.Program) error {
		before, err := said()
		if err != nil {
			return err
		}
		if err := p.Signal(s); err != nil {
			return err
		}
		return p.Await(h.ctx, func() error {
			now, err := said()
			if err == nil && now == before {
				err = errors.New("its log does not say " + words)
			}
			return err
		})
	})
}

func (h *host) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Error(err)
	}
}
