package policy

// ChangesOnReturn names who is affected by the differences between a message and the copy that comes back. No rule of the broker
// shows whether anyone relies on them, so this is information and not a Danger.
const ChangesOnReturn = "consumers other than rabbitonce get a retried or redriven message with the queue's name as routing key, " +
	"and without its exchange, CC, expiration, user-id and earlier x-death. That matters if they dispatch by key, check the sender, " +
	"count retries or rely on expiry: see docs/rabbitmq.md#messages-that-come-back"
