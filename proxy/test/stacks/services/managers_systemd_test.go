//go:build stacks

package services

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

const userUnits = ".config/systemd/user/"

// systemd starts a user instance, which needs root here, and installs the manual's unit.
func systemd(o *operator, program, wait string) string {
	h := o.host
	o.env["XDG_RUNTIME_DIR"] = h.dir
	o.install("systemctl", "#!/bin/sh\nexec /usr/bin/systemctl --user \"$@\"\n")
	o.mustRun("mkdir -p " + userUnits)

	// In a crash loop, this service is started more often than systemd allows a unit by default.
	h.write(userUnits+"orders.service", `[Unit]
StartLimitIntervalSec=1h
StartLimitBurst=12
[Service]
ExecStartPre=test ! -e `+h.dir+`/broken
ExecStart=`+program+`
Restart=on-failure
`)

	unit := manualBlock(o.t, underSystemd)
	if wait != "" {
		unit = strings.Replace(unit, "ExecStart=", "ExecStart=-"+wait+"ExecStart=", 1)
	}
	h.write(userUnits+"orders-drain.service", unit)

	o.startManager("systemctl show-environment", "/bin/sh", h.copy("systemd.sh"), newCgroup(o.t), packagedToken, shared.Binary.Path)

	o.mustRun("systemctl start --no-block orders")
	if wait != "" { // the proxy starts later
		o.mustRun("systemctl enable --now --no-block orders-drain")
	} else {
		o.mustRun(manualCommand(o.t, underSystemd, "sudo systemctl enable"))
	}
	return "sudo systemctl restart orders"
}

// newCgroup returns the folder of a new cgroup below this process's own.
func newCgroup(t *testing.T) string {
	t.Helper()
	const own = `echo "$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)"`
	parent, err := exec.CommandContext(t.Context(), "sh", "-c", own).Output()
	must.Succeed(t, err)

	dir, err := os.MkdirTemp(strings.TrimSpace(string(parent)), "rabbitonce-test-")
	if err != nil {
		t.Fatalf("this test needs root and cgroup v2: %v", err)
	}
	t.Cleanup(func() { must.Succeed(t, removeCgroup(dir)) })
	return dir
}

// removeCgroup removes the innermost folders first. Their files cannot be removed, and need not be.
func removeCgroup(dir string) error {
	var folders []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			folders = append(folders, path)
		}
		return err
	})

	for _, folder := range slices.Backward(folders) {
		err = errors.Join(err, os.Remove(folder))
	}
	return err
}

// TestManagersUnitInTrouble: the queue stays drained only while the operator has stopped the service.
func TestManagersUnitInTrouble(t *testing.T) {
	for name, test := range map[string]func(managed, *serverTest){
		"stop-and-start": testStopAndStart,
		"crash":          testCrashUnderSystemd,
		"crash-loop":     testCrashLoop,
		"two-replicas":   testTwoReplicasUnderSystemd,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			service := startManaged(t, systemd, startClosingNode, false)

			// As at a boot, rabbitonce is not running yet.
			service.mustRun("systemctl stop orders && systemctl start orders && systemctl restart orders")
			service.awaitUnits("active", "active")

			test(service, newServerTest(t, service.host, service.settings()))
		})
	}
}

// awaitUnits waits until systemd has no job left, and the service and the manual's unit have these states.
func (m managed) awaitUnits(service, drain string) {
	m.t.Helper()
	const states = `test -z "$(systemctl list-jobs --no-legend)" && test "$(systemctl is-active orders orders-drain | xargs)" = `
	fixture.New(m.t).Eventually("the units are at rest", func() error { return m.run(states + "'" + service + " " + drain + "'") })
}

func testStopAndStart(service managed, s *serverTest) {
	service.mustRun(manualCommand(s.T, underSystemd, "sudo systemctl stop"))
	must.Equal(s, "drained", 1.0, s.metric(pausedForDrain))

	s.publish(s.batch("waiting", workers, nil)...)
	service.mustRun(manualCommand(s.T, underSystemd, "sudo systemctl start"))
	s.settled(nil)
}

func testCrashUnderSystemd(service managed, s *serverTest) {
	s.Eventually("the service answers", func() error { return answers(service.host.addr) })
	service.mustRun("cp pid before && kill -KILL $(cat pid)")
	s.Eventually("systemd has started another process", func() error { return service.run("! cmp pid before") })

	s.publish(s.batch("afterwards", workers, nil)...)
	s.settled(nil)
}

func testCrashLoop(service managed, s *serverTest) {
	service.host.write("broken", "")
	service.wantFailure(service.restart, "failed")
	service.awaitUnits("failed", "active")
	must.Equal(s, "drained", 0.0, s.metric(pausedForDrain))

	s.wantWaitingUntil(func() { service.mustRun("rm broken && systemctl reset-failed orders && systemctl start orders") })
}

// testTwoReplicasUnderSystemd: the second replica is drained and resumed, although the first is down.
func testTwoReplicasUnderSystemd(service managed, first *serverTest) {
	h := service.host
	secondAddr := h.reserve()
	second := newServerTest(first.T, h, service.settings(), env{"ADMIN_ADDR": secondAddr})

	var unit strings.Builder
	for line := range strings.Lines(manualBlock(first.T, underSystemd)) {
		unit.WriteString(line)
		if strings.HasPrefix(line, "Exec") {
			unit.WriteString(strings.TrimSpace(line) + " --env-file " + filepath.Join(h.dir, "second.env") + "\n")
		}
	}
	h.write(userUnits+"orders-drain.service", unit.String())
	h.write("second.env", "ADMIN_ADDR="+secondAddr+"\n")
	service.mustRun("systemctl daemon-reload")

	service.mustRun("systemctl stop orders")
	must.Equal(first, "drained", []float64{1, 1}, []float64{first.metric(pausedForDrain), second.metric(pausedForDrain)})

	first.emptied()
	second.publish(second.batch("waiting", workers, nil)...)
	service.mustRun("systemctl start orders")
	second.settled(nil)
}
