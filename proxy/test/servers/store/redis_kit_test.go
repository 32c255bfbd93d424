//go:build e2e

package store

import (
	"regexp"
	"strconv"
	"strings"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// redisSetup starts servers for one deployment, and returns the settings that lead to them.
type redisSetup func(*fixture.Deployment) fixture.Env

// redisSetups lists the ways to run Redis. Each has the user of the manual.
func redisSetups() map[string]redisSetup {
	return map[string]redisSetup{
		"one server":       func(d *fixture.Deployment) fixture.Env { return asManualUser(redisWithUser(d, testkit.RedisOptions{})) },
		"one shard":        func(d *fixture.Deployment) fixture.Env { return asManualUser(oneShard(d)) },
		"a migrating slot": func(d *fixture.Deployment) fixture.Env { return inCluster(migratingCluster(d)[0]) },
		"Sentinel": func(d *fixture.Deployment) fixture.Env {
			primary := redisWithUser(d, testkit.RedisOptions{})
			return bySentinel(d.StartRedis(testkit.RedisOptions{SentinelOf: primary}))
		},
	}
}

func asManualUser(server *testkit.Redis) fixture.Env {
	return fixture.Env{"REDIS_URL": "redis://rabbitonce:secret@" + server.Addr, "DEDUP_PREFIX": "rabbitonce"}
}

func inCluster(node *testkit.Redis) fixture.Env {
	settings := asManualUser(node)
	settings["REDIS_CLUSTER"] = "true"
	return settings
}

func bySentinel(sentinel *testkit.Redis) fixture.Env {
	settings := asManualUser(sentinel)
	settings["REDIS_SENTINEL_MASTER"] = "mymaster"
	return settings
}

// manualCommand returns the command for Redis in the manual that begins with these words.
func manualCommand(d *fixture.Deployment, beginning string) string {
	return regexp.MustCompile(`(?m)^` + beginning + `[^#\n]*`).FindString(doctest.Read(d.T, "docs/5-reference/stores.md"))
}

// askRedis runs a command, and returns the last word of the reply.
func askRedis(d *fixture.Deployment, server *testkit.Redis, words ...string) string {
	d.Helper()
	reply, err := server.Ask(strings.Join(words, " "))
	d.Must(err)

	fields := strings.Fields(reply[1:])
	return fields[len(fields)-1]
}

// awaitRedis repeats a command until its reply contains a text.
func awaitRedis(d *fixture.Deployment, server *testkit.Redis, command, text string) {
	d.Helper()
	d.Until(command+" says "+text, func() (bool, error) {
		reply, err := server.Ask(command)
		return strings.Contains(reply, text), err
	})
}

func redisWithUser(d *fixture.Deployment, options testkit.RedisOptions) *testkit.Redis {
	server := d.StartRedis(options)
	askRedis(d, server, manualCommand(d, "ACL SETUSER"))
	return server
}

// oneShard starts a cluster whose only node serves all slots.
func oneShard(d *fixture.Deployment) *testkit.Redis {
	return withAllSlots(d, redisWithUser(d, testkit.RedisOptions{Cluster: true}))
}

func withAllSlots(d *fixture.Deployment, node *testkit.Redis) *testkit.Redis {
	const slots, perCommand = 16384, 4096

	for first := 0; first < slots; first += perCommand {
		command := []string{"CLUSTER ADDSLOTS"}
		for i := range perCommand {
			command = append(command, strconv.Itoa(first+i))
		}
		askRedis(d, node, command...)
	}

	awaitRedis(d, node, "CLUSTER INFO", "cluster_state:ok")
	return node
}

// migratingCluster starts two nodes. The slots of the pause and of one record stay on their way to the second.
func migratingCluster(d *fixture.Deployment) []*testkit.Redis {
	from := oneShard(d)
	to := redisWithUser(d, testkit.RedisOptions{Cluster: true})
	fromID := askRedis(d, from, "CLUSTER MYID")
	toID := askRedis(d, to, "CLUSTER MYID")

	askRedis(d, from, "CLUSTER MEET", hostAndPort(to))
	awaitRedis(d, from, "CLUSTER NODES", toID)
	awaitRedis(d, to, "CLUSTER INFO", "cluster_state:ok")

	for _, key := range []string{pauseKey(d), id.Key("rabbitonce", consumerName(d), id.ID{Value: "early-0"})} {
		slot := askRedis(d, from, "CLUSTER KEYSLOT", key)
		askRedis(d, to, "CLUSTER SETSLOT", slot, "IMPORTING", fromID)
		askRedis(d, from, "CLUSTER SETSLOT", slot, "MIGRATING", toID)
	}
	return []*testkit.Redis{from, to}
}

func hostAndPort(server *testkit.Redis) string { return strings.Replace(server.Addr, ":", " ", 1) }

func pauseKey(d *fixture.Deployment) string {
	return id.MemoBase("rabbitonce", consumerName(d)) + "pause"
}

// consumerName returns the default of DEDUP_CONSUMER.
func consumerName(d *fixture.Deployment) string {
	cfg, _ := config.Parse([]string{"RABBITMQ_URL=" + d.Broker.URL, "QUEUES=" + d.Queue})
	return cfg.Queues[0].Dedup.Consumer
}
