// Package reply publishes the service's answer to the caller that waits on a message's reply_to (REPLY_TO).
//
//	POST -> record done -> publish the reply -> confirm -> ack
//
// A reply is sent at most once and is never stored. Whatever becomes of it, the message is done, and the reply is
// counted with a [Result].
//
// Three rules keep replies from holding up messages:
//   - They have their own connections, which open with the first reply. RabbitMQ 3.10 closes the connection on which it
//     reads a malformed address of direct reply-to.
//   - These connections close when the broker's limit of connections refuses one that messages need.
//   - An ack waits only briefly for its reply, and not at all while replies are slow.
//
// After an ack has waited for maxAckDelay, the queue's acks do not wait for slowTime. With direct reply-to, that happens
// only if no direct reply was confirmed meanwhile. The broker is asked for one such caller at a time, so a backlog can
// outrun its replies.
//
// A warning of failed replies stays until a reply is sent, within minShownFor and maxShownFor. After no-answer or
// unconfirmed, it stays for minShownFor.
//
// Each reply has a goroutine, and so has the publisher. [Sender.Run] waits for them.
package reply
