package pipeline

import (
	"time"

	"rabbitonce/proxy/status"
)

func (q *Queue) Status() status.Queue {
	hint := ""
	if h := q.Hint.Load(); h != nil {
		hint = *h
	}
	retrying, foreign := q.Undone.due(time.Now())
	return status.Queue{
		Oldest: q.UnderWay.oldest(), Retrying: retrying,
		Counts: q.Metrics.Counts().ByName(), Reasons: q.Metrics.letters(), GoesOnWithoutStore: q.needsNoStore(),
		Paused: q.pause.Status(), Brake: q.brakeStatus(), Hint: hint, Advice: q.advice(), Unclaimable: foreign,
		Name: q.cfg.Name, Consumer: q.consumer.Status(), Service: q.serviceGate.Dependency.Status(), DeadLetters: q.letters.Status(),
		WaitQueues:      q.Parking.Part.Status(),
		DeadLetterQueue: q.cfg.DeadLetterQueue, Prefetch: q.cfg.Prefetch, Concurrency: q.cfg.Forward.Concurrency,
		InFlight: q.UnderWay.count(), Waiting: q.waiting.Load(),
	}
}
