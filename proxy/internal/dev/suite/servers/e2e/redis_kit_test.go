//go:build e2e

package e2e

import (
	"regexp"
	"strconv"
	"strings"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// redisSetup starts servers for one stand, and returns the settings that lead to them.
type redisSetup func(*stand) env

// redisSetups lists the ways to run Redis. Each has the user of the manual.
func redisSetups() map[string]redisSetup {
	return map[string]redisSetup{
		"one server":       func(s *stand) env { return asManualUser(s.redisWithUser(testkit.RedisOptions{})) },
		"one shard":        func(s *stand) env { return asManualUser(s.oneShard()) },
		"a migrating slot": func(s *stand) env { return inCluster(s.migratingCluster()[0]) },
		"Sentinel": func(s *stand) env {
			primary := s.redisWithUser(testkit.RedisOptions{})
			return bySentinel(s.StartRedis(testkit.RedisOptions{SentinelOf: primary}))
		},
	}
}

func asManualUser(server *testkit.Redis) env {
	return env{"REDIS_URL": "redis://rabbitonce:secret@" + server.Addr, "DEDUP_PREFIX": "rabbitonce"}
}

func inCluster(node *testkit.Redis) env {
	settings := asManualUser(node)
	settings["REDIS_CLUSTER"] = "true"
	return settings
}

func bySentinel(sentinel *testkit.Redis) env {
	settings := asManualUser(sentinel)
	settings["REDIS_SENTINEL_MASTER"] = "mymaster"
	return settings
}

// manualCommand returns the command for Redis in the manual that begins with these words.
func (s *stand) manualCommand(beginning string) string {
	return regexp.MustCompile(`(?m)^` + beginning + `[^#\n]*`).FindString(doctest.Read(s.T, "docs/stores.md"))
}

// askRedis runs a command, and returns the last word of the reply.
func (s *stand) askRedis(server *testkit.Redis, words ...string) string {
	s.Helper()
	reply, err := server.Ask(strings.Join(words, " "))
	s.Must(err)

	fields := strings.Fields(reply[1:])
	return fields[len(fields)-1]
}

// awaitRedis repeats a command until its reply contains a text.
func (s *stand) awaitRedis(server *testkit.Redis, command, text string) {
	s.Helper()
	s.Until(command+" says "+text, func() (bool, error) {
		reply, err := server.Ask(command)
		return strings.Contains(reply, text), err
	})
}

func (s *stand) redisWithUser(options testkit.RedisOptions) *testkit.Redis {
	server := s.StartRedis(options)
	s.askRedis(server, s.manualCommand("ACL SETUSER"))
	return server
}

// oneShard starts a cluster whose only node serves all slots.
func (s *stand) oneShard() *testkit.Redis {
	const slots, perCommand = 16384, 4096

	node := s.redisWithUser(testkit.RedisOptions{Cluster: true})
	for first := 0; first < slots; first += perCommand {
		command := []string{"CLUSTER ADDSLOTS"}
		for i := range perCommand {
			command = append(command, strconv.Itoa(first+i))
		}
		s.askRedis(node, command...)
	}

	s.awaitRedis(node, "CLUSTER INFO", "cluster_state:ok")
	return node
}

// migratingCluster starts two nodes. The slots of the pause and of one record stay on their way to the second.
func (s *stand) migratingCluster() []*testkit.Redis {
	from := s.oneShard()
	to := s.redisWithUser(testkit.RedisOptions{Cluster: true})
	fromID := s.askRedis(from, "CLUSTER MYID")
	toID := s.askRedis(to, "CLUSTER MYID")

	s.askRedis(from, "CLUSTER MEET", hostAndPort(to))
	s.awaitRedis(from, "CLUSTER NODES", toID)
	s.awaitRedis(to, "CLUSTER INFO", "cluster_state:ok")

	for _, key := range []string{s.pauseKey(), id.Key("rabbitonce", s.consumerName(), id.ID{Value: "early-0"})} {
		slot := s.askRedis(from, "CLUSTER KEYSLOT", key)
		s.askRedis(to, "CLUSTER SETSLOT", slot, "IMPORTING", fromID)
		s.askRedis(from, "CLUSTER SETSLOT", slot, "MIGRATING", toID)
	}
	return []*testkit.Redis{from, to}
}

func hostAndPort(server *testkit.Redis) string { return strings.Replace(server.Addr, ":", " ", 1) }

func (s *stand) pauseKey() string { return id.MemoBase("rabbitonce", s.consumerName()) + "pause" }

// consumerName returns the default of DEDUP_CONSUMER.
func (s *stand) consumerName() string {
	cfg, _ := config.Parse([]string{"RABBITMQ_URL=" + s.Broker.URL, "QUEUES=" + s.Queue})
	return cfg.Queues[0].Dedup.Consumer
}
