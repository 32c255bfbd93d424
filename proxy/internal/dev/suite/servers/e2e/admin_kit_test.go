//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// adminAddr is where the replica takes orders.
func (r *replica) adminAddr() string {
	r.stand.Helper()
	line := r.WaitLine(func(l testkit.LogLine) bool { return l.Message() == "started" })
	return fmt.Sprint(line.Fields["admin"])
}

// does asks the admin listener, and wants 200.
func (r *replica) does(method, path string) string {
	r.stand.Helper()
	answer := <-r.drained(method, "http://"+r.adminAddr()+path)
	body, ok := strings.CutPrefix(answer, "200 ")
	if !ok {
		r.stand.Fatalf("%s %s answers %s", method, path, answer)
	}
	return body
}

func (r *replica) resume() {
	r.stand.Helper()
	r.does(http.MethodPost, "/queues/"+r.stand.Queue+"/resume")
}

// pauseAndWait returns when the queue has no message in flight.
func (r *replica) pauseAndWait() {
	r.stand.Helper()
	r.does(http.MethodPost, "/queues/"+r.stand.Queue+"/pause?wait=true")
}

// drained sends a background request that is answered when nothing is in flight. The channel delivers the answer.
func (r *replica) drained(method, url string) <-chan string {
	r.stand.Helper()
	request, err := http.NewRequestWithContext(r.stand.Ctx, method, url, http.NoBody)
	r.stand.Must(err)
	answer := make(chan string, 1)
	go func() {
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		response, err := client.Do(request)
		if err != nil {
			answer <- err.Error()
			return
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		answer <- fmt.Sprintf("%d %s", response.StatusCode, body)
	}()
	return answer
}

// answeredWith wants an answer that begins so.
func (s *stand) answeredWith(answer <-chan string, beginning string) {
	s.Helper()
	select {
	case got := <-answer:
		if !strings.HasPrefix(got, beginning) {
			s.Errorf("the answer is %q, want %q", got, beginning)
		}
	case <-s.Ctx.Done():
		s.Fatal("there is no answer")
	}
}

// unanswered wants that there is no answer yet.
func (s *stand) unanswered(answer <-chan string) {
	s.Helper()
	select {
	case got := <-answer:
		s.Errorf("answered too early: %s", got)
	default:
	}
}

// hasMetrics compares samples as they are now; {queue} stands for the stand's queue.
func (r *replica) hasMetrics(want map[string]float64) {
	r.stand.Helper()
	samples, err := r.Metrics(r.stand.Ctx)
	r.stand.Must(err)
	for sample, value := range want {
		if got, known := samples[strings.ReplaceAll(sample, "{queue}", r.stand.Queue)]; !known || got != value {
			r.stand.Errorf("%s is %v (known: %t), want %v", sample, got, known, value)
		}
	}
}

// commanded is a command that has ended.
type commanded struct {
	code       int
	out, notes string
}

// command runs the program with the environment of the replica, as kubectl exec would.
func (r *replica) command(settings env, args ...string) commanded {
	r.stand.Helper()
	all := env{"ADMIN_ADDR": r.adminAddr(), "HEALTH_ADDR": strings.TrimPrefix(r.HealthURL, "http://")}
	maps.Copy(all, settings)
	return r.stand.execute(all, args...)
}

// execute runs the program to its end with exactly these settings.
func (s *stand) execute(settings env, args ...string) commanded {
	s.Helper()
	c := s.process(settings, shared.Binary.Path, args...)
	var out, notes bytes.Buffer
	c.Stdout, c.Stderr = &out, &notes
	err := c.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		s.Must(err)
	}
	got := commanded{code: c.ProcessState.ExitCode(), out: out.String(), notes: notes.String()}
	s.Logf("rabbitonce %s: exit code %d\n%.4000s%s", strings.Join(args, " "), got.code, got.out, got.notes)
	must.Omit(s, got.notes, "DATA RACE", "panic:")
	return got
}

// process prepares a program with exactly these settings.
func (s *stand) process(settings env, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(s.Ctx, program, args...)
	c.Dir = s.TempDir() // commands write their backups there
	c.Env = []string{}
	for name, value := range settings {
		c.Env = append(c.Env, name+"="+value)
	}
	return c
}

// paste runs a printed command in a shell with a replica's settings, and wants these words in its output.
func (s *stand) paste(settings env, line, want string) string {
	s.Helper()
	out, _ := s.process(s.Settings(settings, env{"PATH": filepath.Dir(shared.Binary.Path)}), "sh", "-c", line).CombinedOutput()
	if !strings.Contains(string(out), want) {
		s.Fatalf("%s does not say %q:\n%s", line, want, out)
	}
	return string(out)
}

// wants compares a command's end: the exit code, and words on its output or its notes.
func (r *replica) wants(settings env, code int, words string, args ...string) {
	r.stand.Helper()
	got := r.command(settings, args...)
	if got.code != code || !strings.Contains(got.out+got.notes, words) {
		r.stand.Errorf("%v: exit code %d, want %d and %q:\n%s%s", args, got.code, code, words, got.out, got.notes)
	}
	isJSON := json.Valid([]byte(got.out))
	if asked := strings.Contains(strings.Join(args, " "), "--json"); asked && !isJSON {
		r.stand.Errorf("%v prints no JSON:\n%s", args, got.out)
	}
}
