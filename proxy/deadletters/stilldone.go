package deadletters

import (
	"time"

	"rabbitonce/proxy/output"
)

// StillDone is a dead letter of an export whose record is a success without a status, as MarkDone writes it. Import leaves it
// out. In the queue, it would be listed as succeeded, and its retry would be skipped as a duplicate.
type StillDone struct {
	Member
	At time.Time `json:"done_at"`
}

func (d StillDone) String() string {
	return d.Member.String() + "  done at " + output.FormatMoment(d.At)
}

// StillDoneError says that an import has left dead letters out. Imported.StillDone has them.
type StillDoneError struct {
	Count    int
	Recorded Period // with which UndoDone covers them all
}

func (e StillDoneError) Error() string {
	return "not imported: " + output.Plural(e.Count, "dead letter") + " that the store has as done, without a recorded status. " +
		"If the service has the work, nothing is left to do"
}

// Unwrap makes it a RefusedError.
func (e StillDoneError) Unwrap() error { return output.RefusedError{Text: e.Error()} }

// stillDoneError returns a StillDoneError, or nil if the list is empty.
func stillDoneError(all []StillDone) error {
	if len(all) == 0 {
		return nil
	}

	problem := StillDoneError{Count: len(all)}
	for _, dead := range all {
		problem.Recorded.extend(dead.At)
	}
	return problem
}
