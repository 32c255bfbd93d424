package deadletters

import (
	"context"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/republish"
)

// DefaultRate is the usual rate of Retry, in dead letters per second.
const DefaultRate = reader.DefaultRate

// Retry puts dead letters back into their queue, as redrive does. Of equal copies, it sends one and removes the others.
// rate is per second; 0 is unlimited and does not keep the order.
func (q *Queue) Retry(ctx context.Context, names Names, rate float64, onProgress ProgressFunc) (Result, error) {
	if err := reader.CheckRate(rate, answer.OnCommandLine); err != nil {
		return Result{}, err
	}

	var cautions retryCautions
	var sent Selection
	decide := func(dead republish.DeadLetter) (reader.Step, error) {
		isCopy := !sent.add(dead)
		if isCopy {
			return reader.Remove(), nil
		}

		cautions.add(dead, q.settings.Dedup.Retention)
		return reader.PutBack(dead), nil
	}

	retry := action{
		name:      "retry",
		names:     names,
		rate:      rate,
		publishes: true,
		decide:    decide,
	}
	result, err := q.runAction(ctx, retry, onProgress)
	result.Notes = cautions.notes(q.settings.Name)
	return result, err
}
