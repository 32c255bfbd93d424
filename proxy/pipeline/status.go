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
		Paused: q.Halt.Status(), Brake: q.brakeStatus(), Hint: hint, Advice: q.advice(), Unclaimable: foreign,
		Name: q.Cfg.Name, Consumer: q.SessionPart.Status(), Service: q.ServiceGate.Part.Status(), DeadLetters: q.Letters.Status(),
		WaitQueues:      q.Parking.Part.Status(),
		DeadLetterQueue: q.Cfg.DeadLetterQueue, Prefetch: q.Cfg.Prefetch, Concurrency: q.Cfg.Forward.Concurrency,
		InFlight: q.UnderWay.count(), Waiting: q.waiting.Load(),
	}
}
