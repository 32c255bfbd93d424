package dedup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// scan implements scanningBackend. It scans one primary after the other.
func (b *redisBackend) scan(ctx context.Context, keyStart string, visit func([]scannedKey) error) error {
	primaries, err := b.listPrimaries(ctx)
	if err != nil {
		return err
	}

	pattern := globCharacter.ReplaceAllString(keyStart, `\$0`) + "*"
	for _, primary := range primaries {
		if err := b.scanServer(ctx, primary, pattern, visit); err != nil {
			return err
		}
	}
	return nil
}

func (b *redisBackend) scanServer(ctx context.Context, server *redis.Client, pattern string, visit func([]scannedKey) error) error {
	var cursor uint64
	for {
		keys, nextCursor, err := server.Scan(ctx, cursor, pattern, scanPageSize).Result()
		if isPermissionDenied(err) {
			return fmt.Errorf("list the records: %w (run ACL SETUSER with the user's name and +scan, on every primary)", err)
		}
		if err != nil {
			return wrap("list the records", withRemedy(err))
		}

		page, err := b.readPage(ctx, server, keys)
		if err != nil {
			return wrap("read the records", err)
		}
		if err := visit(page); err != nil {
			return err
		}

		if nextCursor == 0 { // the scan is complete
			return nil
		}
		cursor = nextCursor
	}
}

// readPage reads keys of one server in one round trip. The script would cost the server several times as much, above all
// in a cluster, where it needs a call for each key.
func (b *redisBackend) readPage(ctx context.Context, server *redis.Client, keys []string) ([]scannedKey, error) {
	pipeline := server.Pipeline()
	clock := pipeline.Time(ctx)
	values := make([]*redis.StringCmd, len(keys))
	for i, key := range keys {
		values[i] = pipeline.Get(ctx, key)
	}

	execPipeline(ctx, pipeline)
	if err := clock.Err(); err != nil {
		return nil, withRemedy(err)
	}

	page := make([]scannedKey, 0, len(keys))
	for i, value := range values {
		if b.cluster != nil && isRedirect(value.Err()) { // the cluster client follows the redirect
			value = b.cluster.Get(ctx, keys[i])
		}

		text, err := value.Result()
		if errors.Is(err, redis.Nil) || isForeign(err) { // redis.Nil: the key has gone since the scan
			continue
		}
		if err != nil {
			return nil, withRemedy(err)
		}

		raw := rawRecord{value: text, found: true, now: clock.Val().UnixMilli()}
		page = append(page, scannedKey{key: keys[i], raw: raw})
	}
	return page, nil
}

// slowestClock returns the earliest time that a primary reports, in the precision of a record.
func (b *redisBackend) slowestClock(ctx context.Context) (slowest time.Time, err error) {
	primaries, err := b.listPrimaries(ctx)
	if err != nil {
		return time.Time{}, err
	}

	for _, primary := range primaries {
		now, err := primary.Time(ctx).Result()
		if err != nil {
			return time.Time{}, withRemedy(err)
		}
		if slowest.IsZero() || now.Before(slowest) {
			slowest = now
		}
	}
	return slowest.Truncate(time.Millisecond), nil
}

func (b *redisBackend) listPrimaries(ctx context.Context) (primaries []*redis.Client, err error) {
	var mu sync.Mutex
	err = b.forEachPrimary(ctx, func(_ context.Context, primary *redis.Client) error {
		mu.Lock()
		defer mu.Unlock()

		primaries = append(primaries, primary)
		return nil
	})
	return primaries, err
}
