package check

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/claimtable"
	"rabbitonce/dedup/database"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

// checkSQLStore checks that the database of DEDUP_STORE=sql accepts claims. If the table is not set up, the remedy
// includes the setup SQL. rate is the expected number of messages a second, or 0 if unknown.
func checkSQLStore(ctx context.Context, cfg *config.Config, store *dedup.Store, rate float64) []finding {
	const tripsPerClaim = 2

	report, err := probeSQLStore(ctx, cfg, store)
	if dbErr, ok := errors.AsType[*database.Error](err); ok && claimtable.NeedsSetup(dbErr) {
		const advice = "check the database's name; " + claimtable.RestoreFirst + " of creating it; " +
			"otherwise run `rabbitonce create-store`, " +
			"or have an administrator run this in the database of DEDUP_URL: "
		setupSQL := dedup.TableOf(store).Setup(ctx)
		return []finding{storeSubject.fail(dbErr.Cause, noRemedy).advise(advice + remedy.Shell(setupSQL))}
	}
	if err != nil {
		timing := adviseTiming(storeSubject, dedup.Server{RoundTrip: report.RoundTrip}, tripsPerClaim)
		return append([]finding{storeFailure(ctx, err)}, timing...)
	}

	transport := "without TLS"
	if report.TLS {
		transport = "with TLS"
	}

	subject := findingSubject("store " + report.Hosts)
	server := dedup.Server{RoundTrip: report.RoundTrip, Ahead: report.Ahead}
	findings := []finding{
		acceptsClaims(),
		subject.ok("%s %s, primary, %s, %s", report.Product, report.Version, describeTiming(server), transport),
	}

	findings = append(findings, adviseTiming(subject, server, tripsPerClaim)...)
	for _, warning := range report.Warnings {
		findings = append(findings, subject.warn(warning.Cause, noRemedy).advise(remedy.OfStore(warning.Remedy)))
	}
	findings = append(findings, adviseCopy(ctx, cfg, store)...)
	return append(findings, forecastMemory(cfg, []dedup.Server{server}, rate)...)
}

// probeSQLStore tests that the store accepts claims, and then examines its database. If ctx ends before that, the
// report has only the round trip, or 0 if even that is unknown.
func probeSQLStore(ctx context.Context, cfg *config.Config, store *dedup.Store) (claimtable.Report, error) {
	// The ping logs in, which can take longer than a claim may.
	if err := store.Ping(ctx); err != nil {
		return claimtable.Report{}, err
	}

	began := time.Now()
	if err := store.Ping(ctx); err != nil {
		return claimtable.Report{}, err
	}
	roundTrip := time.Since(began)

	err := store.Probe(ctx, config.ProbeKey(cfg))
	if ctx.Err() != nil {
		return claimtable.Report{RoundTrip: roundTrip}, context.Cause(ctx)
	}
	if err != nil {
		return claimtable.Report{}, err
	}

	return dedup.TableOf(store).Examine(ctx)
}

// adviseCopy warns if the table may lack records that are still in Redis.
func adviseCopy(ctx context.Context, cfg *config.Config, store *dedup.Store) []finding {
	renewal, err := store.LastRenewal(ctx, config.KeyPrefixes(cfg.Queues)...)
	if err != nil {
		return []finding{storeFailure(ctx, err)}
	}

	if warning := config.UncopiedRecords(cfg, renewal); warning != "" {
		return []finding{storeSubject.newMarkedFinding(levelWarn, remedy.OfStore(warning))}
	}
	return nil
}
