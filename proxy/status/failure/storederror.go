package failure

import (
	"strings"

	"rabbitonce/forward"
)

// The error of some dead letters ends with advice, and only its text shows where that begins. Dead letters outlive a
// release, so WithoutAdvice must still know a text after it has been reworded.

const (
	noIDProblem = "the message has no ID"
	afterPlaces = "): "

	// maxExplanation tells why a place holds no ID from the advice for a missing ID, which is always longer.
	maxExplanation = 100
)

// MissingIDError returns the error of a dead letter without an ID. places is DEDUP_ID_FROM.
func MissingIDError(places, explanationOrAdvice string) string {
	return noIDProblem + " where DEDUP_ID_FROM looks (" + places + afterPlaces + explanationOrAdvice
}

// WithAdvice returns the error of a dead letter that is a conflict, or whose answer is doubted.
func WithAdvice(problem, advice string) string { return problem + ". " + advice }

// WithoutAdvice leaves out the advice in a dead letter's error, which a list would repeat.
func WithoutAdvice(text string) string {
	places, rest, _ := strings.Cut(text, afterPlaces)
	if strings.HasPrefix(places, noIDProblem) && len(rest) > maxExplanation {
		return places + ")"
	}

	for _, doubt := range []error{forward.ErrServerError, forward.ErrFormRedirect, forward.ErrLateError} {
		if strings.HasPrefix(text, WithAdvice(doubt.Error(), "")) {
			return doubt.Error()
		}
	}
	return strings.TrimSuffix(text, WithAdvice("", ConflictAdvice))
}
