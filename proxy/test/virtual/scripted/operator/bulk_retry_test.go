package operator

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/simnet"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// bulkRetry starts a retry with options such as "reason=conflict", or of everything. The result waits for its JSON output,
// and for whether it has succeeded.
type bulkRetry func(w *world.World, r *world.Replica, options ...string) func() (output string, ok bool)

var bulkRetries = map[string]bulkRetry{
	"redrive": func(w *world.World, _ *world.Replica, options ...string) func() (string, bool) {
		return startWithOptions(w, []string{"redrive", world.Queue}, options)
	},
	"retry": func(w *world.World, _ *world.Replica, options ...string) func() (string, bool) {
		if len(options) == 0 {
			options = []string{"all"}
		}
		return startWithOptions(w, []string{"dead-letters", "retry", world.Queue}, options)
	},
	"route": func(_ *world.World, r *world.Replica, options ...string) func() (string, bool) {
		query := url.Values{}
		for _, option := range options {
			name, value, _ := strings.Cut(option, "=")
			query.Add(name, value)
		}

		response := r.AdminAsync("POST /queues/orders/redrive?" + query.Encode())
		return func() (string, bool) {
			for response().Status == 0 {
				time.Sleep(100 * time.Millisecond)
			}
			return response().Body, response().Status == http.StatusOK
		}
	},
}

func startWithOptions(w *world.World, args, options []string) func() (string, bool) {
	for _, option := range options {
		args = append(args, "--"+option)
	}

	running := w.StartCommand(world.Call{Args: append(args, "--json")})
	return func() (string, bool) {
		result := running.Wait()
		return result.Stdout + result.Stderr, result.Code == 0
	}
}

// withEachBulkRetry runs a test for both commands and the route, under the default policy unless options name another.
func withEachBulkRetry(t *testing.T, options world.Options, test func(*testing.T, *world.World, bulkRetry)) {
	settings := []string{"FORWARD_BRAKE_AFTER=0", "DEDUP_RETENTION=1h", "RETRY_MAX_AGE=30m"}
	options.Environ = append(settings, options.Environ...)
	for name, retry := range bulkRetries {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) { test(t, w, retry) })
	}
}

// leftOutOf returns the entries of left_out in the output of a retry: the count for each cause, and the options that
// select those dead letters.
func leftOutOf(t *testing.T, output string) (counts map[string]int, options []string) {
	counts = map[string]int{}
	_, rest, found := strings.Cut(output, `"left_out":`)
	if !found {
		return counts, nil
	}

	var entries []struct {
		Why, Option, Value string
		Letters            int
	}
	must.Succeed(t, json.NewDecoder(strings.NewReader(rest)).Decode(&entries))
	for _, entry := range entries {
		counts[entry.Why] = entry.Letters
		options = append(options, entry.Option+"="+entry.Value)
	}
	return counts, options
}

func groupKeys(w *world.World) string {
	groups := w.Command("dead-letters", "orders", "--json").Stdout

	var keys []string
	for _, match := range regexp.MustCompile(`"group": "(\w+)"`).FindAllStringSubmatch(groups, -1) {
		keys = append(keys, match[1])
	}
	return strings.Join(keys, ",")
}

func TestABulkRetryLeavesOutTheWorkOfACrash(t *testing.T) {
	withEachBulkRetry(t, world.Options{}, func(t *testing.T, w *world.World, retry bulkRetry) {
		w.Script("booked", world.Reply{Hang: true}, world.Reply{Status: 200})
		w.Script("invalid", world.Reply{Status: 422}, world.Reply{Status: 200})
		first := w.Start("first")
		w.Publish("booked", "invalid")
		time.Sleep(10 * time.Second)
		first.Kill()
		second := w.Start("second")
		time.Sleep(5 * time.Minute)

		output, ok := retry(w, second)()
		counts, express := leftOutOf(t, output)
		w.Want("the result", []any{ok, counts}, []any{true, map[string]int{"unknown-outcome": 1}})
		retry(w, second, "group="+groupKeys(w))()
		retry(w, second, "text=booked")()
		time.Sleep(5 * time.Minute)
		w.WantRequests("booked #1 unanswered", "invalid #1 422", "invalid #1 200")
		w.WantDeadLetters("booked unknown-outcome")

		_, ok = retry(w, second, express...)()
		time.Sleep(5 * time.Minute)
		w.Want("an express retry", []any{ok, len(w.Requests("booked"))}, []any{true, 2})
		w.WantFinished()
	})
}

// rejectThenResend leaves dead letters of these IDs, whose resends have succeeded.
func rejectThenResend(w *world.World, ids ...string) {
	w.Handle(world.Always(world.Reply{Status: 422}))
	w.Publish(ids...)
	time.Sleep(time.Minute)
	w.Handle(nil)
	w.Publish(ids...)
	time.Sleep(time.Minute)
}

func TestABulkRetryDoesNotRepeatASuccessfulResend(t *testing.T) {
	withEachBulkRetry(t, world.Options{}, func(t *testing.T, w *world.World, retry bulkRetry) {
		r := w.Start("first")
		rejectThenResend(w, "forgotten")
		time.Sleep(2 * time.Hour)
		rejectThenResend(w, "remembered")

		output, ok := retry(w, r)()
		counts, express := leftOutOf(t, output)
		w.Want("the result", []any{ok, counts}, []any{true, map[string]int{"old": 1}})
		for _, option := range []string{"reason=rejected", "group=" + groupKeys(w), "status=422", "since=7d", "until=1m"} {
			output, _ := retry(w, r, option)()
			counts, _ := leftOutOf(t, output)
			w.Want("left out with "+option, counts, map[string]int{"old": 1})
		}
		time.Sleep(time.Minute)
		w.WantDone("forgotten", "remembered")
		w.WantDeadLetters("forgotten rejected")

		retry(w, r, express...)()
		time.Sleep(time.Minute)
		w.WantDone("forgotten", "remembered", "forgotten")
	})
}

func TestWhatABulkRetryLeavesOutDependsOnThePolicy(t *testing.T) {
	all := []string{"conflict", "conflict-sent", "old", "rejected", "undated", "unknown-outcome"}
	for policy, c := range map[string]struct {
		settings []string
		leftOut  map[string]int
	}{
		"deadletter": {nil, map[string]int{"conflict": 1, "conflict-sent": 1, "old": 2, "unknown-outcome": 1}},
		"lookup":     {[]string{"FORWARD_LOOKUP_URL=http://service/orders/{id}"}, map[string]int{"conflict": 1, "conflict-sent": 1, "old": 2}},
		"retry":      {nil, map[string]int{"conflict": 1, "conflict-sent": 1}},
	} {
		t.Run(policy, func(t *testing.T) {
			options := world.Options{Environ: append(c.settings, "FORWARD_ON_UNKNOWN="+policy)}
			withEachBulkRetry(t, options, func(t *testing.T, w *world.World, retry bulkRetry) {
				w.Declare(world.DeadLetterQueue, nil)
				for _, id := range all {
					m := world.Message(id)
					m.Headers = amqp.Table{
						"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": id, "x-rabbitonce-dead-at": w.Began.Format(time.RFC3339),
					}
					maps.Copy(m.Headers, map[string]amqp.Table{
						"old":     {"x-rabbitonce-reason": "rejected", "x-rabbitonce-dead-at": "1999-01-01T00:00:00Z"},
						"undated": {"x-rabbitonce-reason": "rejected", "x-rabbitonce-dead-at": ""},
					}[id])
					w.PublishTo(world.DeadLetterQueue, m)
				}
				r := w.Start("first")
				time.Sleep(time.Minute)

				output, ok := retry(w, r)()
				counts, _ := leftOutOf(t, output)
				w.Want("the result", []any{ok, counts}, []any{true, c.leftOut})

				_, ok = retry(w, r, "id=conflict")()
				w.Want("an ID sends a conflict", ok, false)
				w.WantText("the summary", w.Command("redrive", world.Queue, "--id", "conflict").Stdout, "not found, or left out: conflict")
				_, ok = retry(w, r, "reason=conflict")()
				w.Want("its reason does", []any{ok, slices.Contains(story.IDsInQueue(w, world.DeadLetterQueue), "conflict")}, []any{true, false})
			})
		})
	}
}

// advisedOptions returns the options that the last notice of a retry advises, by their names.
func advisedOptions(t *testing.T, output string) map[string]string {
	_, options := leftOutOf(t, output)
	for _, advice := range regexp.MustCompile(`select them with --(.+) and your other`).FindAllStringSubmatch(output, -1) {
		options = append(options, strings.ReplaceAll(strings.ReplaceAll(advice[1], " --", "&"), " ", "="))
	}
	if len(options) == 0 {
		t.Fatalf("no advice in: %s", output)
	}

	advised := map[string]string{}
	for option := range strings.SplitSeq(options[len(options)-1], "&") {
		name, value, _ := strings.Cut(option, "=")
		advised[name] = value
	}
	return advised
}

func TestABulkRetryKeepsTheOrderOfAnOrderedQueue(t *testing.T) {
	const old, recent = 2 * time.Hour, time.Minute
	type deadLetter struct {
		reason string
		age    time.Duration
	}
	ids := []string{"created", "paid", "shipped"}

	for name, deadLetters := range map[string][]deadLetter{
		"an old one":         {{"rejected", old}, {"rejected", recent}, {"rejected", recent}},
		"an unknown outcome": {{"rejected", recent}, {"unknown-outcome", recent}, {"rejected", recent}},
		"a conflict":         {{"rejected", recent}, {"conflict", recent}, {"unknown-outcome", recent}},
		"an old unknown one": {{"rejected", old}, {"unknown-outcome", old}, {"rejected", recent}},
	} {
		t.Run(name, func(t *testing.T) {
			options := world.Options{Environ: []string{"ORDERING=queue", "FORWARD_ON_UNKNOWN=deadletter"}}
			withEachBulkRetry(t, options, func(t *testing.T, w *world.World, retry bulkRetry) {
				w.Declare(world.DeadLetterQueue, nil)
				for i, dead := range deadLetters {
					m := world.Message(ids[i])
					m.Headers = amqp.Table{
						"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": dead.reason,
						"x-rabbitonce-dead-at": w.Began.Add(-dead.age).Format(time.RFC3339),
					}
					w.PublishTo(world.DeadLetterQueue, m)
				}
				r := w.Start("first")
				time.Sleep(time.Minute)

				output, ok := retry(w, r)()
				w.Want("the result", []any{ok, story.IDsInQueue(w, world.DeadLetterQueue)}, []any{false, ids})
				w.WantText("the refusal", output, "nothing was retried", "ORDERING")
				must.Omit(t, output, "retry it by its name")

				// The work of all is missing, and the operator follows the advice.
				filters := map[string]string{}
				for try := 0; !ok && try < 3; try++ {
					maps.Copy(filters, advisedOptions(t, output))

					var options []string
					for name, value := range filters {
						options = append(options, name+"="+value)
					}
					output, ok = retry(w, r, options...)()
				}

				_, ok = retry(w, r)()
				time.Sleep(time.Minute)
				w.Want("a retry of the rest succeeds", ok, true)

				var sent []string
				for _, request := range w.Requests() {
					sent = append(sent, request.ID)
				}
				w.Want("the requests", sent, ids)
			})
		})
	}
}

// cutNewLegs cuts the connections to the broker that were opened after those in before.
func cutNewLegs(w *world.World, before []*simnet.Leg) {
	for _, leg := range w.Net.Legs("", world.BrokerAddress) {
		if !slices.Contains(before, leg) {
			leg.Cut()
		}
	}
}

func TestARetryThatIsRepeatedAfterALostConfirmSendsOnce(t *testing.T) {
	slowConfirms := world.Options{Broker: fakebroker.Options{CommitTime: func() time.Duration { return 500 * time.Millisecond }}}

	for _, selection := range [][]string{nil, {"id=a"}, {"id=a", "reason=unknown-outcome"}, {"reason=unknown-outcome"}} {
		t.Run(fmt.Sprint(selection), func(t *testing.T) {
			withEachBulkRetry(t, slowConfirms, func(t *testing.T, w *world.World, retry bulkRetry) {
				firstReply := world.Reply{Drop: true}
				if selection == nil {
					firstReply = world.Reply{Status: 422}
				}
				w.Script("a", firstReply, world.Reply{Drop: true}, world.Reply{Status: 200})
				r := w.Start("first")
				w.Publish("a")
				time.Sleep(5 * time.Minute)

				before := w.Net.Legs("", world.BrokerAddress)
				wait := retry(w, r, selection...)
				w.Await("the broker has the copy", func() bool { return w.Broker.Uncommitted() > 0 })
				cutNewLegs(w, before)

				output, ok := wait()
				w.Want("it has succeeded", ok, false)
				w.WantText("the output", output, "may-be-sent", "the message a may have been sent")
				must.Omit(t, output, "stays where it is", "can be run again", "connecting again")
				w.Want("it advises a bound for the next run", strings.Contains(output, "until 2000-01-01T00:05:"), selection != nil)

				for range 2 {
					time.Sleep(5 * time.Minute)
					retry(w, r, selection...)()
				}
				time.Sleep(5 * time.Minute)
				w.Want("requests", len(w.Requests("a")), 2)
				w.Want("dead letters", len(w.Broker.Messages(world.DeadLetterQueue)), 2)
			})
		})
	}
}

// Whenever the connection is cut, each dead letter is counted rightly, or is named as unconfirmed.
func TestCountsAreTrueAfterALostAck(t *testing.T) {
	const n = 6

	for _, kind := range []string{"classic", "quorum"} {
		for _, action := range [][]string{{"discard", "--yes", "--no-backup"}, {"retry", "--rate", "0"}} {
			t.Run(kind+" "+action[0], func(t *testing.T) {
				lostAcks := 0
				for delay := range 25 {
					world.RunSerially(t, world.Options{}, func(t *testing.T, w *world.World) {
						w.Declare(world.DeadLetterQueue, amqp.Table{"x-queue-type": kind})
						story.FillDeadLetterQueue(w, n)

						running := w.StartCommand(world.Call{Args: slices.Concat([]string{"dead-letters"}, action, []string{"orders", "--all", "--json"})})
						for len(w.Broker.Messages(world.DeadLetterQueue)) == n {
							time.Sleep(50 * time.Microsecond)
						}
						time.Sleep(time.Duration(delay) * 70 * time.Microsecond)
						cutNewLegs(w, nil)

						var result struct {
							Changed     int
							Unconfirmed []struct{ ID, State string }
						}
						must.Succeed(t, json.Unmarshal([]byte(running.Wait().Stdout), &result))
						time.Sleep(time.Second)

						left := story.IDsInQueue(w, world.DeadLetterQueue)
						handled := n - len(left)
						for _, dead := range result.Unconfirmed {
							isListed := slices.Contains(left, dead.ID)
							if dead.State == "sent-may-stay" && isListed {
								handled++
							}
							if dead.State == "may-be-removed" && !isListed {
								handled--
							}
							if dead.State != "may-be-sent" && isListed {
								lostAcks++
							}
						}
						w.Want(fmt.Sprint("the count after the delay ", delay), result.Changed, handled)
					})
				}

				if lostAcks == 0 {
					t.Error("no ack was lost")
				}
			})
		}
	}
}

func TestListsShowWhichDeadLettersHaveSucceededSince(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_BRAKE_AFTER=0"}}, func(t *testing.T, w *world.World) {
		w.Start("first")
		rejectThenResend(w, "resent")
		w.Script("invalid", world.Reply{Status: 422})
		w.Publish("invalid")
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "resent", Body: []byte("another event")})
		time.Sleep(time.Minute)

		list := w.Command("dead-letters", "list", "orders").Stdout
		w.Want("marked in the list", strings.Count(list, "(succeeded since)"), 1)
		w.WantText("the list", list, "422     resent (succeeded since)")
		w.WantText("the groups", w.Command("dead-letters", "orders").Stdout, "SUCCEEDED", "1 dead letter(s) have succeeded since")

		w.SetStoreDown(true)
		withoutStore := w.Command("dead-letters", "list", "orders")
		w.Want("the exit code without the store", withoutStore.Code, 0)
		w.WantText("the note", withoutStore.Stderr, "could not tell which have succeeded since")
		w.SetStoreDown(false)

		// Before a rollback, this leaves only those that another consumer can take.
		w.Command("redrive", "orders", "--reason", "rejected,attempts-exhausted")
		time.Sleep(time.Minute)
		w.WantDone("resent")
		w.WantDeadLetters("invalid rejected", "resent conflict")
	})
}

func TestTheStepsForAnUnknownOutcomeRefuseAnIDOfTwoEvents(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		for _, body := range []string{"paid", "shipped"} {
			w.PublishTo(world.DeadLetterQueue, amqp.Publishing{MessageId: "a", Body: []byte(body), Headers: amqp.Table{
				"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": "unknown-outcome",
			}})
		}

		for _, step := range []string{"retry", "done --yes", "discard --yes --no-backup"} {
			result := w.Command(strings.Fields("dead-letters " + step + " orders --id a --reason unknown-outcome")...)
			w.Want(step+" fails", result.Code != 0, true)
			w.WantText(step, result.Stderr, "different events", "name")
			w.WantQueue(world.DeadLetterQueue, 2, 0)
		}

		w.Want("a retry by name", w.Command("dead-letters", "retry", "orders", story.DeadLetterNames(w)[0]).Code, 0)
		w.WantQueue(world.Queue, 1, 0)
	})
}
