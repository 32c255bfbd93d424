// Package outage holds a queue back while its service is down although its address answers, as a refused connection would.
//
//  1. An answer that an outage could explain is followed by a probe (package gateway). If the service is down, its gate closes until
//     a probe passes.
//  2. The answer keeps its outcome and its count. So repeats stay flagged, and a message that crashes the service is dead-lettered.
//     delivery.Cause names the exceptions.
//  3. A proxy may route the probe to another, dead backend. So without a health path, a trial message is sent when the outage has
//     lasted 1, 2, 4... minutes.
//  4. A message is not sent to a service that is down if a gateway's error would make it a dead letter.
//  5. If the probe fails both before and after the service answers a message, the probe is wrong. It is ignored until it passes.
//  6. If the probe cannot see an outage that would dead-letter every message, the first sign of one holds the queue. Only a trial ends that.
//
// requests.go has what happens around a request, watch.go the state and the gate, and trust.go whether the probe is believed.
package outage
