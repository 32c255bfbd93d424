//go:build servers

package delivery

import (
	"context"
	"testing"

	"rabbitonce/dedup"
	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: an expired message that is sent after a shutdown, because its copy has lost the expiration.
func TestAShutdownWithoutRedisCopiesNoMessageThatMayExpire(t *testing.T) {
	redis, err := testkit.StartRedis(t.Context(), testkit.RedisOptions{})
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, redis.Close()) })

	store, err := dedup.New(dedup.Config{Store: dedup.StoreRedis, RedisURL: secure.Secret(redis.URL)})
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, store.Close()) })

	d := &Deliverer{Cfg: &config.Queue{}, Senders: dedup.NewSenders(store, "rabbitonce", "orders", 16, func(int) {})}
	must.Succeed(t, d.Senders.Keep(t.Context(), true))
	must.Succeed(t, redis.Kill())

	drainCtx, drain := context.WithCancelCause(t.Context())
	drain(message.ErrDraining)
	isCopied := func(expiry message.Expiry) bool {
		return d.wouldRaiseDoubt(drainCtx, &message.Message{Delivery: &broker.Delivery{}, Expiry: expiry})
	}

	must.Equal(t, "a message without a TTL is copied", true, isCopied(message.ExpiryNone))
	must.Equal(t, "a message that may expire is copied", false, isCopied(message.ExpiryAllowed))
}
