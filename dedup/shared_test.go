//go:build servers || e2e

package dedup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
)

// sharedRedis is a server for all tests that leave it as it is.
var sharedRedis = shared[*redisServer]{
	start: func() (*redisServer, error) { return startRedis(os.TempDir()) },
	stop:  func(s *redisServer) error { return errors.Join(everyKeyExpires(s), s.stop()) },
}

// sharing guards every shared value, and afterAllTests.
var sharing sync.Mutex

// shared is started by the first test that asks for it, and stopped after all tests.
type shared[T any] struct {
	start func() (T, error)
	stop  func(T) error

	value   T
	started bool
}

func (s *shared[T]) get(t *testing.T) T {
	t.Helper()
	sharing.Lock()
	defer sharing.Unlock()

	if !s.started {
		value, err := s.start()
		must(t, err)

		s.value, s.started = value, true
		afterAllTests = append(afterAllTests, func() error { return s.stop(value) })
	}
	return s.value
}

// everyKeyExpires holds the store to its promise that no key lives for ever.
func everyKeyExpires(server *redisServer) error {
	ctx := context.Background()
	client := server.client()
	defer client.Close()

	keys := client.Scan(ctx, 0, "", 1000).Iterator()
	for key := range keys.Vals(ctx) {
		left, err := client.TTL(ctx, key).Result()
		if err != nil {
			return err
		}
		if left == -1 { // go-redis passes Redis's "no expiry" on as it is
			return fmt.Errorf("key %q has no expiry", key)
		}
	}
	return keys.Err()
}

func redisBench(t *testing.T) *bench {
	server := sharedRedis.get(t)
	return benchOn(t, server.config(), server.client())
}

// benchOn looks behind the store's back with a client of its own.
func benchOn(t *testing.T, cfg Config, client redis.UniversalClient) *bench {
	t.Cleanup(func() { must(t, client.Close()) })
	return &bench{
		T: t, store: openStore(t, cfg), key: testKey(t), config: cfg,
		raw: func(key string) (string, bool) {
			value, err := client.Get(context.Background(), key).Result()
			if err != nil && err != redis.Nil {
				t.Fatal(err)
			}
			return value, err == nil
		},
		put: func(key, value string) {
			must(t, client.Set(context.Background(), key, value, redis.KeepTTL).Err())
		},
	}
}
