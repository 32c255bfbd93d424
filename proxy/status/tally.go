package status

// tally is something that is counted of a queue: a key of `counts` and `rates` in /status, and a row of the status page.
type Tally uint8

const (
	TallyDone        Tally = iota // messages executed and recorded
	TallyDuplicates               // messages done before, acknowledged without a request
	TallyDeferred                 // requests that the service asked to repeat later
	TallyFailed                   // requests that failed
	TallyUnknown                  // requests of which nobody knows whether the work was done
	TallyDeadLetters              // messages in the dead letters
	TallyUnrecorded               // messages executed, but not recorded in time
	tallyLength
)

func Tallies() []Tally {
	return []Tally{TallyDone, TallyDuplicates, TallyDeferred, TallyFailed, TallyUnknown, TallyDeadLetters, TallyUnrecorded}
}

func (t Tally) String() string {
	return [...]string{"done", "duplicates", "deferred", "failed", "unknown", "dead_letters", "unrecorded"}[t]
}

// counts are the tallies since the start of the process.
type Counts [tallyLength]uint64

// byName are the counts in /status.
func (c Counts) ByName() map[string]uint64 {
	named := make(map[string]uint64, tallyLength)
	for _, t := range Tallies() {
		named[t.String()] = c[t]
	}
	return named
}
