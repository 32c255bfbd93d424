// Package longwork lets the service accept a message as a job, and report the outcome later. Its Handler wraps the
// plain attempt of package delivery.
//
//  1. A POST needs a job slot (slots.go), and carries the header Delivery-Report (attempt.go).
//  2. After "accepted", or without an answer, only the service's reports keep the claim alive (package jobs).
//  3. The delivery follows the job: it watches the record until the message is done, dead or due again (follow.go).
//  4. If that takes longer than RETRY_HOLD, a copy in {queue}.work follows the job instead (workqueue.go).
//  5. A copy that misses a dead record before its deletion finds a tombstone (delivery/tombstone.go).
//
// If the queue has x-single-active-consumer, seeing that argument needs the configure permission on the queue. Without
// it, jobs can start on standby replicas.
//
// A replica is identified by its host name and SIDECAR_ADDR, so a container that returns under another host name counts
// as gone. After 30 seconds another replica tracks its jobs too, even beyond FORWARD_WORK_CONCURRENCY.
//
// A message that is sent without a claim cannot become a job. In observe mode that holds for duplicates, and for
// messages without an ID unless DEDUP_ON_MISSING_ID is hash.
//
// If a pause outlasts DEDUP_RETENTION, the record of a finished job expires, and the job can be repeated. After any
// loss of its record, a duplicate can be sent without Delivery-Outcome-Unknown.
package longwork
