// Package brake gives an operator time before a wrong setting or a broken release empties a queue into the dead letters.
//
// Failures alone cannot tell a broken service from a run of bad messages. So the brake holds as little as it can:
//
//  1. After too many failures in a row it holds retries, which are what leads to dead letters. One retry has a trial
//     after each pause. New messages pass at full speed, and show whether the service works.
//  2. After too many costly failures it holds all messages, and one is tried after each pause.
//
// Any success releases the brake. This package only decides: package flow withholds the worker slots, and the pipeline
// moves held retries out of the way.
//
// A held retry releases its claim and circles through a wait queue, where it blocks nothing. A last attempt, and one
// after an unknown outcome, count as retries even if they are the second. A retry that the service asked for does not.
//
// The status page and the metrics show the brake only while it has something to hold. Without a success, the next
// failure brings it back.
//
// A braked replica leaves the messages to another program for as long as that program takes them. If the program hangs
// without a prefetch limit, it takes every message, and as the single active consumer it stops the queue.
//
// # Passing over bad messages
//
// While all messages are held, they move to the back of the queue, so that a good one behind them gets a trial. Nothing
// is passed over with batches, ORDERING, DEDUP_MODE=observe or DEDUP_ON_MISSING_ID=forward. The same holds near a length
// limit, because a full queue would not take the messages back. Each bad message then costs a pause.
//
// Bad messages with a higher priority come back in front of the good ones, which can then wait for ten minutes or more.
// The same can happen on RabbitMQ 3.10, if several replicas serve a queue with a single active consumer.
//
// # Rare waits
//
//   - Good and invalid messages alternate in long runs, on several replicas. A replica that has just had a success counts
//     as healthy, so each run can hold the others for five seconds.
//   - A good message has failed three times, and no other succeeds. Its last attempt waits with all other held retries.
//   - A quiet queue has only bad messages. That looks like a broken service, so only one retry is sent after each pause.
//     Eight bad messages then need over 40 minutes to become dead letters, instead of 13.
//   - A run of successes look like errors, as "Event type not handled" does. Only further requests could tell that from
//     an outage that answers "Connection failed", and each would make a dead letter. Resending them under the policy retry
//     would repeat finished work wherever no inbox covers it.
//
// # Letting go
//
// A dead letter can be retried, but a message that the broker has dropped is gone, and a queue that stands is an outage.
// So no rejection holds a queue for more than five minutes (rejections.go). The time begins when the brake holds all
// messages, and again with each drain and each unknown outcome. After a success, there is no such time. The brake then
// holds only retries, unless the queue is ordered, or another consumer could take it. Where dead letters may not be kept,
// rejections pass only after a success.
//
// A rejected message is safe to retry, so holding the queue for it is only a convenience. The usual causes are a bad
// import, resent events and retried dead letters, and holding those would stop good messages for hours. The price is
// that the brake protects only a quick rollback.
//
// Rejections still count as failures. Otherwise one broken replica would reject most of a backlog beside healthy ones,
// and the only critical alert would stay silent. The store does not remember the success, or a broken release would
// pass for a working one.
//
// It also lets go before a drop (letgo.go), unless a healthy replica takes the waiting messages. Another program counts
// only where the brake can yield to it:
//
//   - Under a TTL or an expiration, it holds only retries once it has held messages for half of that time, or until an
//     hour before its end. Under ORDERING it then holds nothing. When the backlog is gone, that time begins anew.
//   - Near a length limit, it holds nothing.
//
// It goes on counting failures, so the status keeps its notice. Letting go at once under every TTL would be simpler, but
// under one of a day, two hours of unknown outcomes would then make every message a dead letter, with none in danger.
//
// The time under a TTL counts from when the brake began to hold, because the broker does not say how long a message has
// waited. A short expiration is forgotten once the replica has received PREFETCH messages in a row that have none, or
// one of more than twice that time.
//
// A queue with overflow: reject-publish keeps moving too, so the brake does not stop its publishers. But a quorum queue
// that has been full refuses them until it is down to 80% of its limit. Above a limit of 5,000, the brake holds again
// before that.
//
// Under ORDERING, 500 rejections after a success still pass, at one a second. A quorum queue hides another program's
// standby from AMQP, so the brake does not hold for it.
package brake
