package forward

// OutcomeOf returns what a status means under these settings, if the rest of its answer says nothing.
func (c *Config) OutcomeOf(status int) Outcome {
	bare := c.bareStatus(status)
	return meanings[firstMeaning(&bare)].outcome(&bare)
}

// bareStatus returns the evidence of an answer that has only a status.
func (c *Config) bareStatus(status int) evidence {
	return evidence{Result: Result{Status: status}, config: c, step: answered, listing: c.listingOf(status)}
}

// statusTable saves each request the search through the lists, and an ordinary success that through the rules.
type statusTable struct {
	outcomes [statusCount]Outcome
	listings [statusCount]listing
	rows     [statusCount]uint8 // in meanings
}

func (c *Config) outcomes() statusTable {
	var table statusTable
	var bare evidence

	for status := lowestStatus; status <= highestStatus; status++ {
		bare = c.bareStatus(status)
		row := firstMeaning(&bare)

		table.rows[status-lowestStatus] = uint8(row)
		table.outcomes[status-lowestStatus] = meanings[row].outcome(&bare)
		table.listings[status-lowestStatus] = bare.listing
	}
	return table
}

func (t *statusTable) outcome(status int) Outcome {
	if status < lowestStatus || status > highestStatus {
		return Unknown
	}
	return t.outcomes[status-lowestStatus]
}

// meaning returns the row that decides an answer with nothing but this status, which must be in the table.
func (t *statusTable) meaning(status int) *meaning { return &meanings[t.rows[status-lowestStatus]] }

func (t *statusTable) listing(status int) listing {
	if status < lowestStatus || status > highestStatus {
		return listing{}
	}
	return t.listings[status-lowestStatus]
}
