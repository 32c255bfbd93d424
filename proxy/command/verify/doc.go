// Package verify implements the command verify, which tests whether a handler does the work of a message once.
//
// A run refuses what may be production (guards.go), learns what one message changes (learn.go) and where the handler
// writes (points.go), and then makes its trials (trials.go). A trial disturbs a message through package testdb, repeats
// it as the sidecar would (service.go), and counts how often its effect is there (effect.go, judge.go). Findings with
// one cause become one problem of the report (causes.go, report.go).
//
// A false alarm is the worst result, and a pass for what was not tested is the next. So only the tables of --work can
// fail a handler, what another writer changes is left out (writers.go), undisturbed messages and a second attempt must
// confirm the first flaw (confirm.go), and all doubt becomes an open question.
//
// The effect of a message is learnt from three messages. It consists of the counts of rows, the sums of numeric columns
// outside keys, dates, and the counts of rows by short texts, enums, booleans and NULL. If no table holds the key, the
// remedies also fit a handler that goes by the status of a row.
//
// The trials are meant to find these flaws:
//
//   - repeat: no inbox; a write outside the duplicate check; keys in memory; a hash of the body as the key;
//     409 for a duplicate.
//   - similar-keys: a short or case-blind column.
//   - no-key: a stored empty key.
//   - two-queues: a key without its queue.
//   - neighbours: a lost update.
//   - overtake: a check before the insert; an ORM's merge; 204 while the first request can still fail; a lock that expires.
//   - statement: a swallowed error; 400 for a temporary error.
//   - integrity: any such error taken for a duplicate.
//   - failing-body: a key that is committed without the work.
//   - commit: an answer before the commit.
//   - connection: key and work in two transactions.
//   - crash: a key that only a catch removes.
//   - burst: BEGIN and COMMIT through a pool.
//
// The trials have these rules, beyond the table in docs/2-adopt/verify.md:
//
//   - repeat: a change in a column outside the effect is a question, except in update times.
//   - similar-keys: keys that differ after up to 254 characters can fail a handler. After 500, they only warn.
//   - no-key only warns, unless DEDUP_MODE=observe or DEDUP_ON_MISSING_ID=forward is set. two-queues always only warns.
//   - neighbours holds a request at each write and commit. With FORWARD_CONCURRENCY=1 or ORDERING, it only warns. If each
//     message has its own row, it adds 1 to the amount during the request, and an overwritten 1 is a question. If the
//     database or the handler refuses that 1, as for an invoice that is paid in full, the column is not tested.
//   - overtake: a duplicate that is deferred keeps coming for --wait.
//   - integrity only warns if the table has neither a foreign key nor a check.
//   - connection and crash end only connections that wait for verify's own lock.
//   - burst sends 60 messages, 4 at a time, and 60 more that are held until 20 run at once. One write in three fails. Of
//     several writes of one kind to one table, only this trial disturbs the later ones.
//
// The trials can miss these flaws, beyond the limits in docs/2-adopt/verify.md:
//
//   - A lost update of a date shows only if all messages move one date by a fixed step, such as 24 hours, but not a month.
//   - Only repeat is sure to see a number inside JSON or a text.
//   - A background task that changes only dates passes as another writer, with an info.
//
// On MariaDB, any trigger makes an INSERT fail with error 1364 if it omits an ENUM NOT NULL column without a default.
//
// A run makes up to 1,000 requests. {n} becomes a new number of nine digits for each message, also in --header, and
// {uuid} a UUID that ends in it. Of the sidecar's settings, FORWARD_*, ORDERING, DEDUP_MODE and DEDUP_ON_MISSING_ID
// apply, but no URL. Messages are always repeated, whatever FORWARD_ON_UNKNOWN says. Without --wait, a deferral of over
// 5 seconds is a question. A run can pass although a trial is skipped or says "not tested".
//
// Only requests run on other goroutines. They end with their trial.
package verify
