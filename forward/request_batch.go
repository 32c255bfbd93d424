package forward

import (
	"errors"
	"fmt"
	"slices"
)

const (
	// maxBatch keeps the keys and properties of a batch well below the 1 MB that nginx accepts.
	maxBatch = 1000
	// MaxBatchAnswer is how much of the answer to a batch is judged.
	MaxBatchAnswer = 1 << 20
)

// Batches reports whether a POST carries a list of messages. The caller encodes it, and sets Request.Batch.
func (c *Config) Batches() bool { return c.Batch > 0 }

// checkBatch validates FORWARD_BATCH, and refuses the settings that need one message per request.
func (c *Config) checkBatch() (problems []error) {
	if c.Batch < 0 || c.Batch > maxBatch {
		err := fmt.Errorf("FORWARD_BATCH is %d: set 1 to %d, such as 100, or leave it unset", c.Batch, maxBatch)
		return []error{err}
	}
	if !c.Batches() {
		return nil
	}

	if c.LongWork() {
		problems = append(problems, errors.New(
			"FORWARD_BATCH cannot be combined with FORWARD_WORK_MAX, because a job is one message: unset one of them"))
	}

	const remedy = ", but one request carries several messages with FORWARD_BATCH: " +
		"use no placeholder but {queue}, and read the value from each entry"

	target, err := newTarget("FORWARD_URL", c.URL, sampleQueue) // Validate reports the error
	if err == nil && len(target.placeholders()) > 0 {
		problems = append(problems, errors.New("FORWARD_URL has a placeholder for a value of the message"+remedy))
	}

	headers, _ := parseCustomHeaders(c.Headers, sampleQueue) // Validate reports the error
	if slices.ContainsFunc(headers, customHeader.hasPlaceholder) {
		problems = append(problems, errors.New("FORWARD_HEADERS has a placeholder for a value of the message"+remedy))
	}

	return problems
}

// answerLimit is how much of the answer's body is kept and judged.
func (r *Request) answerLimit() int {
	if r.Batch > 0 {
		return MaxBatchAnswer
	}
	return maxAnswerBody
}

// SentJSON returns an AMQP value as the JSON that the service receives for it.
func SentJSON(value any) string { return jsonText(jsonValue(value)) }
