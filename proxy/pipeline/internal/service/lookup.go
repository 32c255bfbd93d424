package service

import (
	"context"
	"fmt"

	"rabbitonce/forward"
)

// Lookup asks whether the work for an ID was done. The finding is NotKnown if something other than the service may have answered.
//
// A login page answers "done" for every ID, so that finding counts only between two lookups of made-up IDs that get 404. One would not
// do: the page may come or go between two requests.
func (s *Service) Lookup(ctx context.Context, id string) (forward.Finding, error) {
	doubt := s.Transport.ProbeLookup(ctx, UnknownID())

	finding, err := s.Transport.Lookup(ctx, id)
	if finding == forward.NeverDone {
		return s.confirmNeverDone(ctx)
	}
	if finding != forward.FoundDone {
		return finding, err
	}

	if doubt == nil {
		doubt = s.Transport.ProbeLookup(ctx, UnknownID())
	}
	if doubt != nil {
		return forward.NotKnown, fmt.Errorf("the lookup says done, but a made-up ID got no 404: %w", doubt)
	}

	return forward.FoundDone, nil
}

// confirmNeverDone asks the health path, because a proxy without a route to the service answers 404 for every ID.
func (s *Service) confirmNeverDone(ctx context.Context) (forward.Finding, error) {
	if s.cfg.Forward.HealthPath == "" {
		return forward.NeverDone, nil
	}

	if err := s.Transport.Probe(ctx); err != nil {
		return forward.NotKnown, fmt.Errorf("the lookup got 404, but the health path fails: %w", err)
	}
	return forward.NeverDone, nil
}
