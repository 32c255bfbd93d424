package delivery

import (
	"fmt"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/forward/errorpage"
	"rabbitonce/proxy/pipeline/message"
)

// After a doubtful rejection (forward/answer_doubtful_rejection.go), a message is searched for and sent once more, because the error may
// pass. After the second in a row, it is searched for and rejected.
//
// The copies of a message take turns at its record, so they share the count in a memo. If the memo is lost, the message
// only gets more attempts.
//
// The memo also has one line of the answer, for the dead letter of a copy that has made no request.

// rejectionsToGiveUp doubtful rejections in a row end a message.
const rejectionsToGiveUp = 2

// rejections describes the doubtful rejections in a row with which a record's requests end. The zero value means none.
type rejections struct {
	count  int
	status int    // of the latest
	sealed string // a line of the latest answer: see sealLine
}

// readRejections sets the attempt's rejections from the memo, if the claim leads to a search or a dead letter.
func (a *Attempt) readRejections() error {
	d := a.deliverer
	record := a.Claim.Record
	a.rejections = rejections{}

	needsMemo := a.Claim.Verdict == dedup.Claimed || a.Claim.Verdict == dedup.Dead
	if !needsMemo || !record.EverUnknown || !d.Cfg.Forward.HasDoubtfulRejections() {
		return nil
	}

	memo, err := d.readMemo(rejectionsMemo, a.Message.Key)
	if err != nil {
		return err
	}

	// The record counts the claim that searches: the present one, or the one that has made the dead letter.
	a.rejections = parseRejections(memo, attemptName(record, record.Attempts-1))
	return nil
}

// countRejection writes the memo if the answer is a doubtful rejection. During an outage, no answer is one. A failure is
// only logged.
func (a *Attempt) countRejection(result forward.Result) {
	d := a.deliverer
	if a.cause != CauseRequest || !d.Cfg.Forward.IsDoubtfulRejection(result) {
		return
	}

	counted := rejections{
		count:  a.rejections.count + 1,
		status: result.Status,
		sealed: sealLine(a.Message, errorpage.FirstLine(errorpage.Cause(string(result.Response())))),
	}
	memo := counted.encode(attemptName(a.Claim.Record, a.Claim.Record.Attempts))

	if err := a.writeMemo(rejectionsMemo, memo); err != nil {
		d.Log.Debug("a rejection could not be counted", "id", a.Message.LogID(), "error", err.Error())
	}
}

// addLastAnswer gives the last answer, as far as it is known, to a dead letter that follows no request of its own.
func (a *Attempt) addLastAnswer(deadLetter *message.DeadLetter) {
	a.Message.AddLastAnswer(deadLetter)

	anotherCopyWasRejected := a.rejections.count >= rejectionsToGiveUp && deadLetter.Status != a.rejections.status
	if anotherCopyWasRejected {
		deadLetter.Status = a.rejections.status
		deadLetter.Response = openLine(a.Message, a.rejections.sealed)
		deadLetter.Problem = ""
	}
}

// encode returns the text of the memo, which is a stored format. attempt names the latest rejected request.
func (r rejections) encode(attempt string) string {
	return fmt.Sprintf("%s\n%d %d\n%s", attempt, r.count, r.status, r.sealed)
}

// parseRejections undoes encode. It returns the zero value if the memo is unreadable, or names another attempt.
func parseRejections(memo, attempt string) rejections {
	rest, isCurrent := strings.CutPrefix(memo, attempt+"\n")
	if !isCurrent {
		return rejections{}
	}

	numbers, sealed, _ := strings.Cut(rest, "\n")
	parsed := rejections{sealed: sealed}
	if _, err := fmt.Sscan(numbers, &parsed.count, &parsed.status); err != nil {
		return rejections{}
	}
	return parsed
}
