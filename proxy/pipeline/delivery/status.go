package delivery

import (
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/hint"
)

// AddStatus adds the requests in flight, and the state of all that an attempt needs.
func (d *Deliverer) AddStatus(s *status.Queue) {
	requests := d.Service.InFlight.List()
	s.InFlight = int64(len(requests))
	if len(requests) > 0 {
		s.Oldest = &requests[0].Since // the list is sorted oldest first
	}

	s.Service = d.Service.Gate.Dependency.Status()
	if s.Service.Pending() && d.Cfg.Forward.Rate > 0 {
		s.Service.Why = status.WhyStarting
	}
	if login := d.Cfg.Forward.Login; login != nil {
		s.RefusedLogin = output.ErrText(login.Refusal())
	}
	s.LastAnswer = d.Service.LastAnswer()

	s.Hint = d.Limiter.Hint()
	if s.Hint == "" && d.Refusals.SeesLimit() {
		s.Hint = hint.DeferralProblem + ": " + hint.DeferralRemedy
		s.HintIsForDeferrals = true
	}

	s.GoesOnWithoutStore = d.Records.Optional
	s.SlowStore = d.Records.SlowStore.Status()

	s.Waiting = d.Waits.Count()
	s.WaitQueues = d.Waits.State.Status()
	s.DeadLetters = d.DeadLetters.State.Status()
}
