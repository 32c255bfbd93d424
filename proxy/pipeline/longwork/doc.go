// Package longwork lets the service accept a message as a job, and report the outcome later. Its Handler wraps the
// plain attempt of package delivery.
//
//  1. A POST needs a job slot (slots.go), and carries the header Delivery-Report (attempt.go).
//  2. After "accepted", or without an answer, only the service's reports keep the claim alive (package jobs).
//  3. The delivery follows the job: it watches the record until the message is done, dead or due again (follow.go).
//  4. If that takes longer than RETRY_HOLD, a copy in {queue}.work follows the job instead (workqueue.go).
//  5. A copy that misses a dead record before its deletion finds a tombstone (delivery/tombstone.go).
//
// # Reports
//
// The record of a running job stays "processing". The report URL contains the claim's token and the record's key, so
// any replica can record a report. The replica that sent the request owns the job, and the token begins with a hash of
// its name.
//
//   - "working" needs the token. The operation extend sets the lease to FORWARD_SILENCE. It refuses if that lease would
//     end after the deadline plus FORWARD_WORK_MAX.
//   - "done" needs a token that matches the record's token or dead-id. A claim remembers the record that it replaced,
//     and a match there counts too. The operation finish then sets the state to done.
//   - "fail", "defer" and "reject" need the token. They lead to the operation wait, or to bury if the message is given
//     up.
//
// # Rules
//
// docs/model/jobs.pml and docs/model/slots.pml model these rules. One job must not run twice:
//
//   - The claim's deadline is later by FORWARD_SILENCE, and the replica keeps the claim if its request gets no answer.
//     Otherwise a second job could start after a crash or a lost answer.
//   - A lease never shrinks. Otherwise a delayed renewal could shorten the lease that a report has set.
//   - If a full lease no longer fits, "working" is refused, which stops the job. A shortened lease would expire before
//     the job's next report.
//   - The command forget refuses a live claim unless it is forced. Otherwise two jobs could overlap.
//   - The dead-id is a hash of the job's token, so a late "done" still matches the dead record. Otherwise a redrive
//     could repeat finished work.
//   - Deleting a dead record leaves a tombstone, which keeps the ID dead for the copies that reached rabbitonce before
//     the deletion. Otherwise a waiting copy could restart a rejected job.
//
// No message may be lost or stay for ever:
//
//   - A running job's message is acked only after the broker has confirmed its copy in {queue}.work. Without a copy,
//     the message could be lost. Behind the source queue's backlog, the copy could wait until its record has expired.
//   - The service accepts a job only if the request has a report URL, and answers a lookup for a running job with 409.
//     Otherwise a replica without long work would mistake a running job for a finished one.
//   - A takeover after RETRY_MAX_AGE dead-letters the message. Otherwise a hung job would be looked up for ever.
//
// The count of jobs must be right, or too many would run, and a drain could end too early:
//
//   - A job counts towards FORWARD_WORK_CONCURRENCY until a report or its record shows that it has ended.
//   - Before the POST, the replica lists the job's key in the store. After a restart, it first reads the listed
//     records.
//   - Only the owner counts a job, so that no drain waits for another replica's jobs. While the owner is absent, one
//     other replica stands in.
//
// # Limits
//
//   - A job that has stopped reporting may still be running when its flagged repeat begins.
//   - If that repeat fails, the record becomes "waiting", which has no field for a token. A "done" from the first job
//     is then refused. Further attempts stay flagged.
//   - If a job's key could not be listed, a restarted replica misses that job until its next report.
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
