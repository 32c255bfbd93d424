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
// The queue moves once the counts have differed for 8 seconds, and for 5 minutes the old host is dialled last.
//
// With a single address, a move is a new connection to that address. A [Balancer] compares the counts with those of up
// to three new connections, and only while the queue shows as down or lacks a member.
//
// Publishers notice such a node by their missing confirms: see Watchdog in proxy/broker/publish. With a
// single address:
//
//   - After nacks, a publisher moves only if its node also counts nothing in the refusing queue, because a full queue
//     counts messages. For an exchange, the first of QUEUES is counted.
//   - After an overdue confirm, it moves without a further sign. No count tells a leader that is cut off from a stalled
//     disk.
//
// A confirm is overdue after about 12 seconds, even without a cluster, and the unconfirmed messages may then arrive
// twice. If every published message goes to a queue that stays full, the publisher keeps changing hosts. A consumer
// leaves a leader that is cut off only once messages pile up.
//
// An ordered queue without a single active consumer waits out the time for which the broker keeps a lost node's
// deliveries. That wait can end early or be missed: after a load balancer's reset or an election, if the replica stops
// or is paused, beside a second replica, or if the broker's timeout is longer than the policies show.
package failover
