package config

import (
	"context"
	"encoding/hex"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
)

// OpenStore opens the claim store. The credentials are reloaded for each new connection.
func OpenStore(c *Config, options ...dedup.Option) (*dedup.Store, error) {
	cfg := c.Dedup
	cfg.Credentials = func(context.Context) (username, password string, err error) {
		current, err := c.reloadStore()
		if err != nil {
			return "", "", fmt.Errorf("read credentials again: %w", err)
		}
		return current.Login()
	}

	store, err := dedup.New(cfg, options...)
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	return store, nil
}

// reloadStore reads the store's settings again, to pick up changed secret files. It ignores all other settings, so
// that their problems do not prevent a connection.
func (c *Config) reloadStore() (cfg dedup.Config, err error) {
	if c.environ == nil { // c did not come from Load, so there is nothing to read again
		return c.Dedup, nil
	}

	env := newEnvironment(c.environ())
	env.decode(&cfg)
	env.report(cfg.Validate()...)
	if len(env.problems) > 0 {
		return dedup.Config{}, Error{Problems: env.problems}
	}
	return cfg, nil
}

// checkStoreURL remembers the file that DEDUP_URL came from, if any, and warns if the store does not use the URL.
func (c *Config) checkStoreURL(env *environment) {
	file, set := env.lookupFile("DEDUP_URL")
	if !set || c.Dedup.URL == "" { // checkPublish has cleared the URL if the process only publishes
		return
	}

	c.Dedup.URLFile = file
	if c.Dedup.Store != dedup.StoreSQL {
		c.warnf("DEDUP_URL is set, but records are not kept there: set DEDUP_STORE=sql, or unset it")
	}
}

// ProbeKey returns a random key with which to test the store. The key has the first queue's prefix, because a Redis
// ACL may allow no other.
func ProbeKey(cfg *Config) string {
	prefix := "rabbitonce"
	consumer := "probe"
	if len(cfg.Queues) > 0 {
		prefix = cfg.Queues[0].Dedup.Prefix
		consumer = cfg.Queues[0].Dedup.Consumer
	}

	token := dedup.NewToken()
	return id.Key(prefix, consumer, id.ID{Source: "probe", Value: hex.EncodeToString(token[:])})
}
