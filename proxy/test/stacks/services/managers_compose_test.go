//go:build stacks

package services

import (
	"bufio"
	"fmt"
	"os"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
)

// dockerStandIn runs a command of the sidecar's container itself. It passes any other to the test, which answers with an exit code.
const dockerStandIn = `#!/bin/sh
case "$*" in
  "compose exec -T rabbitonce /rabbitonce "*) shift 5; exec sudo rabbitonce "$@" ;;
esac
echo "$*" >&3
read -r code <&4
exit "$code"
`

// compose stands in for Docker Compose, with processes in place of containers.
type compose struct {
	*operator
	s      *serverTest
	broken bool // the service does not start
}

func startCompose(t *testing.T, start func(*host)) *compose {
	must.Contain(t, doctest.Read(t, "compose.yaml"), "\n  app:\n", "\n  rabbitonce:\n")

	h := newHost(t)
	h.timeLimit = patientTimeout
	h.writePages()
	start(h)

	o := newOperator(t, h)
	o.install("docker", dockerStandIn)
	return &compose{operator: o, s: newServerTest(t, h, o.settings())}
}

// runScript runs the manual's script, and obeys its commands.
func (c *compose) runScript() error {
	commands, commandsEnd, err := os.Pipe()
	c.s.Must(err)
	defer commands.Close()
	codesEnd, codes, err := os.Pipe()
	c.s.Must(err)
	defer codes.Close()

	script := c.command(manualBlock(c.t, underCompose))
	script.ExtraFiles = []*os.File{commandsEnd, codesEnd}
	c.s.Must(script.Start())
	c.s.Must(commandsEnd.Close())
	c.s.Must(codesEnd.Close())

	for lines := bufio.NewScanner(commands); lines.Scan(); {
		_, err := fmt.Fprintln(codes, c.obey(lines.Text()))
		c.s.Must(err)
	}
	return script.Wait()
}

func (c *compose) obey(command string) (exitCode int) {
	const recreate = "compose up --detach --no-deps --force-recreate "
	s := c.s

	switch command {
	case "compose stop rabbitonce":
		c.stopReplica()

	case recreate + "rabbitonce":
		c.stopReplica()
		s.replica = s.StartReplica(shared.Binary, s.env)
		s.Must(s.replica.WaitReady(s.Ctx))

	case recreate + "--wait app":
		s.Must(c.host.keepers[0].stop())
		if c.broken {
			return 1
		}
		s.Must(c.host.keepers[0].start())

	default:
		s.Fatalf("the stand-in does not know docker %s", command)
	}
	return 0
}

func (c *compose) stopReplica() {
	select {
	case <-c.s.replica.Exited():
		return
	default:
	}

	c.s.Must(c.s.replica.Term())
	_, err := c.s.replica.Wait(c.s.Ctx)
	c.s.Must(err)
}

func TestManagersComposeScript(t *testing.T) {
	for name, start := range map[string]func(*host){"gunicorn": startGunicorn, "uwsgi": startUWSGI, "node": startClosingNode} {
		t.Run("compose-"+name, func(t *testing.T) {
			t.Parallel()
			c := startCompose(t, start)

			c.s.restartUnderLoad(func() { c.s.Must(c.runScript()) })

			if name == "node" {
				wantNodeClosed(t, c.host)
			}
		})
	}

	t.Run("compose-the-restart-fails", func(t *testing.T) {
		t.Parallel()
		c := startCompose(t, startClosingNode)

		c.broken = true
		must.Equal(t, "the script has failed", true, c.runScript() != nil)

		c.s.wantWaitingUntil(func() { c.s.Must(c.host.keepers[0].start()) })
	})
}
