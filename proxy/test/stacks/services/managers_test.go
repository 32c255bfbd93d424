//go:build stacks

package services

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// The headings of the manual's lines.
const (
	underSystemd     = "### Under systemd"
	underSupervisord = "### Under supervisord or pm2"
	underCompose     = "### Under Docker Compose"
	behindProxy      = "### Behind a proxy"
)

const pausedForDrain = `rabbitonce_queue_paused{queue=%q,why="drain"}`

// managed is a server that a process manager runs under the name orders. It fails to start while the file "broken" exists.
type managed struct {
	*operator
	restart string // the manual's lines
}

// manager runs a program as orders, and returns the lines that restart it. wait, if not empty, is the manual's line for a proxy.
type manager func(o *operator, program, wait string) (restart string)

func startManaged(t *testing.T, m manager, start func(*host), proxied bool) managed {
	h := newHost(t)
	h.timeLimit = patientTimeout
	h.writePages()
	service := managed{operator: newOperator(t, h)}

	var wait string
	if proxied {
		start = behindDockersProxy(start)
		wait = strings.Replace(manualBlock(t, behindProxy), "http://127.0.0.1:8080", h.url, 1)
	}

	h.handOver = func(options testkit.ProgramOptions) {
		service.restart = m(service.operator, service.install("orders.sh", startScript(options)), wait)
	}
	start(h)
	return service
}

// startScript notes its process ID in the file "pid", and becomes the program.
func startScript(options testkit.ProgramOptions) string {
	var words []string
	for name, value := range options.Env {
		words = append(words, name+"="+value)
	}
	words = append(append(words, options.Path), options.Args...)

	const script = "#!/bin/sh\ncd '%s' && test ! -e broken && echo $$ >pid && exec env -i '%s' >>'%s' 2>&1\n"
	return fmt.Sprintf(script, options.Dir, strings.Join(words, "' '"), options.LogPath)
}

// startManager runs a manager until the test ends. Then it gets SIGTERM, at which it stops its programs.
func (o *operator) startManager(ready, path string, args ...string) {
	o.t.Helper()
	name := filepath.Base(path)
	options := testkit.ProgramOptions{
		Name: name, Path: path, Args: args, Env: o.env, Dir: o.host.dir, LogPath: filepath.Join(o.host.dir, name+".log"),
	}

	program, err := testkit.StartProgram(fixture.New(o.t).Ctx, options, func() error { return o.run(ready) })
	must.Succeed(o.t, err)
	o.t.Cleanup(func() {
		o.host.check(program.Stop(context.WithoutCancel(o.t.Context())))
		if o.t.Failed() {
			o.host.logEnd(options)
		}
	})
}

func supervisord(o *operator, program, wait string) string {
	o.host.write("supervisord.conf", `[supervisord]
nodaemon = true
childlogdir = %(here)s
[unix_http_server]
file = %(here)s/supervisor.sock
[supervisorctl]
serverurl = unix://%(here)s/supervisor.sock
[rpcinterface:supervisor]
supervisor.rpcinterface_factory = supervisor.rpcinterface:make_main_rpcinterface
[program:orders]
command = `+program+"\n")

	o.startManager("supervisorctl status orders", "/usr/bin/supervisord", "--configuration", "supervisord.conf")
	return manualBlock(o.t, underSupervisord) + wait
}

// installPM2 returns a manager that works until the test ends.
func installPM2(t *testing.T) manager {
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata/pm2")))
	install := exec.CommandContext(t.Context(), "npm", "install", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund")
	install.Dir = dir
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("install pm2: %v\n%s", err, out)
	}

	return func(o *operator, program, wait string) string {
		o.env["PATH"] += ":" + filepath.Join(dir, "node_modules", ".bin")
		o.env["PM2_DISCRETE_MODE"], o.env["PM2_DISABLE_VERSION_CHECK"] = "true", "true" // or it would look for updates

		o.t.Cleanup(func() { o.host.check(o.run("pm2 kill")) })
		o.mustRun("pm2 start --name orders " + program)

		script := strings.TrimSpace(manualBlock(o.t, underSupervisord))
		withoutLastLine := script[:strings.LastIndex(script, "\n")+1]
		return withoutLastLine + manualCommand(o.t, underSupervisord, "pm2") + "\n" + wait
	}
}

// TestManagersRestartUnderLoad: the manual's lines make no dead letter.
func TestManagersRestartUnderLoad(t *testing.T) {
	servers := []struct {
		name    string
		start   func(*host)
		proxied bool
	}{
		{"gunicorn", startGunicorn, false},
		{"uwsgi", startUWSGI, false},
		{"node", startClosingNode, false},
		{"docker-node", startClosingNode, true},
	}

	for name, m := range map[string]manager{"systemd": systemd, "supervisord": supervisord, "pm2": installPM2(t)} {
		for _, server := range servers {
			t.Run(name+"-"+server.name, func(t *testing.T) {
				t.Parallel()
				service := startManaged(t, m, server.start, server.proxied)
				s := newServerTest(t, service.host, service.settings())

				s.restartUnderLoad(func() { service.mustRun(service.restart) })

				if strings.HasSuffix(server.name, "node") {
					wantNodeClosed(t, service.host)
				}
			})
		}
	}
}

// wantNodeClosed wants server.close to have ended at each restart. A manager kills a Node whose connections stay open.
func wantNodeClosed(t *testing.T, h *host) {
	t.Helper()
	closed, err := os.ReadFile(filepath.Join(h.dir, "closed"))
	must.Succeed(t, err)
	must.Equal(t, "processes that have closed their server", restarts, len(strings.Fields(string(closed))))
}

// TestManagersScriptInTrouble: whatever goes wrong, the script fails, and leaves no drain behind.
func TestManagersScriptInTrouble(t *testing.T) {
	t.Run("the-restart-fails", func(t *testing.T) {
		t.Parallel()
		service := startManaged(t, supervisord, startClosingNode, false)
		s := newServerTest(t, service.host, service.settings())

		service.host.write("broken", "")
		service.wantFailure(service.restart, "spawn error")
		must.Equal(t, "drained", 0.0, s.metric(pausedForDrain))

		s.wantWaitingUntil(func() { service.mustRun("rm broken; " + service.restart) })
	})

	t.Run("the-script-is-stopped", func(t *testing.T) {
		t.Parallel()
		service := startManaged(t, supervisord, startClosingNode, false)
		s := newServerTest(t, service.host, service.settings())

		service.install("supervisorctl", "#!/bin/sh\nkill -TERM $PPID\n")
		service.wantFailure(service.restart, "drain")
		must.Equal(t, "drained", 0.0, s.metric(pausedForDrain))
	})

	t.Run("rabbitonce-is-not-running", func(t *testing.T) {
		t.Parallel()
		service := startManaged(t, supervisord, startClosingNode, false)

		service.mustRun("cp pid before")
		service.wantFailure(service.restart, "is rabbitonce running")
		service.mustRun("cmp pid before && supervisorctl status orders")
	})
}

func (o *operator) wantFailure(lines, words string) {
	o.t.Helper()
	out, err := o.command(lines).CombinedOutput()
	if err == nil {
		o.t.Fatalf("these lines have succeeded:\n%s\n%s", lines, out)
	}
	must.Contain(o.t, string(out), words)
}

// wantWaitingUntil wants messages to wait for a service that is down, and to be done once it is repaired. It ends the replica.
func (s *serverTest) wantWaitingUntil(repair func()) {
	s.Helper()
	s.publish(s.batch("waiting", workers, nil)...)
	s.awaitMetric(pausedForService, 1)

	repair()
	s.settled(nil)
}
