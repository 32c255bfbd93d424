package forward

// OutcomeOf returns what a status means under these settings, if the rest of its answer says nothing.
func (c *Config) OutcomeOf(status int) Outcome { return c.judgeStatus(status, new(evidence)).outcome }

// verdict is what the rules make of a status alone.
type verdict struct {
	outcome Outcome
	why     Why
}

// judgeStatus overwrites bare with an answer that has only a status.
func (c *Config) judgeStatus(status int, bare *evidence) verdict {
	*bare = evidence{Result: Result{Status: status}, config: c, step: answered, listing: c.listingOf(status)}

	row := firstMeaning(bare)
	return verdict{outcome: row.outcome(bare), why: row.why}
}

// statusTable saves an ordinary success the way through the rules.
type statusTable [statusCount]verdict

func (c *Config) outcomes() (table statusTable) {
	bare := new(evidence)
	for i := range table {
		table[i] = c.judgeStatus(lowestStatus+i, bare)
	}
	return table
}

func (t *statusTable) verdict(status int) verdict {
	if status < lowestStatus || status > highestStatus {
		return verdict{outcome: Unknown, why: WhyStatus}
	}
	return t[status-lowestStatus]
}

func (t *statusTable) outcome(status int) Outcome { return t.verdict(status).outcome }
