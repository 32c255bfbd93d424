// Package failover moves a queue's connection away from a broker node that is cut off from its cluster.
//
// Such a node still sends heartbeats and accepts logins, and AMQP has no way to ask whether it has a majority. What
// gives the node away is its count of a queue's messages and consumers. Each node gets these counts from the member
// that it takes for the queue's leader (stat in rabbit_quorum_queue.erl, in
// https://github.com/rabbitmq/rabbitmq-server/tree/main/deps/rabbit/src). So:
//
//   - In a sound cluster, all nodes report the same counts.
//   - A node that does not reach the leader within 250 ms reports no messages and no consumers.
//   - A leader that is cut off keeps reporting the counts from the moment of the cut.
//
// While a queue gets no deliveries, its [Watch] compares the counts of its node with those of the other hosts in
// RABBITMQ_URL. A trial consumer would be a surer test, but could take a message and use up its delivery limit.
// With a single address, a [Balancer] compares them with those of new connections.
//
// Publishers notice such a node by their missing confirms: see Watchdog in proxy/internal/rabbit/publishconn.
package failover
