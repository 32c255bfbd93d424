package check

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status"
)

const (
	// slowTrip is a round trip that every message pays twice or more.
	slowTrip = 20 * time.Millisecond
	// farClock is a difference of clocks that makes times in letters and in `inspect` odd. Nothing else depends on ours.
	farClock = time.Minute
)

// Store looks at the store's servers and whether they take claims.
func Store(ctx context.Context, cfg *config.Config, rate float64) []Finding {
	const subject = about("store")
	if len(cfg.Dedup.Validate()) > 0 {
		return []Finding{subject.info("not looked at: the configuration is wrong")}
	}
	store, err := config.OpenStore(cfg)
	if err != nil {
		return []Finding{subject.failed(err)}
	}
	defer func() { _ = store.Close() }()
	if cfg.Dedup.Store == dedup.StoreMemory {
		return []Finding{subject.warn(strings.Join(store.Advise(ctx), "; "), "")}
	}
	all := []Finding{subject.ok("takes claims and successes")}
	if err := store.Probe(ctx, config.ProbeKey(cfg)); err != nil {
		all[0] = subject.failed(err)
	}
	servers, err := store.Examine(ctx)
	if err != nil && all[0].Level == levelOK {
		all = append(all, subject.failed(err))
	}
	for _, s := range servers {
		if s.RoundTrip > 0 {
			all = append(all, adviseServer(about("store "+s.Address), s, cfg.Dedup)...)
		}
	}
	return append(all, forecast(cfg, servers, rate)...)
}

// adviseServer says what one server told, and what could cost something.
func adviseServer(subject about, s dedup.Server, cfg dedup.Config) []Finding {
	all := []Finding{subject.ok("%s", describeServer(s))}
	warn := func(message, remedy string) { all = append(all, subject.warn(message, remedy)) }
	if s.RoundTrip > slowTrip {
		warn(fmt.Sprintf("a round trip takes %v, and each message waits for two", s.RoundTrip.Round(time.Millisecond)), "use a store that is nearer")
	}
	if s.Ahead.Abs() > farClock {
		warn(fmt.Sprintf("its clock and ours differ by %v", s.Ahead.Abs().Round(time.Second)), "set the clocks; claims go by the store's alone, but times in dead letters and logs do not fit together")
	}
	if !s.Told {
		return append(all, subject.info("version, role, persistence and memory are told only to a user with +info"))
	}
	if old, known := olderThan(s, 6, 2); known && old {
		all = append(all, subject.fail("the server is too old", "Redis 6.2 or Valkey 8, or later"))
	}
	if s.Role != "master" {
		all = append(all, subject.fail("the server is a replica", "point REDIS_URL at the primary, or at the sentinels with REDIS_SENTINEL_MASTER"))
	}
	if s.Eviction != "noeviction" {
		warn("maxmemory-policy "+s.Eviction+": when its memory is full the server drops records, and their messages are executed again", setOn(s, "maxmemory-policy", "noeviction"))
	}
	if s.MaxMemory > 0 && s.UsedMemory > s.MaxMemory/10*9 {
		more := setOn(s, "maxmemory", megabytesSetting(max(s.UsedMemory, s.MaxMemory)*2, 1))
		if s.Eviction == "noeviction" && s.UsedMemory >= s.MaxMemory {
			all = append(all, subject.fail("its memory is full, so it takes no claims", more))
		} else {
			warn("its memory is almost full", more)
		}
	}
	if !s.AppendOnly {
		warn("a crash of the server forgets records, and their messages are executed again when a copy comes", setOn(s, "appendonly", "yes"))
	}
	if s.SavingFailed {
		warn("its last attempt to save failed", "see the server's log")
	}
	if s.Replicas < cfg.WaitReplicas {
		all = append(all, subject.fail(fmt.Sprintf("%d replica(s) are connected, and DEDUP_WAIT_REPLICAS=%d", s.Replicas, cfg.WaitReplicas), "no success can be recorded: add replicas or lower it"))
	}
	return all
}

// setOn is how to change a setting of a server, now and for good.
func setOn(s dedup.Server, name, value string) string {
	program := "redis-cli"
	if s.Product == "Valkey" {
		program = "valkey-cli"
	}
	if host, port, err := net.SplitHostPort(s.Address); err == nil {
		program += " -h " + answer.ShellQuote(host) + " -p " + port
	}
	return fmt.Sprintf("set %s %s in its configuration; now, by %s config set %s %s", name, value, program, name, value)
}

func describeServer(s dedup.Server) string {
	text := fmt.Sprintf("round trip %v, clock %s", s.RoundTrip.Round(10*time.Microsecond), clockText(s.Ahead))
	if !s.Told {
		return text
	}
	limit := "no limit"
	if s.MaxMemory > 0 {
		limit = "of " + megabytes(s.MaxMemory)
	}
	return fmt.Sprintf("%s %s, %s, %d replica(s), %s, memory %s, %s", s.Product, s.Version, s.Role, s.Replicas, text, megabytes(s.UsedMemory), limit)
}

// clockText compares the server's clock with ours.
func clockText(ahead time.Duration) string {
	switch ahead = ahead.Round(100 * time.Millisecond); {
	case ahead > 0:
		return ahead.String() + " ahead of ours"
	case ahead < 0:
		return (-ahead).String() + " behind ours"
	}
	return "as ours"
}

// olderThan compares the version; known is false when it cannot be read.
func olderThan(s dedup.Server, major, minor int) (old, known bool) {
	first, rest, _ := strings.Cut(s.Version, ".")
	second, _, _ := strings.Cut(rest, ".")
	a, err := strconv.Atoi(first)
	if err != nil {
		return false, false
	}
	b, err := strconv.Atoi(second)
	return a < major || a == major && b < minor, err == nil
}

// forecast says how much memory records will take at a rate, and whether there is as much; without a rate, what there is room for.
func forecast(cfg *config.Config, servers []dedup.Server, rate float64) []Finding {
	const subject = about("store memory")
	var longest time.Duration
	for _, q := range cfg.Queues {
		longest = max(longest, q.Dedup.Retention)
	}
	if longest == 0 || len(servers) == 0 && rate == 0 {
		return nil
	}
	var room int64 // 0: as much as the machines have
	for _, s := range servers {
		if s.MaxMemory == 0 {
			room = 0
			break
		}
		room += s.MaxMemory
	}
	each := longest.Seconds() * status.RecordBytes
	product := fmt.Sprintf("x DEDUP_RETENTION %s x %d bytes a record", config.ShortDuration(longest), status.RecordBytes)
	need := int64(rate * each)
	text := fmt.Sprintf("%s a second %s = %s", strconv.FormatFloat(rate, 'g', -1, 64), product, megabytes(need))
	switch {
	case rate == 0 && room == 0:
		return []Finding{subject.info("1 message a second %s = %s; --rate N is the forecast for N", product, megabytes(int64(each)))}
	case rate == 0:
		return []Finding{subject.info("maxmemory %s is room for %.3g message(s) a second (%s); --rate N compares", megabytes(room), float64(room)/each, product[2:])}
	case room > 0 && need > room:
		return []Finding{subject.warn(text+", and maxmemory is "+megabytes(room)+"; a full server takes no claims",
			"shorten DEDUP_RETENTION, or "+setOn(servers[0], "maxmemory", megabytesSetting(need, len(servers))))}
	}
	return []Finding{subject.info("%s", text)}
}

// megabytesSetting is the limit of each server that holds so many bytes, and a quarter more.
func megabytesSetting(need int64, servers int) string {
	const mb = 1 << 20
	return fmt.Sprintf("%dmb", (need/int64(servers)*5/4+mb-1)/mb)
}

func megabytes(n int64) string {
	const mb = 1_000_000
	if n < 10*mb {
		return fmt.Sprintf("%.1f MB", float64(n)/mb)
	}
	return fmt.Sprintf("%d MB", n/mb)
}
