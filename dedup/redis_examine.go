package dedup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// warnings describes the primaries' settings that can lose records. Each warning appears once.
func (b *redisBackend) warnings(ctx context.Context) (warnings []string, err error) {
	if b.settingsDenied.Load() {
		return nil, nil
	}

	var mu sync.Mutex // the primaries are asked concurrently
	err = b.forEachPrimary(ctx, func(ctx context.Context, node *redis.Client) error {
		var server Server // without an address, so that equal primaries get equal warnings
		err := readSettings(ctx, node, &server)

		mu.Lock()
		defer mu.Unlock()

		for _, risk := range server.Risks() {
			warnings = append(warnings, risk.Cause+"; "+risk.Remedy)
		}
		return err
	})
	if isPermissionDenied(err) {
		b.settingsDenied.Store(len(warnings) == 0)
		err = nil
	}

	slices.Sort(warnings)
	return slices.Compact(warnings), err
}

// readSettings fills in what INFO says, or else CONFIG GET. If the server refuses CONFIG, it returns the error
// of INFO.
//
// It must not be a method of Server: the compiler generates 1,500 wrappers in every package that can reach
// redis.Client through a type or its methods, which makes the build three times as slow.
func readSettings(ctx context.Context, node *redis.Client, s *Server) error {
	info, infoErr := node.Info(ctx).Result()
	if infoErr == nil {
		s.parseInfo(info)
	}

	neverEvicts := s.Eviction == "noeviction" || s.Unlimited
	if neverEvicts && s.AppendOnly {
		return nil // a sound server is spared a command that its ACL may forbid
	}

	policy, err := node.ConfigGet(ctx, "maxmemory-policy").Result()
	if err != nil {
		s.Managed = redis.HasErrorPrefix(err, "unknown command")
		if _, refused := errors.AsType[redis.Error](err); refused {
			return infoErr
		}
		return err
	}

	persistence, err := node.ConfigGet(ctx, "appendonly").Result()
	s.Eviction = cmp.Or(s.Eviction, policy["maxmemory-policy"])
	s.Volatile = s.Volatile || persistence["appendonly"] == "no"
	s.AppendOnly = s.AppendOnly || persistence["appendonly"] == "yes"
	return err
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

// describe returns the settings of the server of a key, as far as it tells them.
func (b *redisBackend) describe(ctx context.Context, key string) (server Server, err error) {
	node, err := b.primaryForKey(ctx, key)
	if err == nil {
		err = node.Ping(ctx).Err() // fails while the server loads its data, when INFO hides its persistence
	}
	if err == nil {
		_ = readSettings(ctx, node, &server) //nolint:errcheck // the permissions for that are optional
	}
	return server, withRemedy(err)
}

// examineServer measures a server's round trip and clock by the fastest of several samples, and adds what INFO says.
func examineServer(ctx context.Context, node *redis.Client) (Server, error) {
	const samples = 5 // the first may include connecting
	const tooSlowToRepeat = 200 * time.Millisecond

	server := Server{Address: node.Options().Addr}
	for i := range samples {
		start := time.Now()
		serverTime, err := readClock(ctx, node)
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

	_ = readSettings(ctx, node, &server) // the permissions for that are optional
	if server.AppendOnly {
		server.AppendFsync = node.ConfigGet(ctx, "appendfsync").Val()["appendfsync"]
	}
	return server, nil
}

// probeKeepTTL sends a SET with KEEPTTL, which changes nothing if the key is absent.
func (b *redisBackend) probeKeepTTL(ctx context.Context, absentKey string) error {
	err := b.client.SetXX(ctx, absentKey, "", redis.KeepTTL).Err()
	if redis.HasErrorPrefix(err, "syntax error") {
		return errors.New("the server is too old, because SET lacks KEEPTTL (use Redis 6.2 or Valkey 8, or later)")
	}
	return withRemedy(err)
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

	s.RunID = fields["run_id"]
	s.Uptime = time.Duration(fields.number("uptime_in_seconds")) * time.Second
	s.Role = fields["role"]
	s.Replicas = int(fields.number("connected_slaves"))

	s.Eviction = fields["maxmemory_policy"]
	s.UsedMemory = fields.number("used_memory") - fields.number("mem_not_counted_for_evict")
	s.MaxMemory = fields.number("maxmemory")
	s.Unlimited = fields["maxmemory"] == "0" // a provider may leave the field out

	s.AppendOnly = fields["aof_enabled"] == "1"
	isLoading := fields["loading"] == "1" // aof_enabled is 0 while the append-only file is loaded
	s.Volatile = fields["aof_enabled"] == "0" && !isLoading && !fields.hasProviderLog()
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

// hasProviderLog reports whether the server is of a provider that always keeps a transaction log of its own.
func (f infoFields) hasProviderLog() bool { return strings.HasPrefix(f["os"], "Amazon MemoryDB") }

// number returns a field as an integer, or 0 if the field is missing or is not a number.
func (f infoFields) number(name string) int64 {
	value, _ := strconv.ParseInt(f[name], 10, 64)
	return value
}
