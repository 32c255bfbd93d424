//go:build stacks

package browser

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

var manyLetters = flag.Int("console.letters", 300, "how many dead letters of 1 KiB the console reads")

// TestConsoleWithManyLetters follows a long action and cancels it. With -v it prints the time for the groups, and the memory.
func TestConsoleWithManyLetters(t *testing.T) {
	t.Parallel()
	f := fixture.New(t)
	client := f.Dial(shared.Broker.URL)
	f.Must(client.DeclareClassic("imports", nil))
	f.Must(client.DeclareClassic("imports.dead", nil))
	var batch []amqp.Publishing
	for n := range *manyLetters {
		batch = append(batch, amqp.Publishing{MessageId: fmt.Sprint("row-", n), Body: []byte(strings.Repeat("x", 1024)), Headers: amqp.Table{
			"x-rabbitonce-queue": "imports", "x-rabbitonce-reason": "rejected", "x-rabbitonce-status": int64(400 + n%3),
			"x-rabbitonce-response": fmt.Sprintf("row %d is invalid", n), "x-rabbitonce-dead-at": time.Now().Format(time.RFC3339),
		}})
		if len(batch) == 500 || n == *manyLetters-1 {
			f.Must(client.PublishTo(f.Ctx, "imports.dead", batch...))
			batch = nil
		}
	}
	o := startConsole(t, startChromium(t), map[string]string{
		"RABBITMQ_URL": shared.Broker.URL, "REDIS_URL": shared.Redis.URL, "QUEUES": "imports", "FORWARD_URL": "http://service.invalid/",
		"FORWARD_ON_UNKNOWN": "retry", // no replica has used the store, so the default would leave all out as old
	})
	began := time.Now()
	o.choose("imports")
	t.Logf("the groups took %v", time.Since(began).Round(time.Second/10))
	must.Contain(t, o.seeAt("many", desk).Text, "3 causes")
	o.choose("Retry all")
	o.holds(`document.querySelector("[name=rate]").value = 1`)
	o.tabTo("Retry ")
	o.press("Enter", 0)
	o.await(`document.querySelector("#task progress")?.value >= 3`)
	o.seeAt("progress", night)
	must.Contain(t, o.seeAt("progress", desk).Text, "Retrying", "handled")
	o.choose("Cancel")
	retried, _, err := client.Depth("imports")
	f.Must(err)
	must.Contain(t, o.seeAt("cancelled", desk).Text, fmt.Sprintf("Retried %d dead letters", retried), "Cancelled: nothing is lost")
	f.Eventually("the others stay", func() error {
		if left, _, err := client.Depth("imports.dead"); err != nil || left+retried != *manyLetters {
			return fmt.Errorf("%d are left and %d retried: %w", left, retried, err)
		}
		return nil
	})
	o.browser.quiet(t, o.url)

	memory, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", o.program.PID()))
	f.Must(err)
	kib := func(field string) int {
		n, _ := strconv.Atoi(regexp.MustCompile(field + `:\s*(\d+)`).FindStringSubmatch(string(memory))[1])
		return n
	}
	peak := kib("VmHWM") - kib("RssFile") // a sidecar shares the program's file
	if t.Logf("at most %d KiB, and %d KiB of the program's file", peak, kib("RssFile")); peak > 32<<10 {
		t.Errorf("the console took %d KiB", peak)
	}
}
