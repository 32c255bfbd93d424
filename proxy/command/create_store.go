package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/dedup/claimtable"
	"rabbitonce/dedup/database"
	"rabbitonce/proxy/config"
)

func createStoreCommand() Command {
	return Command{
		Name:  "create-store",
		Short: "create the table for DEDUP_STORE=sql",
		Long: `Creates the table ` + claimtable.Name + ` as the user of DEDUP_URL, unless it exists, and tries it. Needs no other setting.
If that user may not create it, prints the SQL for an administrator.
Exit code 0 if the table is ready; 1 if it is not; 2 if DEDUP_URL is invalid.`,
		setup: withoutFlags(createStore),
	}
}

// createStore creates the table of the SQL store. It needs only DEDUP_URL, and ignores the problems of other settings.
func createStore(ctx context.Context, c *invocation) error {
	cfg, problems := c.host.Parse(c.environ)
	isUnrelated := func(problem config.Problem) bool { return problem.Setting != "DEDUP_URL" }
	problems = slices.DeleteFunc(problems, isUnrelated)
	if len(problems) > 0 {
		return config.Error{Problems: config.Texts(problems)}
	}

	store, err := openStoreAs(cfg, dedup.StoreSQL)
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }()

	created, err := createAndProbeTable(ctx, cfg, store)
	if dbErr, ok := errors.AsType[*database.Error](err); ok && claimtable.NeedsSetup(dbErr) {
		setupSQL := dedup.TableOf(store).Setup(ctx)
		return fmt.Errorf("create-store: %s. Check the database's name, "+
			"then have an administrator run this in the database of DEDUP_URL:\n%s", dbErr.Cause, setupSQL)
	}
	if err != nil {
		return fmt.Errorf("create-store: %w", err)
	}

	text := "the table " + claimtable.Name + " exists and is ready\n"
	if created {
		text = "created the table " + claimtable.Name + "\n"
	}
	return c.printResult(map[string]bool{"created": created}, text)
}

// createAndProbeTable creates the store's table and tests that it works. created is false if the table existed.
func createAndProbeTable(ctx context.Context, cfg *config.Config, store *dedup.Store) (created bool, err error) {
	created, err = dedup.TableOf(store).Create(ctx)
	if err != nil {
		return false, err
	}

	if err := store.Probe(ctx, config.ProbeKey(cfg)); err != nil {
		return created, err
	}
	_, err = store.Examine(ctx) // only a failure matters here, not the description of the server
	return created, err
}
