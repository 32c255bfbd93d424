package check

import (
	"context"
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
)

const (
	slowRoundTrip = 20 * time.Millisecond
	maxClockSkew  = time.Minute // skew only distorts the times in dead letters and in `inspect`

	storeSubject = findingSubject("store")

	slowStoreRemedy = "use a store that is nearer, or raise FORWARD_CONCURRENCY as long as the service has idle workers"
)

func acceptsClaims() finding {
	accepts := storeSubject.ok("accepts claims and results")
	accepts.showsStoreAccepts = true
	return accepts
}

// checkStore checks that the store accepts claims, and how its servers are configured. rate is the expected number of
// messages a second, or 0 if unknown.
func checkStore(ctx context.Context, cfg *config.Config, rate float64) []finding {
	// A process that only publishes needs no store. cfg.PublishesOnly would miss one whose PUBLISH_TO is invalid.
	onlyPublishes := len(cfg.Queues) == 0 && cfg.Dedup.Store == dedup.StoreMemory
	if onlyPublishes {
		return nil
	}
	if len(cfg.Dedup.Validate()) > 0 {
		return []finding{storeSubject.info(invalidConfig)}
	}

	store, err := config.OpenStore(cfg)
	if err != nil {
		return []finding{storeSubject.failWith(err)}
	}
	defer func() { _ = store.Close() }()

	switch {
	case cfg.Dedup.Store == dedup.StoreMemory:
		advice, _ := store.Warnings(ctx) //nolint:errcheck // the memory store cannot fail
		return []finding{storeSubject.warn(strings.Join(advice, "; "), noRemedy)}
	case dedup.TableOf(store) != nil: // only a SQL store has a table
		return checkSQLStore(ctx, cfg, store, rate)
	default:
		return checkRedisStore(ctx, cfg, store, rate)
	}
}

// adviseTiming warns of a slow round trip to a server and of clock skew. A claim takes tripsPerClaim round trips.
func adviseTiming(subject findingSubject, server dedup.Server, tripsPerClaim int) (findings []finding) {
	if server.RoundTrip > slowRoundTrip {
		claimsPerSecond := 1 / (float64(tripsPerClaim) * server.RoundTrip.Seconds())
		message := fmt.Sprintf("a round trip takes %v, which limits a queue to about %.1f x FORWARD_CONCURRENCY requests a second",
			server.RoundTrip.Round(time.Millisecond), claimsPerSecond)
		findings = append(findings, subject.warn(message, slowStoreRemedy))
	}

	if skew := server.Ahead.Abs(); skew > maxClockSkew {
		message := fmt.Sprintf("its clock and the local clock differ by %v", skew.Round(time.Second))
		findings = append(findings, subject.warn(message,
			"set the clocks; claims use only the store's clock, but times in dead letters and logs will not match"))
	}
	return findings
}

// storeFailure reports a failed call to the store. It blames --timeout instead of err if that time is over. A socket
// can notice the deadline of ctx just before ctx itself does, and would report it in other words.
func storeFailure(ctx context.Context, err error) finding {
	if !isTimedOut(ctx) {
		return storeSubject.failWith(err)
	}

	<-ctx.Done()
	const remedy = "a slow store may still work, but takes longer to check: run check again with --timeout 2m"
	return storeSubject.fail(context.Cause(ctx).Error(), remedy)
}

func describeTiming(server dedup.Server) string {
	clock := "in sync"
	ahead := server.Ahead.Round(100 * time.Millisecond)
	if ahead > 0 {
		clock = ahead.String() + " ahead"
	} else if ahead < 0 {
		clock = (-ahead).String() + " behind"
	}

	return fmt.Sprintf("round trip %v, clock %s", server.RoundTrip.Round(10*time.Microsecond), clock)
}
