package broker

// A quorum queue does not get every ack that its channel has received. While 32 commands of the channel are not
// applied, the channel holds further acks and nacks back, answers calls as usual, and drops what it holds when it
// closes (https://github.com/rabbitmq/rabbitmq-server/issues/10327).
//
// Only a call that passes through the queue's log proves anything: basic.get, basic.consume and basic.cancel. When it
// returns, the commands before it are applied, and the channel has passed on what it held. What the channel has passed
// on reaches the queue ahead of the channel's end.

// safeCommands is how many commands may be unapplied without the channel holding one back: half of the broker's
// default.
const safeCommands = 16

// unappliedAcks counts the acks of a channel that a quorum queue may not have applied.
type unappliedAcks struct {
	passedOn int // received before the last call through the log, and perhaps held back until then
	recent   int // received since
}

// afterCall notes that a call through the queue's log, such as basic.get, has returned. The acks that had been passed
// on before are now applied, and the recent ones have been passed on.
func (u *unappliedAcks) afterCall() {
	u.passedOn = u.recent
	u.recent = 0
}

// mayBeHeldBack reports whether closing the channel could drop an ack.
func (u *unappliedAcks) mayBeHeldBack() bool {
	return u.recent > 0 && u.passedOn+u.recent > safeCommands
}
