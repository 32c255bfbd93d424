package dedup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// scan implements scanningBackend. It scans one primary after the other.
func (b *redisBackend) scan(ctx context.Context, keyStart string, visit func([]string) error) error {
	primaries, err := b.listPrimaries(ctx)
	if err != nil {
		return err
	}

	pattern := globCharacter.ReplaceAllString(keyStart, `\$0`) + "*"
	for _, primary := range primaries {
		if err := scanServer(ctx, primary, pattern, visit); err != nil {
			return err
		}
	}
	return nil
}

func scanServer(ctx context.Context, server *redis.Client, pattern string, visit func([]string) error) error {
	var cursor uint64
	for {
		keys, nextCursor, err := server.Scan(ctx, cursor, pattern, scanPageSize).Result()
		if isPermissionDenied(err) {
			return fmt.Errorf("list the records: %w (run ACL SETUSER with the user's name and +scan, on every primary)", err)
		}
		if err != nil {
			return wrap("list the records", withRemedy(err))
		}

		if err := visit(keys); err != nil {
			return err
		}

		if nextCursor == 0 { // the scan is complete
			return nil
		}
		cursor = nextCursor
	}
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
