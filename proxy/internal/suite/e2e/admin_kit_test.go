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
	r.stand.Helper()
	line, err := r.Logs.Wait(r.stand.Ctx, func(l testkit.LogLine) bool { return l.Message() == "started" })
	r.stand.Must(err)
	return fmt.Sprint(line.Fields["admin"])
}

// order asks the admin listener.
func (r *replica) order(method, path string) (status int, body string) {
	r.stand.Helper()
	request, err := http.NewRequestWithContext(r.stand.Ctx, method, "http://"+r.adminAddr()+path, http.NoBody)
	r.stand.Must(err)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	r.stand.Must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	r.stand.Must(err)
	return response.StatusCode, string(text)
}

// does is order, and wants 200.
func (r *replica) does(method, path string) string {
	r.stand.Helper()
	status, body := r.order(method, path)
	if status != http.StatusOK {
		r.stand.Fatalf("%s %s answers %d: %s", method, path, status, body)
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

// givenBack waits until the queue has n messages that are ready. A quorum queue counts a consumer that was cancelled for as long as it has deliveries that
// are not settled.
func (s *stand) givenBack(n int) {
	s.Helper()
	s.Until(fmt.Sprintf("%d messages are back", n), func() (bool, error) {
		ready, _, err := s.Client.Depth(s.Queue)
		return ready == n, errors.Join(err, fmt.Errorf("%d ready", ready))
	})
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
	c := exec.CommandContext(r.stand.Ctx, shared.Binary.Path, args...)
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
		r.stand.Fatal(err)
	}
	got := commanded{code: c.ProcessState.ExitCode(), out: out.String(), notes: notes.String()}
	if strings.Contains(got.notes, "DATA RACE") || strings.Contains(got.notes, "panic:") {
		r.stand.Errorf("the command has a fault:\n%s", got.notes)
	}
	return got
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
