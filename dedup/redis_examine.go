package dedup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	evictionWarning = "Redis has maxmemory-policy %s: " +
		"when its memory is full it drops records, and their messages are executed again; " +
		"set maxmemory-policy noeviction"

	// The order of the two steps matters: a server that starts with appendonly yes, but has no append-only file,
	// ignores its snapshot.
	persistenceWarning = "Redis has appendonly no: " +
		"a restart or crash loses all records that no snapshot holds, and their messages are executed again; " +
		"run CONFIG SET appendonly yes, and then set it in the server's configuration"
)

// warnings describes the primaries' settings that can lose records. Each warning appears once.
func (b *redisBackend) warnings(ctx context.Context) (warnings []string) {
	var mu sync.Mutex // the primaries are asked concurrently

	// The error is ignored: a primary that cannot be asked gives no warning.
	_ = b.forEachPrimary(ctx, func(ctx context.Context, node *redis.Client) error {
		policy := serverSetting(ctx, node, "memory", "maxmemory_policy", "maxmemory-policy")
		appendOnly := serverSetting(ctx, node, "persistence", "aof_enabled", "appendonly")

		mu.Lock()
		defer mu.Unlock()

		policyKnown := policy != ""
		if policyKnown && policy != "noeviction" {
			warnings = append(warnings, fmt.Sprintf(evictionWarning, policy))
		}
		if appendOnly == "0" || appendOnly == "no" { // INFO says 0, and CONFIG GET says no
			warnings = append(warnings, persistenceWarning)
		}
		return nil
	})

	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// serverSetting reads a setting from INFO, or else from CONFIG GET. It returns "" if the user may run neither.
func serverSetting(ctx context.Context, node *redis.Client, infoSection, infoField, configParameter string) string {
	info := parseInfoFields(node.Info(ctx, infoSection).Val())
	if value := info[infoField]; value != "" {
		return value
	}

	config := node.ConfigGet(ctx, configParameter).Val()
	return config[configParameter]
}

// examine describes each primary, sorted by address. A primary that fails is listed too.
func (b *redisBackend) examine(ctx context.Context) (servers []Server, err error) {
	var mu sync.Mutex // the primaries are asked concurrently
	err = b.forEachPrimary(ctx, func(ctx context.Context, node *redis.Client) error {
		server, err := examineServer(ctx, node)

		mu.Lock()
		defer mu.Unlock()

		servers = append(servers, server)
		return wrap(server.Address, err)
	})

	slices.SortFunc(servers, func(a, b Server) int { return strings.Compare(a.Address, b.Address) })
	return servers, err
}

// examineServer measures a server's round trip and clock by the fastest of several samples, and adds what INFO says.
func examineServer(ctx context.Context, node *redis.Client) (Server, error) {
	const samples = 5 // the first may include connecting
	const tooSlowToRepeat = 200 * time.Millisecond

	server := Server{Address: node.Options().Addr}
	for i := range samples {
		start := time.Now()
		serverTime, err := node.Time(ctx).Result()
		if err != nil {
			return server, err
		}

		roundTrip := time.Since(start)
		if i == 0 || roundTrip < server.RoundTrip {
			halfway := start.Add(roundTrip / 2) // about when the server read its clock
			server.RoundTrip = roundTrip
			server.Ahead = serverTime.Sub(halfway)
		}
		if i > 0 && server.RoundTrip > tooSlowToRepeat {
			break
		}
	}

	info, err := node.Info(ctx).Result()
	if err == nil { // the permission +info is optional
		server.parseInfo(info)
	}
	return server, nil
}

// parseInfo fills in the fields that come from the reply to INFO.
func (s *Server) parseInfo(info string) {
	fields := parseInfoFields(info)
	s.Told = true // the server has answered INFO

	// Valkey also reports the redis_version that it is compatible with.
	if version := fields["valkey_version"]; version != "" {
		s.Product = "Valkey"
		s.Version = version
	} else {
		s.Product = "Redis"
		s.Version = fields["redis_version"]
	}

	s.Role = fields["role"]
	s.Replicas = int(fields.number("connected_slaves"))

	s.Eviction = fields["maxmemory_policy"]
	s.UsedMemory = fields.number("used_memory") - fields.number("mem_not_counted_for_evict")
	s.MaxMemory = fields.number("maxmemory")

	s.AppendOnly = fields["aof_enabled"] == "1"
	s.SavingFailed = fields["aof_last_write_status"] == "err" || fields["rdb_last_bgsave_status"] == "err"
}

// infoFields holds the values of a reply to INFO, by name.
type infoFields map[string]string

// parseInfoFields parses the name:value lines of a reply to INFO (https://redis.io/docs/latest/commands/info/).
func parseInfoFields(info string) infoFields {
	fields := infoFields{}
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	return fields
}

// number returns a field as an integer, or 0 if the field is missing or is not a number.
func (f infoFields) number(name string) int64 {
	value, _ := strconv.ParseInt(f[name], 10, 64)
	return value
}
