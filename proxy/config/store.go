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
	cfg.Credentials = func(context.Context) (string, string, error) {
		now, err := c.reloadStore()
		if err != nil {
			return "", "", fmt.Errorf("read credentials again: %w", err)
		}
		return now.Login()
	}
	store, err := dedup.New(cfg, options...)
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	return store, nil
}

// reloadStore is like Reload for the store's settings alone: a problem with another setting does not prevent a connection.
func (c *Config) reloadStore() (cfg dedup.Config, err error) {
	if c.environ == nil {
		return c.Dedup, nil
	}
	env := newEnvironment(c.environ())
	env.decode(&cfg)
	if env.report(cfg.Validate()...); len(env.problems) > 0 {
		return dedup.Config{}, Error{Problems: env.problems}
	}
	return cfg, nil
}

// checkStoreURL notes the file of DEDUP_URL, and warns if nothing uses the URL.
func (c *Config) checkStoreURL(env *environment) {
	if _, set := env.Lookup("DEDUP_URL"); !set || c.Dedup.URL == "" { // a process that only publishes has no store
		return
	}
	c.Dedup.URLFile = env.vars[env.last+"_FILE"]
	if c.Dedup.Store != dedup.StoreSQL {
		c.warnf("DEDUP_URL is set, but records are not kept there: set DEDUP_STORE=sql, or unset it")
	}
}

// ProbeKey returns an unused key under the queues' prefix, because a Redis ACL may allow no other.
func ProbeKey(cfg *Config) string {
	prefix, consumer := "rabbitonce", "probe"
	if len(cfg.Queues) > 0 {
		prefix, consumer = cfg.Queues[0].Dedup.Prefix, cfg.Queues[0].Dedup.Consumer
	}
	token := dedup.NewToken()
	return id.Key(prefix, consumer, id.ID{Source: "probe", Value: hex.EncodeToString(token[:])})
}
