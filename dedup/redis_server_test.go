//go:build servers || e2e

package dedup

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"rabbitonce/dedup/secure"

	"github.com/redis/go-redis/v9"
)

// redisServer is a throwaway redis-server on a loopback port.
type redisServer struct {
	address string
	dir     string
	args    []string
	process *exec.Cmd
	output  bytes.Buffer
}

// startRedis starts a server and returns when it is ready.
func startRedis(parent string, args ...string) (*redisServer, error) {
	dir, err := os.MkdirTemp(parent, "redis")
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	s := &redisServer{address: net.JoinHostPort("127.0.0.1", port), dir: dir}
	s.args = append([]string{
		"--port", port, "--bind", "127.0.0.1", "--dir", dir, "--save", "", "--appendonly", "no",
		"--unixsocket", filepath.Join(dir, "redis.sock"),
	}, args...)
	return s, s.start()
}

// serverCommand runs the server of this test run: this machine's redis-server, or what make matrix chooses by two variables.
// A root is a folder made by .ci/servers; its enter becomes the program that it is given.
func serverCommand(args ...string) *exec.Cmd {
	program := cmp.Or(os.Getenv("RABBITONCE_TEST_STORE"), "redis-server")
	if root := os.Getenv("RABBITONCE_TEST_STORE_ROOT"); root != "" {
		return exec.Command(filepath.Join(root, "enter"), append([]string{program}, args...)...)
	}
	return exec.Command(program, args...)
}

// start returns when the server has loaded its data. Before that it answers too, but refuses nearly every command.
func (s *redisServer) start() error {
	return s.startUntil(func(answer string) bool { return !isLoading(answer) })
}

func isLoading(answer string) bool { return strings.HasPrefix(answer, "-LOADING") }

// startUntil starts the server, and returns when its answer to a PING is the wanted one.
func (s *redisServer) startUntil(isWanted func(answer string) bool) error {
	s.process = serverCommand(s.args...)
	s.process.Stdout, s.process.Stderr = &s.output, &s.output
	// A test binary that is killed takes its server along.
	s.process.SysProcAttr = endingWithTheTest()
	if err := s.process.Start(); err != nil {
		return fmt.Errorf("start redis-server: %w", err)
	}
	deadline := time.Now().Add(patience)
	for time.Now().Before(deadline) {
		answer, err := s.ping()
		if err == nil && isWanted(answer) {
			return nil
		}
		<-time.After(10 * time.Millisecond) // only polling shows when it is ready
	}
	_ = s.stop()
	return fmt.Errorf("redis-server is not ready: %s", s.output.String())
}

// port returns the port that the server listens on.
func (s *redisServer) port() string {
	_, port, _ := net.SplitHostPort(s.address)
	return port
}

// ping waits a moment for an answer; a refusal such as NOAUTH is one.
func (s *redisServer) ping() (answer string, err error) {
	connection, err := net.DialTimeout("tcp", s.address, 100*time.Millisecond)
	if err != nil {
		return "", err
	}
	defer connection.Close()
	_ = connection.SetDeadline(time.Now().Add(time.Second))
	if _, err := connection.Write([]byte("PING\r\n")); err != nil {
		return "", err
	}
	return bufio.NewReader(connection).ReadString('\n')
}

// kill ends the server as a crash does. It may be called more than once.
func (s *redisServer) kill() error {
	switch err := s.process.Process.Kill(); {
	case errors.Is(err, os.ErrProcessDone):
		return nil
	case err != nil:
		return err
	}
	var exit *exec.ExitError
	if err := s.process.Wait(); err != nil && !errors.As(err, &exit) {
		return err
	}
	return nil
}

func (s *redisServer) stop() error {
	return errors.Join(s.kill(), os.RemoveAll(s.dir))
}

func (s *redisServer) client() *redis.Client {
	return redis.NewClient(&redis.Options{Addr: s.address, DisableIdentity: true})
}

func (s *redisServer) config() Config {
	return Config{Store: StoreRedis, RedisURL: secure.Secret("redis://" + s.address)}
}

// newServer starts a server for one test.
func newServer(t *testing.T, args ...string) *redisServer {
	t.Helper()
	dir, err := os.MkdirTemp("", "") // t.TempDir holds the test's name, which can be too long for the path of a socket
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })

	s, err := startRedis(dir, args...)
	must(t, err)
	t.Cleanup(func() { must(t, s.kill()) })
	return s
}

// newClient returns a plain client, to look behind the store's back.
func newClient(t *testing.T, s *redisServer) *redis.Client {
	t.Helper()
	client := s.client()
	t.Cleanup(func() { must(t, client.Close()) })
	return client
}

func order(t *testing.T, client *redis.Client, command string) {
	t.Helper()
	var words []any
	for word := range strings.FieldsSeq(command) {
		words = append(words, word)
	}
	if err := client.Do(context.Background(), words...).Err(); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
}

func (s *redisServer) signal(t *testing.T, signal syscall.Signal) {
	t.Helper()
	must(t, s.process.Process.Signal(signal))
}

// documentedUser is the line of docs/5-reference/stores.md that makes a user who may do
// what is needed and nothing else, without its name.
func documentedUser(t *testing.T) []any {
	t.Helper()
	page, err := os.ReadFile("../docs/5-reference/stores.md")
	must(t, err)
	line := regexp.MustCompile(`(?m)^ACL SETUSER (.+)$`).FindSubmatch(page)
	if line == nil {
		t.Fatal("docs/5-reference/stores.md has no ACL SETUSER line")
	}
	args := []any{"ACL", "SETUSER"}
	for word := range strings.FieldsSeq(string(line[1])) {
		args = append(args, word)
	}
	return args
}
