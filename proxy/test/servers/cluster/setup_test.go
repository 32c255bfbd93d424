//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// clusterTest is one test's part of the cluster: a queue with its dead letters, a service, and a replica under load.
type clusterTest struct {
	fixture.Test
	nodes   []*testkit.Broker
	queue   string
	service *testkit.Service
	replica *testkit.Replica
	load    *load
}

// members gives a queue a member on each node.
var members = amqp.Table{"x-quorum-initial-group-size": 3}

// newClusterTest returns a test whose replica is consuming. Each POST takes a moment, so that some are in flight at any time.
func newClusterTest(t *testing.T, behaviour testkit.Behaviour) *clusterTest {
	t.Helper()
	return newClusterTestVia(t, shared.Cluster.URL(), behaviour)
}

// newClusterTestVia is newClusterTest with a replica that is given another URL of the cluster.
func newClusterTestVia(t *testing.T, url string, behaviour testkit.Behaviour) *clusterTest {
	t.Helper()
	s := &clusterTest{Test: fixture.New(t), nodes: shared.Cluster.Nodes, queue: t.Name()}
	s.Must(shared.Cluster.StartAll(s.Ctx))             // a test that failed may have left nodes dead
	s.Eventually("queues are declared", func() error { // a cluster that was just put together again may not be ready for it
		return s.onAnyNode(func(c *testkit.Client) error {
			if err := c.DeclareQuorum(s.queue, members); err != nil {
				return err
			}
			return c.DeclareQuorum(s.queue+".dead", members)
		})
	})
	s.service = s.StartService(behaviour)
	s.replica = s.startReplica(map[string]string{
		"RABBITMQ_URL": url, "REDIS_URL": shared.Redis.URL, "QUEUES": s.queue, "FORWARD_URL": s.service.URL + "/work",
		"DEDUP_PREFIX": s.queue, "RETRY_HOLD": "1s", "RETRY_BACKOFF": "2s", "FORWARD_STATUS_FAIL": "500",
	})
	s.load = s.startLoad()
	t.Cleanup(func() { <-s.load.ended })
	s.progress()
	return s
}

// onAnyNode does something with a client of the first running node that lets it succeed.
func (s *clusterTest) onAnyNode(do func(*testkit.Client) error) error {
	var problems []error
	for _, node := range s.nodes {
		if !node.Running() {
			continue
		}
		err := onNode(node, do)
		if err == nil {
			return nil
		}
		problems = append(problems, fmt.Errorf("%s: %w", node.Node(), err))
	}
	return fmt.Errorf("on no node: %v", problems)
}

func onNode(node *testkit.Broker, do func(*testkit.Client) error) error {
	client, err := testkit.Dial(node.URL)
	if err != nil {
		return err
	}
	return errors.Join(do(client), client.Close())
}

// running is a node to ask.
func (s *clusterTest) running() *testkit.Broker {
	s.Helper()
	for _, node := range s.nodes {
		if node.Running() {
			return node
		}
	}
	s.Fatal("no node is running")
	return nil
}

// others are all nodes but one.
func (s *clusterTest) others(node *testkit.Broker) []*testkit.Broker {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *testkit.Broker) bool { return n == node })
}

// moveLeader makes a node the queue's leader. There is no command for it in 3.10.
func (s *clusterTest) moveLeader(to *testkit.Broker) {
	s.Helper()
	s.Eventually("the leader is moved", func() error {
		leader, err := s.running().Ctl(s.Ctx, "eval", fmt.Sprintf(
			`{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"%s">>)), {Name, _} = amqqueue:get_pid(Q),
			_ = rabbit_quorum_queue:transfer_leadership(Q, '%[2]s'), {ok, _, {Name, Leader}} = ra:members({Name, '%[2]s'}), Leader.`,
			s.queue, to.Node()))
		if err == nil && strings.Trim(leader, "'\n") != to.Node() {
			err = fmt.Errorf("it is on %s", leader)
		}
		return err
	})
}

// consumersNode is the node that the replica's consumer is connected to.
func (s *clusterTest) consumersNode() *testkit.Broker {
	s.Helper()
	var found *testkit.Broker
	s.Eventually("the consumer is connected", func() error {
		out, err := s.running().Ctl(s.Ctx, "list_connections", "--no-table-headers", "port", "client_properties")
		if err != nil {
			return err
		}
		for line := range strings.Lines(out) {
			port, properties, _ := strings.Cut(line, "\t")
			for _, node := range s.nodes {
				_, own, _ := net.SplitHostPort(node.Addr)
				if port == own && strings.Contains(properties, "rabbitonce consumer") {
					found = node
					return nil
				}
			}
		}
		return fmt.Errorf("connections: %s", out)
	})
	return found
}
