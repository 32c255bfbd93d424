//go:build stacks

package phpfpm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// poolConfig is followed by a test's lines, which win. The user counts only if the tests run as root, who could read any script.
const poolConfig = `[global]
error_log = %s/log
log_level = debug
[www]
listen = %s
user = 65534
group = 65534
pm = static
pm.max_children = 1
env[PATH] = /usr/bin:/bin
`

// production is how php.ini-production reports errors.
const production = "php_flag[display_errors] = off\nphp_flag[log_errors] = on\n"

// pool is a running php-fpm.
type pool struct {
	fixture.Test
	*testkit.Program
	network, addr string
	dir           string // of the scripts
}

// overBoth runs a test over TCP and over a socket.
func overBoth(t *testing.T, config string, test func(*pool)) {
	t.Parallel()
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			t.Parallel()
			test(startPool(t, network, production+config))
		})
	}
}

// startPool replaces 127.0.0.1:9000 in config with the pool's address. flags go to php-fpm.
func startPool(t *testing.T, network, config string, flags ...string) *pool {
	t.Helper()
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*") // Debian names it by its version
	if len(programs) == 0 {
		t.Fatal("php-fpm is missing: run .ci/install fpm")
	}
	p := &pool{Test: fixture.New(t), network: network}
	var err error
	p.dir, err = os.MkdirTemp("", "fpm") // short enough for a socket, and open to the workers
	p.Must(errors.Join(err, os.Chmod(p.dir, 0o777)))
	t.Cleanup(func() { p.Must(os.RemoveAll(p.dir)) })
	if p.addr = p.dir + "/php.sock"; network == "tcp" {
		p.addr = p.reserveAddr()
	}
	script, err := os.ReadFile("testdata/service.php")
	p.Must(err)
	p.write("service.php", string(script))
	p.write("pool.conf", fmt.Sprintf(poolConfig, p.dir, p.addr)+strings.ReplaceAll(config, "127.0.0.1:9000", p.addr))
	p.Program, err = testkit.StartProgram(p.Ctx, testkit.ProgramOptions{
		Name: "php-fpm", Path: programs[0], Args: append([]string{"-n", "--nodaemonize", "--fpm-config", p.dir + "/pool.conf"}, flags...),
		Dir: p.dir, LogPath: p.dir + "/log", Leads: true,
	}, p.has("log", "ready to handle connections"))
	p.Must(err)
	t.Cleanup(func() { p.Must(p.Kill()) })
	return p
}

func (p *pool) reserveAddr() string {
	addr, release, err := testkit.ReserveAddr()
	p.Must(err)
	p.Cleanup(release)
	return addr
}

func (p *pool) write(name, text string) {
	p.Must(errors.Join(os.WriteFile(p.dir+"/"+name, []byte(text), 0o644), os.Chmod(p.dir+"/"+name, 0o644)))
}

// read returns "" for a missing file.
func (p *pool) read(name string) string {
	text, _ := os.ReadFile(p.dir + "/" + name)
	return string(text)
}

func (p *pool) has(name, text string) func() error {
	return func() error {
		if !strings.Contains(p.read(name), text) {
			return fmt.Errorf("%s lacks %q", name, text)
		}
		return nil
	}
}

func (p *pool) await(name, text string) {
	p.Helper()
	p.Must(testkit.Eventually(p.Ctx, 10*time.Millisecond, p.has(name, text)))
}

// release ends the step hold.
func (p *pool) release() { p.write("release", "") }

// url names a path in the folder of the scripts.
func (p *pool) url(path string) string {
	if p.network == "tcp" {
		return "fastcgi://" + p.addr + p.dir + path
	}
	return "fastcgi+unix:" + p.addr + ":" + p.dir + path
}

// doing is the path at which the script takes these steps.
func doing(steps string) string { return "/service.php?do=" + url.QueryEscape(steps) }

func (p *pool) client(path string, changes ...func(*forward.Config)) *forward.Client {
	p.Helper()
	cfg := forward.Config{URL: p.url(path), Timeout: time.Minute, Concurrency: 4, OnUnknown: forward.UnknownRetry}
	for _, change := range changes {
		change(&cfg)
	}
	client, err := forward.New(cfg, "orders")
	p.Must(err)
	p.Cleanup(client.Close)
	return client
}

// loggingTo writes a client's lines and warnings to log.
func loggingTo(log io.Writer) func(*forward.Config) {
	return func(c *forward.Config) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
		c.Warnings = warning.NewBoard(c.Log)
	}
}

func message(key string) *forward.Request {
	return &forward.Request{IdempotencyKey: key, Attempt: 1, Body: []byte("{}")}
}

func (p *pool) post(key, steps string) forward.Result {
	return p.client(doing(steps)).Post(p.Ctx, message(key))
}

// send returns when the request has been written. wait returns its result.
func (p *pool) send(key, steps string) (wait func() forward.Result) {
	written, result := make(chan struct{}), make(chan forward.Result, 1)
	client := p.client(doing(steps), func(c *forward.Config) {
		c.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return &watchedConn{conn, sync.OnceFunc(func() { close(written) })}, err
		}
	})
	go func() { result <- client.Post(p.Ctx, message(key)) }()
	select {
	case <-written:
	case <-p.Ctx.Done():
		p.Fatalf("%s was not sent: %+v", key, <-result)
	}
	return func() forward.Result { return <-result }
}

type watchedConn struct {
	net.Conn
	wrote func()
}

func (c watchedConn) Write(b []byte) (int, error) {
	defer c.wrote()
	return c.Conn.Write(b)
}

// want checks an outcome, and a part of its hint. Without one, there must be no hint.
func (p *pool) want(what string, got forward.Result, outcome forward.Outcome, status int, hint string) {
	p.Helper()
	gotHint := forward.FastCGIHint(got.Err)
	if got.Outcome != outcome || got.Status != status || !strings.Contains(gotHint, hint) || hint == "" && gotHint != "" {
		p.Errorf("%s: %s, status %d, error %v, hint %q, excerpt %.200q; want %s, %d, %q", what, got.Outcome, got.Status, got.Err, gotHint,
			got.Excerpt, outcome, status, hint)
	}
}

// wantCount checks how often the journal has a line.
func (p *pool) wantCount(line string, want int) {
	p.Helper()
	if got := strings.Count(p.read("journal"), line+"\n"); got != want {
		p.Errorf("the journal has %q %d times, want %d", line, got, want)
	}
}
