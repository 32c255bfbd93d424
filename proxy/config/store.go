package config

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
)

// OpenStore opens the claim store. The credentials are reloaded for each new connection.
func OpenStore(c *Config, options ...dedup.Option) (*dedup.Store, error) {
	cfg := c.Dedup
	if cfg.Memory != nil { // only a simulation sets it, where it stands in for a store of any kind
		cfg.Store = dedup.StoreMemory
	}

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

	if problems := loadPart(c.environ(), &cfg); len(problems) > 0 {
		return dedup.Config{}, Error{Problems: problems}
	}
	return cfg, nil
}

// checkStoreURL remembers the file that DEDUP_URL came from, if any, and warns of settings that the store ignores.
func (c *Config) checkStoreURL(env *environment) {
	file, set := env.lookupFile("DEDUP_URL")
	if !set || c.Dedup.URL == "" { // checkPublish has cleared the URL if the process only publishes
		return
	}

	c.Dedup.URLFile = file
	if c.Dedup.Store != dedup.StoreSQL {
		c.warnf("DEDUP_URL is set, but records are not kept there: set DEDUP_STORE=sql, or unset it")
	}

	if ignored := c.Dedup.IgnoredTLSVariables(); len(ignored) > 0 {
		c.warnf("DEDUP_STORE=sql ignores %s: for TLS, add sslmode=verify-full&sslrootcert=%s to DEDUP_URL, "+
			"and sslcert=FILE&sslkey=FILE for a client certificate",
			strings.Join(ignored, ", "), cmp.Or(c.Dedup.RedisTLSCAFile, "system"))
	}
}

// KeyPrefixes returns the distinct values of DEDUP_PREFIX among the queues.
func KeyPrefixes(queues []Queue) (prefixes []string) {
	for _, queue := range queues {
		prefixes = append(prefixes, queue.Dedup.Prefix)
	}

	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// UncopiedRecords returns a warning if the SQL store may lack records that are in Redis, and otherwise "".
// REDIS_URL alone is no sign of that, because it may be the service's own. But a table without a marker has seen
// neither a replica nor copy-records.
func UncopiedRecords(cfg *Config, marker dedup.Renewal) string {
	if cfg.Dedup.RedisURL == "" || !marker.At.IsZero() {
		return ""
	}
	return "DEDUP_STORE=sql does not use REDIS_URL, and the table has not been in use: if rabbitonce has records " +
		"in Redis, stop all replicas and run rabbitonce copy-records, or finished messages can be processed again"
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
