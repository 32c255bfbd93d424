//go:build cluster

package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// newScene returns a test on a cluster whose nodes all run. Its deployments share the test's faults.
func newScene(t *testing.T, patience time.Duration) *clusterTest {
	t.Helper()
	testkit.DependOnProgram(t)

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)

	s := &clusterTest{Test: fixture.Test{T: t, Ctx: ctx}, nodes: shared.Cluster.Nodes}
	s.Must(shared.Cluster.StartAll(s.Ctx))
	return s
}

// deployment is one queue with its service and a replica.
type deployment struct {
	*clusterTest
	env fixture.Env
}

// deploy declares a quorum queue with a member on each node, and starts its service. The management API is that of the first node.
func (s *clusterTest) deploy(queue string, arguments amqp.Table, behaviour testkit.Behaviour) *deployment {
	s.Helper()
	d := s.prepare(queue, behaviour)
	d.declare(queue, arguments)
	return d
}

// prepare is deploy without the queue.
func (s *clusterTest) prepare(queue string, behaviour testkit.Behaviour) *deployment {
	s.Helper()
	own := &clusterTest{Test: s.Test, nodes: s.nodes, queue: queue, service: s.StartService(behaviour)}

	return &deployment{clusterTest: own, env: fixture.Env{
		"RABBITMQ_URL": shared.Cluster.URL(), "RABBITMQ_MANAGEMENT_URL": s.nodes[0].ManagementURL,
		"REDIS_URL": shared.Redis.URL, "QUEUES": queue, "FORWARD_URL": own.service.URL + "/work",
	}}
}

func (s *clusterTest) declare(queue string, arguments amqp.Table) {
	s.Helper()
	s.Eventually("the queue is declared", func() error {
		return s.onAnyNode(func(c *testkit.Client) error { return c.DeclareQuorum(queue, arguments) })
	})

	// If a majority is killed and forgets the new queue, the survivor's member never catches up, and delivers nothing.
	for _, node := range s.nodes {
		if node.Running() {
			s.Must(node.SaveDefinitions(s.Ctx))
		}
	}
}

// declareDeadLetters declares the dead-letter queue as the replica would, and returns its name.
func (d *deployment) declareDeadLetters() string {
	d.Helper()
	d.declare(d.queue+".dead", amqp.Table{"x-delivery-limit": int64(-1)})
	return d.queue + ".dead"
}

// declareWaitQueue declares the wait queue of 30 seconds as the replica would, and returns its name.
func (d *deployment) declareWaitQueue() string {
	d.Helper()
	wait := broker.WaitQueue(d.queue, 30*time.Second)
	d.declare(wait.Queue, wait.Arguments)
	return wait.Queue
}

// start starts the replica, and waits until it consumes.
func (d *deployment) start() {
	d.Helper()
	d.replica = d.startReplica(d.env)
	d.awaitStatus("consuming", func(q status.Queue) bool { return q.Consumer.Up })
}

// send publishes messages with these IDs, in order, and repeats them until the broker has confirmed them.
func (d *deployment) send(ids ...string) {
	d.Helper()
	var publishings []amqp.Publishing
	for _, id := range ids {
		publishings = append(publishings, message(id))
	}

	d.Eventually("the messages are confirmed", func() error {
		ctx, cancel := context.WithTimeout(d.Ctx, confirmed)
		defer cancel()
		return d.onAnyNode(func(c *testkit.Client) error { return c.PublishTo(ctx, d.queue, publishings...) })
	})
}

func (d *deployment) status() status.Queue {
	d.Helper()
	var s status.Status
	d.Must(d.replica.Status(d.Ctx, &s))
	return s.Queues[0]
}

func (d *deployment) awaitStatus(what string, holds func(status.Queue) bool) {
	d.Helper()
	d.UntilEvery(250*time.Millisecond, d.queue+": "+what, func() (bool, error) {
		var s status.Status
		if err := d.replica.Status(d.Ctx, &s); err != nil {
			return false, err
		}

		text, _ := json.Marshal(s.Queues[0])
		return holds(s.Queues[0]), errors.New(string(text))
	})
}

// awaitWarning waits until the status has a warning with this text, or no longer has it.
func (d *deployment) awaitWarning(text string, stands bool) {
	d.Helper()
	d.awaitStatus(fmt.Sprintf("the warning %q stands: %t", text, stands), func(q status.Queue) bool {
		return strings.Contains(strings.Join(q.Warnings, "\n"), text) == stands
	})
}

func (d *deployment) page() string {
	d.Helper()
	_, body, err := d.replica.Get(d.Ctx, "/")
	d.Must(err)
	return string(body)
}

func (d *deployment) metric(series string) float64 {
	d.Helper()
	samples, err := d.replica.Metrics(d.Ctx)
	d.Must(err)
	return samples[series]
}

// run runs a command with the replica's settings and these, and returns its exit code and all that it printed.
func (d *deployment) run(settings fixture.Env, args ...string) (code int, output string) {
	d.Helper()
	env := maps.Clone(d.env)
	maps.Copy(env, settings)

	command := exec.CommandContext(d.Ctx, shared.Binary.Path, args...)
	command.Dir = d.TempDir()
	command.Env = []string{"ADMIN_ADDR=none"}
	for name, value := range env {
		command.Env = append(command.Env, name+"="+value)
	}

	out, err := command.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		d.Must(err)
	}
	must.Omit(d, string(out), "DATA RACE", "panic:")
	return command.ProcessState.ExitCode(), string(out)
}

func (d *deployment) check(settings fixture.Env) (code int, output string) {
	d.Helper()
	return d.run(settings, "check", "--timeout", "1m")
}

// awaitCheck runs check until it prints a line with these words, and returns that line.
func (d *deployment) awaitCheck(words ...string) (line string) {
	d.Helper()
	d.UntilEvery(2*time.Second, fmt.Sprintf("check prints %q", words), func() (bool, error) {
		_, output := d.check(nil)
		line = fixture.LineWith(output, words)
		return line != "", errors.New(output)
	})
	return line
}

// awaitSoundCheck runs check until it passes, and prints none of these texts.
func (d *deployment) awaitSoundCheck(gone ...string) {
	d.Helper()
	d.UntilEvery(2*time.Second, "check passes", func() (bool, error) {
		code, output := d.check(nil)
		for _, text := range gone {
			if strings.Contains(output, text) {
				return false, errors.New(output)
			}
		}
		return code == 0, errors.New(output)
	})
}

// follow pastes the command that ends a printed line into a shell. The command begins with program.
func (s *clusterTest) follow(line, program string) {
	s.Helper()
	folder := s.TempDir()
	s.Must(os.WriteFile(filepath.Join(folder, "rabbitmqctl"), []byte(s.nodes[0].CtlScript()), 0o755))
	s.Must(os.WriteFile(filepath.Join(folder, "rabbitmq-queues"), []byte(s.nodes[0].QueuesScript()), 0o755))

	_, arguments, found := strings.Cut(line, program)
	if !found {
		s.Fatalf("no %s in: %s", program, line)
	}
	command := program + arguments

	shell := fixture.InOwnSession(exec.CommandContext(s.Ctx, "sh", "-c", command))
	shell.Env = []string{"PATH=" + folder + ":" + os.Getenv("PATH")}
	out, err := shell.CombinedOutput()
	s.Logf("%s\n%s", command, out)
	s.Must(err)
}

// setPolicy gives one queue a policy of its own.
func (s *clusterTest) setPolicy(queue string, definition fixture.Object) {
	s.Helper()
	body, err := json.Marshal(fixture.Object{"pattern": broker.Pattern([]string{queue}), "apply-to": "queues", "definition": definition})
	s.Must(err)

	address := s.running().ManagementURL + "/api/policies/%2F/" + queue
	request, err := http.NewRequestWithContext(s.Ctx, http.MethodPut, address, bytes.NewReader(body))
	s.Must(err)
	request.SetBasicAuth("guest", "guest")

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	s.Must(err)
	s.Must(response.Body.Close())
	must.Equal(s, "status of the policy", http.StatusCreated, response.StatusCode)
}

func (s *clusterTest) lead(node *testkit.Broker, queue string) {
	s.Helper()
	s.Eventually("the leader is moved", func() error { return node.Lead(s.Ctx, queue) })
}

// confine leaves a quorum queue a single member, as if it had been declared before the other nodes joined.
func (s *clusterTest) confine(queue string, to *testkit.Broker) {
	s.Helper()
	s.lead(to, queue)
	for _, node := range s.others(to) {
		s.Eventually("the member is deleted", func() error { return node.DeleteMember(s.Ctx, queue) })
	}
}

// balancer returns a load balancer that sends new connections to one node, until it is retargeted.
func (s *clusterTest) balancer(node *testkit.Broker) (*testkit.FaultProxy, string) {
	s.Helper()
	proxy := s.StartFaultProxy(node.Addr, testkit.AMQP)
	return proxy, node.URLVia(proxy.Addr)
}

func (s *clusterTest) logWait(what string, since time.Time) {
	s.Helper()
	s.Logf("measured: %s after %.1f s", what, time.Since(since).Seconds())
}

func numbered(prefix string, first, n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("%s-%d", prefix, first+i))
	}
	return ids
}
