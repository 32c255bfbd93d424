// Package kube holds the tests on a real Kubernetes: its API server, and a kubelet with containerd that runs the image beside a service which
// knows nothing of RabbitMQ (package service), with a real broker and a real Redis. `make kube` runs them, within .ci/cluster.
//
// # What is judged
//
// As in package cluster: the journal of what the service was asked to do, the broker's own counts, the dead letters. The service here ends a second
// after SIGTERM and cuts off what it has not finished, so every request that reaches it too late, or is not finished before, shows: as an unknown
// outcome, as a second POST of an ID, or by the header that the service adds once it is stopping.
//
// # Order
//
// The tests share one node and one broker, and run one after another. Each has a namespace, with the restricted Pod Security level enforced, and a
// queue of its own. The workload is what the chart makes of the test's values.
package kube
