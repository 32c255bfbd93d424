package testkit

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// beParent starts a child with a grandchild, prints their group, and waits to be killed. It returns the exit code.
func beParent() int {
	p, err := command{name: "child", path: "/bin/sh", args: []string{"-c", "sleep 1000 & sleep 1000"}}.start()
	if err != nil {
		fmt.Println(err)
		return 1
	}
	fmt.Println(p.group)
	<-p.done
	return 0
}

func TestParseStat(t *testing.T) {
	pid, state, group, threads := parseStat("12 (a b) c) S 1 34 34 0 -1 4194304 0 0 0 0 0 0 0 0 20 0 7 0 100")
	if pid != 12 || state != "S" || group != 34 || threads != 7 {
		t.Errorf("parseStat = %d, %q, %d, %d", pid, state, group, threads)
	}
	for _, text := range []string{"", "12 (a", "12 (a) S", "12 (a) S 1 34 34 0 -1", ") ("} {
		if pid, _, group, _ := parseStat(text); pid != 0 || group != 0 {
			t.Errorf("parseStat(%q) = %d, %d", text, pid, group)
		}
	}
}

// groupEnds fails the test when a process group still has members after a while.
func groupEnds(t *testing.T, group int) {
	t.Helper()
	if Poll(within(t, 20*time.Second), pollInterval, func() (bool, error) { return len(groupMembers(group)) == 0, nil }) != nil {
		t.Fatalf("still running: %v", groupMembers(group))
	}
}

// startShell runs a script as c says, and returns when its group has that many members.
func startShell(t *testing.T, c command, script string, members int) *process {
	t.Helper()
	c.name, c.path, c.args = "shell", "/bin/sh", []string{"-c", script}
	p, err := c.start()
	must(t, err)
	must(t, Poll(within(t, 20*time.Second), pollInterval, func() (bool, error) { return len(groupMembers(p.group)) >= members, nil }))
	return p
}

func TestProcessEndsWithItsGrandchildren(t *testing.T) {
	p := startShell(t, command{}, "sleep 1000 & sleep 1000 & wait", 4) // guard, shell, two sleeps
	must(t, p.kill())
	if left := groupMembers(p.group); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	must(t, p.kill()) // again is no error
	if err := p.signal(syscall.SIGTERM); err == nil {
		t.Error("signal after the end: no error")
	}
}

func TestProcessThatEndsAloneLeavesNothing(t *testing.T) {
	p := startShell(t, command{}, "sleep 1000 & exit 3", 0)
	<-p.done
	if left := groupMembers(p.group); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if code := p.child.ProcessState.ExitCode(); code != 3 {
		t.Errorf("exit code %d, want 3", code)
	}
}

// TestLeaderEndsWithItsGroup: the guard that joins a group ends it as one that leads it does.
func TestLeaderEndsWithItsGroup(t *testing.T) {
	p := startShell(t, command{leads: true}, "sleep 1000 & wait", 3) // shell, sleep, guard
	if p.group != p.child.Process.Pid {
		t.Errorf("group %d, want the child's, %d", p.group, p.child.Process.Pid)
	}
	must(t, p.signalAll(syscall.SIGCONT))
	_ = p.pipe.Close() // as the end of this process would
	<-p.done
	groupEnds(t, p.group)
}

func TestStopKillsWhatIgnoresIt(t *testing.T) {
	// The shell says that its trap is set by making the folder's file.
	dir := t.TempDir()
	script := "trap '' TERM; touch ready; while :; do sleep 1; done"
	p := startShell(t, command{dir: dir, env: os.Environ()}, script, 0)
	must(t, p.await(within(t, 20*time.Second), func() error { _, err := os.Stat(dir + "/ready"); return err }))
	if err := p.stop(within(t, 200*time.Millisecond)); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("stop = %v, want an error that says killed", err)
	}
	groupEnds(t, p.group)
}

// TestKilledParentLeavesNothing kills -9 a process that uses the kit: its children must end with it.
func TestKilledParentLeavesNothing(t *testing.T) {
	parent := exec.Command(os.Args[0])
	parent.Env = append(os.Environ(), parentVariable+"=1")
	out, err := parent.StdoutPipe()
	must(t, err)
	must(t, parent.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	group, err := strconv.Atoi(strings.TrimSpace(line))
	must(t, err)
	if len(groupMembers(group)) == 0 {
		t.Fatal("the child is not running")
	}
	must(t, parent.Process.Kill())
	_ = parent.Wait()
	groupEnds(t, group)
}

func TestReservedPortsDiffer(t *testing.T) {
	seen := map[int]bool{}
	for range 50 {
		p, err := reservePort()
		must(t, err)
		defer p.release()
		if seen[p.number] {
			t.Fatalf("port %d given twice", p.number)
		}
		seen[p.number] = true
	}
}

func TestGuardEndsAnotherSession(t *testing.T) {
	p := startShell(t, command{ownSession: true}, "sleep 1000 & wait", 0)
	_ = p.pipe.Close() // as when this process is killed
	groupEnds(t, p.group)
	<-p.done
}
