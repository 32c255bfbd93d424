package config

import (
	"encoding/hex"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
)

// probeKey is a fresh key under the prefix of the queues, which a user may be limited to.
func ProbeKey(cfg *Config) string {
	prefix, consumer := "rabbitonce", "probe"
	if len(cfg.Queues) > 0 {
		prefix, consumer = cfg.Queues[0].Dedup.Prefix, cfg.Queues[0].Dedup.Consumer
	}
	token := dedup.NewToken()
	return id.Key(prefix, consumer, id.ID{Source: "probe", Value: hex.EncodeToString(token[:])})
}
