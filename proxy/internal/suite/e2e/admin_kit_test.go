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
	"strings"

	"rabbitonce/proxy/internal/kit/testkit"
)

// adminAddr is where the replica takes orders.
func (r *replica) adminAddr() string {
	r.stand.t.Helper()
	line, err := r.Logs.Wait(r.stand.ctx, func(l testkit.LogLine) bool { return l.Message() == "started" })
	r.stand.must(err)
	return fmt.Sprint(line.Fields["admin"])
}

// order asks the admin listener.
func (r *replica) order(method, path string) (status int, body string) {
	r.stand.t.Helper()
	request, err := http.NewRequestWithContext(r.stand.ctx, method, "http://"+r.adminAddr()+path, http.NoBody)
	r.stand.must(err)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	r.stand.must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	r.stand.must(err)
	return response.StatusCode, string(text)
}

// does is order, and wants 200.
func (r *replica) does(method, path string) string {
	r.stand.t.Helper()
	status, body := r.order(method, path)
	if status != http.StatusOK {
		r.stand.t.Fatalf("%s %s answers %d: %s", method, path, status, body)
	}
	return body
}

func (r *replica) resume() {
	r.stand.t.Helper()
	r.does(http.MethodPost, "/queues/"+r.stand.queue+"/resume")
}

// pauseAndWait returns when the queue has no message in flight.
func (r *replica) pauseAndWait() {
	r.stand.t.Helper()
	r.does(http.MethodPost, "/queues/"+r.stand.queue+"/pause?wait=true")
}

// drained sends a background request that is answered when nothing is in flight. The channel delivers the answer.
func (r *replica) drained(method, url string) <-chan string {
	r.stand.t.Helper()
	request, err := http.NewRequestWithContext(r.stand.ctx, method, url, http.NoBody)
	r.stand.must(err)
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
	s.t.Helper()
	select {
	case got := <-answer:
		if !strings.HasPrefix(got, beginning) {
			s.t.Errorf("the answer is %q, want %q", got, beginning)
		}
	case <-s.ctx.Done():
		s.t.Fatal("there is no answer")
	}
}

// unanswered wants that there is no answer yet.
func (s *stand) unanswered(answer <-chan string) {
	s.t.Helper()
	select {
	case got := <-answer:
		s.t.Errorf("answered too early: %s", got)
	default:
	}
}

// givenBack waits until the queue has n messages that are ready. A quorum queue counts a consumer that was cancelled for as long as it has deliveries that
// are not settled.
func (s *stand) givenBack(n int) {
	s.t.Helper()
	s.eventually(fmt.Sprintf("%d messages are back", n), func() (bool, error) {
		ready, _, err := s.client.Depth(s.queue)
		return ready == n, errors.Join(err, fmt.Errorf("%d ready", ready))
	})
}

// hasMetrics compares samples as they are now; {queue} stands for the stand's queue.
func (r *replica) hasMetrics(want map[string]float64) {
	r.stand.t.Helper()
	samples, err := r.Metrics(r.stand.ctx)
	r.stand.must(err)
	for sample, value := range want {
		if got, known := samples[strings.ReplaceAll(sample, "{queue}", r.stand.queue)]; !known || got != value {
			r.stand.t.Errorf("%s is %v (known: %t), want %v", sample, got, known, value)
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
	r.stand.t.Helper()
	c := exec.CommandContext(r.stand.ctx, shared.Binary.Path, args...)
	all := env{"ADMIN_ADDR": r.adminAddr(), "HEALTH_ADDR": strings.TrimPrefix(r.HealthURL, "http://")}
	maps.Copy(all, settings)
	c.Env = []string{}
	for name, value := range all {
		c.Env = append(c.Env, name+"="+value)
	}
	var out, notes bytes.Buffer
	c.Stdout, c.Stderr = &out, &notes
	err := c.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		r.stand.t.Fatal(err)
	}
	got := commanded{code: c.ProcessState.ExitCode(), out: out.String(), notes: notes.String()}
	if strings.Contains(got.notes, "DATA RACE") || strings.Contains(got.notes, "panic:") {
		r.stand.t.Errorf("the command has a fault:\n%s", got.notes)
	}
	return got
}

// wants compares a command's end: the exit code, and words on its output or its notes.
func (r *replica) wants(settings env, code int, words string, args ...string) {
	r.stand.t.Helper()
	got := r.command(settings, args...)
	if got.code != code || !strings.Contains(got.out+got.notes, words) {
		r.stand.t.Errorf("%v: exit code %d, want %d and %q:\n%s%s", args, got.code, code, words, got.out, got.notes)
	}
	isJSON := json.Valid([]byte(got.out))
	if asked := strings.Contains(strings.Join(args, " "), "--json"); asked && !isJSON {
		r.stand.t.Errorf("%v prints no JSON:\n%s", args, got.out)
	}
}
