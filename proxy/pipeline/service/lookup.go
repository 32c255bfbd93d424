package service

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/forward"
)

var errAnswerChanged = errors.New("the lookup has given two different answers for this message")

// Lookup asks whether the work for an ID was done. The finding is NotKnown if something other than the service may have
// answered.
//
// A short fault fits between the controls, which a rate or a slow network can set seconds apart. So the ID is looked up
// once more after the last control: one fault cannot falsify both answers and spare the control between them.
func (s *Service) Lookup(ctx context.Context, id string) (forward.Finding, error) {
	finding, err := s.lookUpWithControls(ctx, id)
	if err != nil {
		return finding, err
	}

	second, err := s.Transport.Lookup(ctx, id)
	if err == nil && second != finding {
		return forward.NotKnown, errAnswerChanged
	}
	return second, err
}

// lookUpWithControls looks an ID up once.
//
// A login page answers "done" for every ID. So that finding counts only if two control lookups of made-up IDs, one
// before it and one after it, get 404. One control is not enough: the page may appear or vanish between two requests.
func (s *Service) lookUpWithControls(ctx context.Context, id string) (forward.Finding, error) {
	controlErr := s.Transport.ProbeLookup(ctx, UnknownID()) // matters only if the finding is "done"

	finding, err := s.Transport.Lookup(ctx, id)
	if finding == forward.NeverDone {
		return s.confirmNeverDone(ctx)
	}
	if finding != forward.FoundDone {
		return finding, err
	}

	if controlErr == nil {
		controlErr = s.Transport.ProbeLookup(ctx, UnknownID())
	}
	if controlErr != nil {
		return forward.NotKnown, fmt.Errorf("the lookup says done, but a made-up ID got no 404: %w", controlErr)
	}

	return forward.FoundDone, nil
}

// confirmNeverDone accepts a lookup's 404 only if the health path passes, or if there is no health path. A proxy without
// a route to the service answers 404 for every ID.
func (s *Service) confirmNeverDone(ctx context.Context) (forward.Finding, error) {
	if s.Cfg.Forward.HealthPath == "" {
		return forward.NeverDone, nil
	}

	if err := s.Transport.Probe(ctx); err != nil {
		return forward.NotKnown, fmt.Errorf("the lookup got 404, but the health path fails: %w", err)
	}
	return forward.NeverDone, nil
}
