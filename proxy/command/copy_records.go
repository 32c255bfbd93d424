package command

import (
	"context"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
)

const incompleteCopyFormat = "copy-records: %d message(s) may still be in flight, so the copy is incomplete: " +
	"run rabbitonce drain on every replica, or wait until the claims of stopped replicas and their jobs have " +
	"ended, then copy again"

func copyRecordsCommand() Command {
	return Command{
		Name:  "copy-records",
		Short: "copy the records from Redis to the database, to move to DEDUP_STORE=sql",
		Long: `Copies the records of each queue's DEDUP_PREFIX from REDIS_URL to DEDUP_URL, with their remaining lifetimes. Needs the environment
of the rabbitonce process, with both URLs, and the Redis permissions +scan and +pttl. Changes nothing in Redis.
Stop or drain every replica first: what succeeds in Redis after the copy can be processed again.
It may be repeated until the new settings are rolled out: of two records of one ID, the one that has come further is kept.
It removes nothing from the table.
Exit code 0 if all are copied; 1 if it failed, or found a message in flight; 2 if the configuration is invalid.`,
		setup: withoutFlags(copyRecords),
	}
}

// copyRecords copies the records of all queues from Redis to the SQL store. If a message may still be in flight,
// it prints the counts and then fails, because the copy is incomplete.
func copyRecords(ctx context.Context, c *invocation) error {
	cfg, err := config.Load(c.environ, c.version)
	if err != nil {
		return err
	}

	redisStore, err := openStoreAs(cfg, dedup.StoreRedis)
	if err != nil {
		return err
	}
	defer func() { _ = redisStore.Close() }()

	sqlStore, err := openStoreAs(cfg, dedup.StoreSQL)
	if err != nil {
		return err
	}
	defer func() { _ = sqlStore.Close() }()

	var prefixes []string
	for _, queue := range cfg.Queues {
		prefixes = append(prefixes, queue.Dedup.Prefix)
	}

	counts, err := dedup.Copy(ctx, redisStore, sqlStore, prefixes...)
	total := counts.Copied + counts.Kept // Kept counts the records that the table already had
	if err != nil {
		return fmt.Errorf("copy-records: stopped after %d record(s), and may be repeated: %w", total, err)
	}

	text := fmt.Sprintf("copied %d record(s); the table had %d already\n", counts.Copied, counts.Kept)
	if total == 0 {
		text += "If you expected records, check REDIS_URL and DEDUP_PREFIX.\n"
	}
	if err := c.printResult(counts, text); err != nil {
		return err
	}

	if counts.Live > 0 {
		return fmt.Errorf(incompleteCopyFormat, counts.Live)
	}
	return nil
}
