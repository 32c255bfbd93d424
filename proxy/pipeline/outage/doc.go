// Package outage holds a queue back while its service is down although the service's address answers, as happens behind
// a proxy. The queue then behaves as it does after a refused connection.
//
//  1. An answer that an outage could explain is followed by a probe (package proxyprobe). If the service is down, its
//     gate closes until a probe passes.
//  2. The answer keeps its outcome and still counts. So repeats stay flagged, and a message that crashes the service is
//     dead-lettered. delivery.Cause names the exceptions.
//  3. A proxy may route the probe to another, dead backend. So without a health path, one message is sent as a trial
//     when the outage has lasted 1, 2, 4... minutes.
//  4. A message is not sent to a service that is down if a gateway error would dead-letter the message.
//  5. If the probe fails both before and after the service answers a message, the probe is wrong. It is ignored until
//     it passes.
//  6. If the probe cannot see an outage that would dead-letter every message, the first sign of an outage holds the
//     queue. Only a trial ends such a presumed outage. The first comes within seconds, the second after a minute, and
//     later ones at most maxPresumedPause apart.
//  7. The probe is also sent once after the first answer that names a proxy.
//
// Rule 2 makes a proxy's 502 use up an attempt even during an outage, because it looks the same whether the service was
// already down or this message crashed it. And a 500 that counts as a failure stays one if the service is down
// afterwards: a database outage causes both, and work that was rolled back would otherwise become a dead letter.
//
// Without a health path, the queue can wait for a trial although the service works: for up to 5 minutes after Apache's
// 503, or in the case of rule 3, in which an ordered queue can stay blocked. A proxy can also answer the probe itself, as
// nginx does with "location = /orders" or "try_files ... =404". check --dry-request warns of that, except behind
// HAProxy and Traefik.
//
// If Apache answers the probe itself, and FORWARD_ON_UNKNOWN is deadletter, a message that kills its worker stops the queue
// for 10 seconds (rule 6). Two in a row cost 70 seconds.
//
// watch.go has the state of an outage, requests.go what happens around a request, probe.go the probes, gate.go the
// check that opens the gate, trust.go the tests of the probe itself, and unlisted.go the 2xx answers that confirm nothing.
package outage
