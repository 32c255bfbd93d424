//go:build servers

package dedup

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// envoyClock answers TIME as Envoy 1.40 does: with the seconds, and with all microseconds since 1970.
type envoyClock struct{}

func (envoyClock) DialHook(next redis.DialHook) redis.DialHook { return next }

func (envoyClock) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (envoyClock) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		err := next(ctx, command)

		now := time.Now()
		if raw, ok := command.(*redis.Cmd); ok && command.Name() == "time" {
			raw.SetVal([]any{strconv.FormatInt(now.Unix(), 10), strconv.FormatInt(now.UnixMicro(), 10)})
		}
		return err
	}
}

func TestATimeWithAllMicrosecondsIsRefused(t *testing.T) {
	s := openStore(t, newServer(t).config())
	s.backend.(*redisBackend).single.AddHook(envoyClock{})

	wantError(t, "probe", s.Probe(t.Context(), testKey(t)), "Envoy")
	wantError(t, "examine", errOf(s.Examine(t.Context())), "Envoy")
}
