//go:build e2e

package deadletters

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
)

var operatorSteps = flag.Int("operators.steps", 12, "how many commands each of two operators runs")

// Two operators read at once, and their commands are interrupted at random. Only a kill may leave a copy.
// A kill uses up a delivery, so there are no kills under a delivery limit.
func TestTwoOperatorsChangeNothing(t *testing.T) {
	t.Parallel()

	t.Run("interrupts", func(t *testing.T) {
		t.Parallel()
		forBothDeadLetterQueues(t, func(d *fixture.Deployment) {
			copies := lookAsTwoOperators(d, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
			must.Equal(d, "copies", 0, copies)
		})
	})

	t.Run("kills", func(t *testing.T) {
		t.Parallel()
		d := fixture.NewDeployment(t, nil)
		if d.HasDefaultLimit() {
			d.Redeclare(d.Dead, d.Client.DeclareQuorum, amqp.Table{"x-delivery-limit": int64(-1)})
		}

		t.Logf("%d copies", lookAsTwoOperators(d, syscall.SIGINT, syscall.SIGKILL, syscall.SIGKILL))
	})
}

// lookAsTwoOperators wants every dead letter unchanged after both have looked. It returns the number of extra copies.
func lookAsTwoOperators(d *fixture.Deployment, signals ...syscall.Signal) int {
	want := publishVariedDeadLetters(d, 150)

	seed := testseed.Get(d)

	var operators sync.WaitGroup
	for operator := range uint64(2) {
		random := rand.New(rand.NewPCG(seed, operator))
		operators.Go(func() { lookAtRandom(d, random, signals) })
	}
	operators.Wait()

	d.Until("all dead letters are back", func() (bool, error) {
		ready, consumers, err := d.Client.Depth(d.Dead)
		return consumers == 0 && ready >= len(want), err
	})
	d.WantReady(d.Queue, 0)

	left := d.Drain(d.Dead)
	seen := map[string]bool{}
	for _, delivery := range left {
		seen[delivery.MessageId] = true
		must.Equal(d, delivery.MessageId, want[delivery.MessageId], asPublished(delivery), cmpopts.EquateEmpty())
	}

	must.Equal(d, "different dead letters", len(want), len(seen))
	return len(left) - len(want)
}

// publishVariedDeadLetters publishes dead letters with every type of header and every property that a
// replica or the broker leaves on them. It returns them by ID.
func publishVariedDeadLetters(d *fixture.Deployment, count int) map[string]amqp.Publishing {
	byID := map[string]amqp.Publishing{}
	var all []amqp.Publishing

	for i, id := range fixture.IDs("order", count) {
		dead := fixture.EveryProperty(id)
		dead.Headers = fixture.NewDeadLetter(d.Queue, id, fixture.HeaderValues()).Headers
		dead.Priority = uint8(i % 10)
		dead.Expiration = ""

		byID[id] = dead
		all = append(all, dead)
	}

	d.PlantDeadLetters(all...)
	return byID
}

// asPublished removes the counters of deliveries.
func asPublished(delivery amqp.Delivery) amqp.Publishing {
	message := fixture.PublishingOf(delivery)
	for _, name := range []string{"x-delivery-count", "x-acquired-count"} {
		delete(message.Headers, name)
	}

	return message
}

// lookAtRandom runs commands that must change nothing. Two of three get a signal, at a random moment within the time
// that the last undisturbed command took.
func lookAtRandom(d *fixture.Deployment, random *rand.Rand, signals []syscall.Signal) {
	var usualTime time.Duration

	for step := range *operatorSteps {
		id := fmt.Sprint("order-", 1+random.IntN(100))
		choices := [][]string{
			{"groups"}, {"list"}, {"list", "--text", id}, {"show", "--id", id}, {"edit", "--id", id}, {"discard", "--all"},
		}
		choice := choices[random.IntN(len(choices))]
		editor := []string{"true", "false"}[random.IntN(2)]

		args := append([]string{"dead-letters", choice[0], d.Queue}, choice[1:]...)
		settings := d.Settings(fixture.Env{"ADMIN_ADDR": "none", "EDITOR": editor, "TMPDIR": d.TempDir()})
		command := d.Process(settings, fixture.Shared.Binary.Path, args...)
		var notes bytes.Buffer
		command.Stderr = &notes

		began := time.Now()
		if err := command.Start(); err != nil {
			d.Error(err)
			return
		}

		if step%3 == 0 {
			_ = command.Wait()
			usualTime = time.Since(began)
		} else {
			signal := signals[random.IntN(len(signals))]
			delay := time.Duration(random.Float64() * float64(usualTime))
			timer := time.AfterFunc(delay, func() { signalTwice(command.Process, signal) })
			_ = command.Wait()
			timer.Stop()
		}

		d.Logf("%v: %v: %s", choice, command.ProcessState, &notes)
		must.Omit(d, notes.String(), "DATA RACE", "panic:")
		if command.ProcessState.ExitCode() == 2 {
			d.Errorf("%v is invalid", choice)
		}
	}
}

// signalTwice sends a signal as a closing terminal or an impatient operator does.
func signalTwice(process *os.Process, signal syscall.Signal) {
	_ = process.Signal(signal)
	time.Sleep(5 * time.Millisecond) // two pending signals would be merged
	_ = process.Signal(signal)
}
