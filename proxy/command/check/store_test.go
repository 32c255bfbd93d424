package check

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func levels(all []finding) (l []level) {
	for _, f := range all {
		l = append(l, f.Level)
	}
	return l
}

func TestPublishingAloneHasNoStoreToCheck(t *testing.T) {
	for _, to := range []string{"shop/#", "invalid"} {
		cfg, _ := config.Parse([]string{"PUBLISH_TO=" + to})
		if found := checkStore(t.Context(), cfg, 0); len(found) > 0 {
			t.Errorf("PUBLISH_TO=%s: %v", to, found)
		}
	}
}

func TestAdviseServer(t *testing.T) {
	good := dedup.Server{
		RoundTrip: time.Millisecond, Told: true, Product: "Redis", Version: "7.0.15", Role: "master", Replicas: 1, Eviction: "noeviction",
		AppendOnly: true, AppendFsync: "always",
	}
	for name, c := range map[string]struct {
		change   func(*dedup.Server)
		replicas int
		want     []level
		word     string
	}{
		"good":            {func(*dedup.Server) {}, 1, []level{levelOK}, "Redis 7.0.15, master, 1 replica(s), round trip 1ms, clock in sync, memory 0.0 MB, no limit"},
		"valkey":          {func(s *dedup.Server) { s.Product, s.Version = "Valkey", "8.1.1" }, 0, []level{levelOK}, "Valkey 8.1.1"},
		"old by its name": {func(s *dedup.Server) { s.Version = "4.0.0" }, 0, []level{levelOK}, "4.0.0"},
		"active replica":  {func(s *dedup.Server) { s.Role = "active-replica" }, 0, []level{levelOK, levelWarn}, "the same node"},
		"syncs late":      {func(s *dedup.Server) { s.AppendFsync = "everysec" }, 0, []level{levelOK, levelInfo}, "has no inbox, set"},
		"hides its sync":  {func(s *dedup.Server) { s.AppendFsync = "" }, 0, []level{levelOK, levelInfo}, "appendfsync is unknown"},
		"hides its file": {
			func(s *dedup.Server) { s.AppendOnly, s.AppendFsync = false, "" }, 0, []level{levelOK, levelInfo}, "persistence is unknown",
		},
		"odd version":     {func(s *dedup.Server) { s.Version = "unstable" }, 0, []level{levelOK}, "unstable"},
		"replica":         {func(s *dedup.Server) { s.Role = "slave" }, 0, []level{levelOK, levelFail}, "REDIS_URL at the primary"},
		"evicts":          {func(s *dedup.Server) { s.Eviction = "volatile-ttl" }, 0, []level{levelOK, levelWarn}, "volatile-ttl"},
		"forgets":         {func(s *dedup.Server) { s.Volatile = true }, 0, []level{levelOK, levelWarn}, "appendonly yes"},
		"unknown policy":  {func(s *dedup.Server) { s.Eviction = "" }, 0, []level{levelOK, levelInfo}, "is unknown"},
		"cannot save":     {func(s *dedup.Server) { s.SavingFailed = true }, 0, []level{levelOK, levelWarn}, "save failed"},
		"slow":            {func(s *dedup.Server) { s.RoundTrip = 30 * time.Millisecond }, 0, []level{levelOK, levelWarn}, "30ms"},
		"clock a bit off": {func(s *dedup.Server) { s.Ahead = 1234 * time.Millisecond }, 0, []level{levelOK}, "clock 1.2s ahead"},
		"clock behind":    {func(s *dedup.Server) { s.Ahead = -2 * time.Minute }, 0, []level{levelOK, levelWarn}, "2m0s"},
		"few replicas":    {func(*dedup.Server) {}, 2, []level{levelOK, levelFail}, "DEDUP_WAIT_REPLICAS=2"},
		"says nothing":    {func(s *dedup.Server) { *s = dedup.Server{RoundTrip: time.Millisecond} }, 0, []level{levelOK, levelWarn}, "+info"},
		"limited":         {func(s *dedup.Server) { s.UsedMemory, s.MaxMemory = 12_340_000, 200_000_000 }, 0, []level{levelOK}, "memory 12 MB of 200 MB"},
		"almost full":     {func(s *dedup.Server) { s.UsedMemory, s.MaxMemory = 95<<20, 100<<20 }, 0, []level{levelOK, levelWarn}, "maxmemory 250mb"},
		"full":            {func(s *dedup.Server) { s.UsedMemory, s.MaxMemory = 101<<20, 100<<20 }, 0, []level{levelOK, levelFail}, "maxmemory 253mb"},
	} {
		t.Run(name, func(t *testing.T) {
			s := good
			c.change(&s)
			all := adviseServer("store", s, dedup.Config{WaitReplicas: c.replicas})
			if diff := cmp.Diff(c.want, levels(all)); diff != "" {
				t.Errorf("levels (-want +got):\n%s\n%+v", diff, all)
			}
			if last := all[len(all)-1]; !strings.Contains(last.Message.String()+last.Remedy.String(), c.word) {
				t.Errorf("does not say %q: %+v", c.word, last)
			}
		})
	}
}

func TestForecast(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("QUEUES=orders,bills", "QUEUE_ORDERS_DEDUP_RETENTION=48h"))
	with := func(limits ...int64) (all []dedup.Server) {
		for _, l := range limits {
			all = append(all, dedup.Server{MaxMemory: l})
		}
		return all
	}
	const need = 100 * 96 * 3600 * status.RecordBytes // 6.9 GB
	for name, c := range map[string]struct {
		servers []dedup.Server
		rate    float64
		want    []level
	}{
		"not asked":    {with(need), 0, []level{levelInfo}},
		"no limit":     {with(0), 100, []level{levelInfo}},
		"room":         {with(need), 100, []level{levelInfo}},
		"too little":   {with(need - 1), 100, []level{levelWarn}},
		"of a cluster": {with(need/2, need/2), 100, []level{levelInfo}},
		"store away":   {nil, 100, []level{levelInfo}},
	} {
		all := forecastMemory(cfg, c.servers, c.rate)
		must.Equal(t, name, c.want, levels(all))
		text := "100 a second x DEDUP_RETENTION 96h x 200 bytes a record = 6912 MB"
		if c.rate == 0 {
			text = "maxmemory 6912 MB is enough for 100 message(s) a second"
		}
		must.Contain(t, all[0].Message.String(), text)
	}
}

func TestEveryRemedyForACacheBeginsWithAnotherStore(t *testing.T) {
	full := dedup.Server{Told: true, Role: "master", Volatile: true, UsedMemory: 99 << 20, MaxMemory: 100 << 20}

	for policy, want := range map[string][]bool{"allkeys-lru": {true, true, true}, "noeviction": {false, false}} {
		full.Eviction = policy

		var got []bool
		for _, f := range adviseServer("store", full, dedup.Config{}) {
			if f.Level == levelWarn {
				got = append(got, strings.HasPrefix(f.Remedy.String(), "if this Redis is a cache, use another, or DEDUP_STORE=sql"))
			}
		}
		must.Equal(t, policy, want, got)
	}
}

func TestAForecastWithoutMaxmemoryNamesTheContainersLimit(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env())

	for _, rate := range []float64{0, 5} {
		for _, reported := range []bool{true, false} {
			all := forecastMemory(cfg, []dedup.Server{{Unlimited: reported}}, rate)

			must.Equal(t, "levels", []level{levelInfo}, levels(all))
			must.Equal(t, all[0].Message.String(), reported, strings.Contains(all[0].Message.String(), "container"))
		}
	}
}
