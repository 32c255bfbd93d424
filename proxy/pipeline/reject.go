package pipeline

// reject gives the delivery to its queue's dead-letter exchange and tells whether the broker has it. Until then nothing
// is counted: a session that ends before brings the message again, and its record says that it is dead.
func (q *Queue) reject(m *Message, o DeadLetterInfo) bool {
	if !m.session.RejectNow(m.DeliveryTag) {
		return false
	}
	q.noteDead(m, o)
	return true
}
