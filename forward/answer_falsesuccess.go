package forward

import (
	"errors"
	"net/http"
	"slices"

	"rabbitonce/forward/internal/falsesuccess"
	"rabbitonce/forward/internal/readable"
)

// FalseSuccess is Result.Err when an answer has a status of success, but counts as unknown because it looks like an
// error. The work may be done all the same. Its texts quote nothing of the answer.
type FalseSuccess struct {
	Problem string // a clause, such as "the answer is a web page"
	Remedy  string // sentences without the last period

	sign falsesuccess.Sign
}

// Error includes the remedy, because a dead letter is where a team first meets the problem.
func (f *FalseSuccess) Error() string { return f.Problem + ". " + f.Remedy }

// FalseSuccess returns why the result's status of success did not count, or nil for any other result.
func (r Result) FalseSuccess() *FalseSuccess {
	found, _ := errors.AsType[*FalseSuccess](r.Err)
	return found
}

// mayHideJob reports whether the service may have meant to accept a job.
func (f *FalseSuccess) mayHideJob() bool {
	return f.sign == falsesuccess.EarlyOutput || f.sign == falsesuccess.UnknownAction
}

// signOf adds the facts of the request to the answer of a success, and returns what makes it look like an error.
// The answer to a batch has no sign, because only the list in its body confirms messages.
func (p *post) signOf(answer *falsesuccess.Answer) falsesuccess.Sign {
	if p.request.Batch > 0 {
		return falsesuccess.None
	}

	action := parseAction(answer.Header)
	answer.SaysDone = action.outcome == Done
	answer.UnknownAction = action.unknownWord
	answer.HasDoneText = p.client.config.DoneText != "" // an answer that lacks it is no success
	answer.TrustsAll2xx = p.client.outcomes.trustsAll2xx
	answer.IsReply = p.request.KeepAnswer
	answer.JobOffered = p.request.ReportURL != ""

	return answer.Sign()
}

// checkSuccess makes the outcome Done unknown if the complete answer looks like an error.
func (p *post) checkSuccess(result *Result, answer falsesuccess.Answer) {
	if result.Outcome != Done {
		return
	}

	body := answer.Body
	answer.Status = result.Status
	answer.LateError = p.lateJSONError
	if answer.Header.Get("Content-Encoding") != "" {
		answer.Body = readable.Decode(answer.Header, body, maxAnswerBody)
	}
	answer.IsCut = len(answer.Body) >= maxAnswerBody

	sign := p.signOf(&answer)
	if sign == falsesuccess.None {
		return
	}

	page := readable.Decode(answer.Header, body, maxAnswerBody)
	result.override(Unknown, p.client.config.describeSign(sign))
	result.ContentType = answer.Header.Get("Content-Type")
	result.Excerpt = p.excerpt(p.withShortStrings(page))
	result.PageText = p.pageText(page)
}

// sourceCodeNote stands in for the source code in an answer.
const sourceCodeNote = "(PHP source code, left out because it may hold passwords)"

// withholdSourceCode takes PHP's source code out of a result that an operator may get to see. header may be nil.
func (p *post) withholdSourceCode(result *Result, header http.Header, body []byte) {
	isUnseen := result.Outcome == Done && p.request.Batch == 0
	if isUnseen || falsesuccess.StartsLikeJSON(body) { // spares a batch's list the decoding
		return
	}

	text, hadSource := withoutSourceCode(readable.Decode(header, body, maxAnswerBody))
	if hadSource {
		result.Excerpt = p.excerpt(text)
		result.PageText = p.pageText(text)
	}
}

// withoutSourceCode returns a body up to any PHP source code, and reports whether there was some.
func withoutSourceCode(body []byte) (text []byte, hadSource bool) {
	before, found := falsesuccess.BeforeSourceCode(body)
	if !found {
		return body, false
	}
	return slices.Concat(before, []byte(sourceCodeNote)), true
}
