//go:build e2e

package rollouts

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// ending is what a script can rely on after a command.
type ending struct {
	line   string
	code   int
	fields []string // of its JSON
	output string
}

func TestWeeklyCommandLinesEndAsInThePreviousRelease(t *testing.T) {
	t.Parallel()
	var released, present []ending

	passed := t.Run("run", func(t *testing.T) {
		t.Run("released", func(t *testing.T) {
			t.Parallel()
			released = runCommandLines(t, fixture.BuildCommit(t, testkit.ReleasedCommit))
		})
		t.Run("present", func(t *testing.T) {
			t.Parallel()
			present = runCommandLines(t, fixture.Shared.Binary)
		})
	})
	if !passed {
		return
	}

	for i, want := range released {
		t.Logf("exit code %d, %d fields: %s", want.code, len(want.fields), want.line)

		got := present[i]
		missing := slices.DeleteFunc(slices.Clone(want.fields), func(field string) bool { return slices.Contains(got.fields, field) })
		if got.code != want.code || len(missing) > 0 {
			t.Errorf("%s: exit code %d, want %d; missing fields: %q\n%s\nThe release printed:\n%s",
				got.line, got.code, want.code, missing, got.output, want.output)
		}
	}
}

// runCommandLines runs the lines of testdata beside a replica of the same program.
func runCommandLines(t *testing.T, binary *testkit.Binary) (endings []ending) {
	const requestTimeout = 20 * time.Second

	d := fixture.NewDeployment(t, fixture.ForPrefix("unsure", testkit.Action{Close: true}))

	// On a busy machine, a hundred commands outlast the usual time limit.
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	d.Ctx = ctx

	r := d.StartBinary(binary, fixture.Env{"FORWARD_ON_UNKNOWN": "deadletter", "FORWARD_TIMEOUT": requestTimeout.String()})
	r.WarmUp()
	d.Publish("first", "unsure")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 1)
	r.WaitLog("settled", "id", "first")
	d.Service.Behave(fixture.ForPrefix("order", testkit.Action{Status: http.StatusBadRequest, Body: []byte("no such customer")}))
	d.Publish(strings.Fields("order-1 order-2 order-3 order-4 order-5 order-6 order-7 order-8 order-9")...)
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, 9)

	// Until the deadline of its request, the record of the unknown outcome has one more field.
	time.Sleep(requestTimeout + 2*time.Second)

	folder := t.TempDir()
	d.Must(os.WriteFile(filepath.Join(folder, "shop.env"), []byte("LOG_LEVEL=info\n"), 0o600))
	d.Must(os.WriteFile(filepath.Join(folder, "body.json"), []byte(`{"corrected":true}`), 0o600))
	// Under this policy, a retry leaves no unknown outcome out.
	settings := d.Settings(fixture.RetryPolicy, r.AdminEnv(), fixture.Env{"HEALTH_ADDR": strings.TrimPrefix(r.HealthURL, "http://")})

	lines, err := os.ReadFile("testdata/command_lines.txt")
	d.Must(err)
	for _, line := range regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(string(lines), -1) {
		args := strings.Fields(line)
		for i, arg := range args {
			if arg == "orders" || arg == "orders.dead" {
				args[i] = strings.Replace(arg, "orders", d.Queue, 1)
			}
		}

		var stdout, stderr strings.Builder
		command := d.Process(settings, binary.Path, args...)
		command.Dir, command.Stdout, command.Stderr = folder, &stdout, &stderr
		_ = command.Run() // the exit code tells

		must.Omit(t, stderr.String(), "DATA RACE", "panic:")
		endings = append(endings, ending{line, command.ProcessState.ExitCode(), fieldsOf(stdout.String()), stdout.String() + stderr.String()})
	}
	return endings
}

// fieldsOf returns the fields of all JSON objects in an output, two levels deep. It leaves out those of a queue's status,
// which come and go with time.
func fieldsOf(output string) []string {
	fields := map[string]bool{}
	decoder := json.NewDecoder(strings.NewReader(output))

	for {
		var object map[string]any
		if decoder.Decode(&object) != nil {
			return slices.Sorted(maps.Keys(fields))
		}

		for name, value := range object {
			fields[name] = true
			if name == "queue" || name == "queues" {
				continue
			}

			elements, isList := value.([]any)
			if !isList {
				elements = []any{value}
			}
			for _, element := range elements {
				inner, _ := element.(map[string]any)
				for innerName := range inner {
					fields[name+"."+innerName] = true
				}
			}
		}
	}
}
