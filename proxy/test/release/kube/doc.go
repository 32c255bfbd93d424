// Package kube tests the chart and the image on a real Kubernetes node.
//
// Run it with `make kube`, which starts an API server, a kubelet and containerd through .ci/cluster. RabbitMQ and Redis are
// real too.
//
// A simulated shutdown would only confirm our assumptions about the kubelet. The cluster has one node, runs in Linux
// namespaces and needs root.
//
// The tests check the service's journal, the broker's message counts and the dead letters. The service (package service)
// exits one second after SIGTERM and drops its requests in flight. A late request therefore shows as an unknown outcome, as
// a second POST, or by a header that the service adds while it stops.
//
// The tests share the node and the broker, so they run one at a time. Each renders the chart with its own values, and has
// its own queue and a namespace that enforces the restricted Pod Security level.
package kube
