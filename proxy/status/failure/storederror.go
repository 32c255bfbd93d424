package failure

import "strings"

// The error of a dead letter is one sentence that states the problem. Any further sentences are advice.

const afterProblem = ". "

// WithAdvice returns the error of a dead letter that has advice.
func WithAdvice(problem, advice string) string { return problem + afterProblem + advice }

// WithoutAdvice leaves out the advice in a dead letter's error, which a list would repeat.
func WithoutAdvice(text string) string {
	problem, _, _ := strings.Cut(text, afterProblem)
	return problem
}
