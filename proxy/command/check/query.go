package check

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/proxy/pipeline/resolve/search"
)

const (
	// slowScan keeps other messages waiting for about a minute after a hundred unknown outcomes. Each takes about five queries,
	// on one connection.
	slowScan = 100 * time.Millisecond
	// slowQuery is a tenth of the time limit. With an index, the time is mostly that of the round trips.
	slowQuery = time.Second
)

// checkQuery runs a search in SQL for a made-up message. Unlike a service, a database has no good reason to refuse that.
func checkQuery(ctx context.Context, subject findingSubject, query *search.Search) []finding {
	if err := query.Probe(ctx); err != nil {
		return []finding{subject.fail(err.Error(), query.Remedy(err))}
	}
	works := subject.ok("the query runs on a primary, and does not find a made-up message (--dry-request tests that it finds real work)")

	speed, err := query.Speed(ctx)
	if err != nil {
		return []finding{works, subject.info("not checked whether an index serves the query: %v", err)}
	}
	return []finding{works, judgeSpeed(subject, speed)}
}

func judgeSpeed(subject findingSubject, speed search.Speed) finding {
	const limit = ", and must end within 10s"
	took := fmt.Sprintf("the query takes %s", max(speed.Took.Round(time.Millisecond), time.Millisecond))

	switch {
	case speed.Scans && speed.Took >= slowScan:
		return subject.warn(took+" without an index, so many unknown outcomes would keep other messages waiting", speed.Remedy)
	case speed.Scans:
		return subject.newFinding(levelInfo, took+" without an index. It gets slower as the table grows"+limit, speed.Remedy)
	case speed.Took >= slowQuery:
		return subject.warn(took+limit, "look at the database's load, and at the query's plan with EXPLAIN")
	default:
		return subject.ok("%s, with an index", took)
	}
}
