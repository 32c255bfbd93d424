//go:build e2e

package commands

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// configure runs the command for redis-cli that a line ends with.
func configure(t *testing.T, line string) {
	t.Helper()
	words := fixture.Arguments(t, line, "-cli")
	if len(words) < 5 || words[0] != "-h" || words[2] != "-p" {
		t.Fatalf("not a command for a server: %q", words)
	}
	server := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(words[1], words[3])})
	defer server.Close()
	var order []any
	for _, w := range words[4:] {
		order = append(order, w)
	}
	must.Succeed(t, server.Do(t.Context(), order...).Err())
}

// TestRemediesOfTheStore on a server of their own, one after the other.
func TestRemediesOfTheStore(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	d.Declare(d.Queue)
	data := filepath.Join(t.TempDir(), "data")
	d.Must(os.Mkdir(data, 0o700))
	server := d.StartRedis(testkit.RedisOptions{Volatile: true, Args: []string{"--dir", data, "--maxmemory-policy", "allkeys-lru", "--maxmemory", "10mb"}})
	link := d.StartFaultProxy(server.Addr, testkit.Raw)
	direct, linked := fixture.Env{"REDIS_URL": server.URL}, fixture.Env{"REDIS_URL": server.URLVia(link.Addr)}
	command := func(line string) fixture.Env { configure(t, line); return nil }
	twoCommands := func(line string) fixture.Env {
		configure(t, fixture.Submatch(t, line, `run (\S+-cli .*? appendonly yes),`))
		configure(t, fixture.Submatch(t, line, `, and (\S+-cli .*? appendfsync always)\. Only then`))
		return nil
	}
	nearer := func(string) fixture.Env { return direct }
	repaired := func(do func() error) func(string) fixture.Env {
		return func(string) fixture.Env { d.Must(do()); return nil }
	}

	followRemedy(d, fault{direct, nil, []string{"warn  store " + server.Addr, "allkeys-lru"}, command})
	followRemedy(d, fault{direct, nil, []string{"warn  store " + server.Addr, "appendonly"}, twoCommands})
	followRemedy(d, fault{direct, []string{"--rate", "10"}, []string{"warn  store memory", "maxmemory"}, command})

	client := redis.NewClient(&redis.Options{Addr: server.Addr})
	defer client.Close()
	d.Must(client.Set(d.Ctx, "ballast", strings.Repeat("x", 1<<20), 0).Err()) // newer servers need less than 1 MB when empty
	d.Must(client.ConfigSet(d.Ctx, "maxmemory", "1mb").Err())
	followRemedy(d, fault{direct, nil, []string{"FAIL  store", "its memory is full"}, command})

	d.Must(client.ConfigSet(d.Ctx, "min-replicas-to-write", "1").Err())
	followRemedy(d, fault{direct, nil, []string{"FAIL  store", "NOREPLICAS", "min-replicas-to-write: restore them, or lower the setting"}, repaired(func() error {
		return client.ConfigSet(d.Ctx, "min-replicas-to-write", "0").Err()
	})})

	inTheWay := filepath.Join(data, "dump.rdb") // of the file that the server saves to
	d.Must(os.MkdirAll(filepath.Join(inTheWay, "full"), 0o700))
	d.Must(client.ConfigSet(d.Ctx, "save", "3600 1000000").Err())
	save(t, client, "err")
	followRemedy(d, fault{direct, nil, []string{"FAIL  store", "MISCONF", "BGSAVE"}, repaired(func() error {
		err := os.RemoveAll(inTheWay)
		save(t, client, "ok")
		return err
	})})
	d.Must(client.ConfigSet(d.Ctx, "save", "").Err())

	link.Refuse()
	followRemedy(d, fault{linked, nil, []string{"FAIL  store", "connection refused"}, repaired(link.Reopen)})
	link.Delay(25 * time.Millisecond)
	followRemedy(d, fault{linked, nil, []string{"warn  store " + link.Addr, "a store that is nearer"}, nearer})
	followRemedy(d, fault{fixture.Env{"REDIS_URL": "redis://" + changedReplies(t, server.Addr, func(reply string) string {
		return strings.ReplaceAll(reply, "$-1\r\n", "-ERR syntax error\r\n") // as Redis 5 answers SET with KEEPTTL
	})}, nil, []string{"FAIL  store", "the server is too old", "or later"}, nearer})
	followRemedy(d, fault{fixture.Env{"REDIS_URL": "redis://" + changedReplies(t, server.Addr, func(reply string) string {
		return timeReply.ReplaceAllStringFunc(reply, func(seconds string) string {
			n, _ := strconv.Atoi(seconds[len(seconds)-10:])
			return seconds[:len(seconds)-10] + strconv.Itoa(n+600)
		})
	})}, nil, []string{"warn  store 127", "differ by 10m0s", "set the clocks"}, nearer})

	replica := d.StartRedis(testkit.RedisOptions{Volatile: true})
	follow := func() error {
		host, port, _ := net.SplitHostPort(server.Addr)
		if err := replicate(t, replica.Addr, host, port); err != nil {
			return err
		}
		conn := client.Conn() // the server waits for what its connection wrote; the first answer of a new replica takes a second
		defer conn.Close()
		return errors.Join(conn.Set(d.Ctx, "seen", 1, time.Minute).Err(), conn.Wait(d.Ctx, 1, time.Minute).Err())
	}
	followRemedy(d, fault{direct.With(fixture.Env{"DEDUP_WAIT_REPLICAS": "1"}), nil, []string{"FAIL  store", "add replicas or lower it"}, repaired(follow)})
	followRemedy(d, fault{fixture.Env{"REDIS_URL": replica.URL}, nil, []string{"FAIL  store", "point REDIS_URL at the primary"}, nearer})

	d.Must(client.Do(d.Ctx, "ACL", "SETUSER", "few", "on", ">secret", "+ping").Err())
	followRemedy(d, fault{fixture.Env{"REDIS_URL": "redis://few:secret@" + server.Addr}, nil, []string{"FAIL  store", "NOPERM"}, func(line string) fixture.Env {
		order := []any{"ACL", "SETUSER", "few", "~" + d.Queue + "*"}
		for _, word := range regexp.MustCompile(`\+[a-z|]+`).FindAllString(line, -1) {
			order = append(order, word)
		}
		d.Must(client.Do(d.Ctx, order...).Err())
		return nil
	}})
	d.Must(client.Do(d.Ctx, "ACL", "SETUSER", "default", ">locked").Err())
	followRemedy(d, fault{direct, nil, []string{"FAIL  store", "set REDIS_PASSWORD"}, func(string) fixture.Env { return fixture.Env{"REDIS_PASSWORD": "locked"} }})
	d.Must(client.Do(d.Ctx, "ACL", "SETUSER", "default", "nopass").Err())
	followRemedy(d, fault{fixture.Env{"DEDUP_STORE": "memory", "REDIS_URL": ""}, nil, []string{"warn  store", "DEDUP_STORE=memory"}, func(string) fixture.Env {
		return fixture.Env{"DEDUP_STORE": "redis", "REDIS_URL": server.URL}
	}})

	d.Must(os.RemoveAll(data))
	save(t, client, "err")
	followRemedy(d, fault{direct, nil, []string{"warn  store " + server.Addr, "see the server's log"}, func(string) fixture.Env {
		log, err := os.ReadFile(server.LogPath)
		d.Must(err)
		if !strings.Contains(string(log), "No such file or directory") {
			t.Errorf("the server's log does not say it:\n%s", log)
		}
		d.Must(os.Mkdir(data, 0o700))
		d.Must(errors.Join(server.Stop(d.Ctx), server.Start(d.Ctx)))
		return nil
	}})
}

// save has the server save its data, and waits until that has ended as it should.
func save(t *testing.T, client *redis.Client, status string) {
	t.Helper()
	must.Succeed(t, client.Do(t.Context(), "BGSAVE").Err())
	for ended := false; !ended; {
		info, err := client.Info(t.Context(), "persistence").Result()
		must.Succeed(t, err)
		ended = strings.Contains(info, "rdb_last_bgsave_status:"+status) && strings.Contains(info, "rdb_bgsave_in_progress:0")
	}
}

var timeReply = regexp.MustCompile(`\*2\r\n\$10\r\n\d{10}`)

// replicate makes a server the replica of another, and waits until it is in step.
func replicate(t *testing.T, replica, host, port string) error {
	client := redis.NewClient(&redis.Options{Addr: replica})
	defer client.Close()
	if err := client.Do(t.Context(), "REPLICAOF", host, port).Err(); err != nil {
		return err
	}
	for {
		info, err := client.Info(t.Context(), "replication").Result()
		if err != nil || strings.Contains(info, "master_link_status:up") {
			return err
		}
	}
}

// changedReplies is the address of a server whose replies are changed on the way.
func changedReplies(t *testing.T, server string, change func(string) string) string {
	t.Helper()
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	listener := fixture.New(t).Listen()
	work.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			origin, err := net.Dial("tcp", server)
			if err != nil {
				_ = client.Close()
				continue
			}
			work.Go(func() { _, _ = io.Copy(origin, client); _ = origin.Close() })
			work.Go(func() {
				defer client.Close()
				buffer := make([]byte, 1<<16)
				for {
					n, err := origin.Read(buffer)
					if err != nil {
						return
					}
					_, _ = io.WriteString(client, change(string(buffer[:n])))
				}
			})
		}
	})
	return listener.Addr().String()
}
