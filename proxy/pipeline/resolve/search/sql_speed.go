package search

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup/database"
)

// Speed says how a query in the database performs.
type Speed struct {
	Took   time.Duration // without the wait for a connection
	Scans  bool          // no index serves the query
	Remedy string        // says how to add one
}

// Speed runs a search in SQL for a made-up message. For another search it returns errors.ErrUnsupported.
func (s *Search) Speed(ctx context.Context) (Speed, error) {
	query, isSQL := s.transport.(*sqlTransport)
	if !isSQL {
		return Speed{}, errors.ErrUnsupported
	}

	speed, err := query.speed(ctx, s.madeUpLike(s.allEqual(sampleNumber)))
	if errors.Is(err, database.ErrMisfit) {
		return query.speed(ctx, s.madeUpLike(s.allEqual(sampleUUID)))
	}
	return speed, err
}

func (s *sqlTransport) speed(ctx context.Context, terms Terms) (Speed, error) {
	speed := Speed{Remedy: s.indexRemedy()}
	values := s.valuesOf(terms)

	err := s.pool.Use(ctx, s.query.Database, func(ctx context.Context, conn *database.Conn) (err error) {
		began := time.Now()
		if _, err := conn.Read(ctx, s.query.Select, values, s.query.Shown); err != nil {
			return err
		}
		speed.Took = time.Since(began)

		speed.Scans, err = conn.Scans(ctx, s.query.Select, values, s.query.Shown)
		return err
	})
	return speed, err
}
