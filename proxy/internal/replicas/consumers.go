package replicas

// Consumers counts the consumers that replicas say they have at the broker. The page, the commands and the brake all
// compare the broker's count with it.
type Consumers struct {
	Healthy  int // of the replicas that report no trouble
	Impaired int // of those that are braked, paused or waiting
	Silent   int // of those that may have been killed
}

// Unregistered returns how many of the consumers that the broker has counted belong to no running replica.
func (c Consumers) Unregistered(counted int) int {
	return max(counted-c.Healthy-c.Impaired, 0) // a quorum queue does not count standbys
}

// consumers adds up the consumers of the included rows.
func (r reading) consumers(isIncluded func(row) bool) (sum Consumers) {
	for _, row := range r.rows {
		if !isIncluded(row) || row.activity.State == stopped {
			continue
		}

		switch {
		case !row.isLive(r.now):
			sum.Silent += row.activity.Consumers
		case row.activity.State == Consuming:
			sum.Healthy += row.activity.Consumers
		default:
			sum.Impaired += row.activity.Consumers
		}
	}
	return sum
}

// OtherConsumers returns the consumers of the queue's other replicas. known is false if the store does not answer quickly.
func (m *Member) OtherConsumers() (consumers Consumers, known bool) {
	found := m.readRecent()
	isOther := func(r row) bool { return r.name != m.opts.Name }

	return found.consumers(isOther), len(found.rows) > 0
}
