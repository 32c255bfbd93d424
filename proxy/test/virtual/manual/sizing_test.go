package manual

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

const sizingPage = "docs/5-reference/sizing.md"

var searchingForTheMark = []string{
	"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search?q={mark}", "FORWARD_LOOKUP_TEXT={mark}",
	"FORWARD_HEADERS=X-Mark: {mark}", "FORWARD_HEALTH_PATH=/health",
}

// slowShop has no inbox. It works off every request, also one whose caller has left.
type slowShop struct {
	work      time.Duration
	timeLimit time.Duration // rolls a request back; 0 is none

	mu         sync.Mutex
	idleFrom   []time.Time // for each worker
	unlockedAt time.Time
	orders     []world.Request
}

func openShop(w *world.World, workers int, work, timeLimit time.Duration) *slowShop {
	shop := &slowShop{work: work, timeLimit: timeLimit, idleFrom: make([]time.Time, workers)}
	w.Handle(shop.order)
	w.HandleGet(shop.search)
	return shop
}

func latestOf(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func (s *slowShop) order(r world.Request) world.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()

	slices.SortFunc(s.idleFrom, time.Time.Compare)
	start := latestOf(time.Now(), s.idleFrom[0])
	end := latestOf(start, s.unlockedAt).Add(s.work)

	if s.timeLimit > 0 && end.Sub(start) > s.timeLimit {
		s.idleFrom[0] = start.Add(s.timeLimit)
		return world.Reply{Status: http.StatusInternalServerError, Delay: time.Until(s.idleFrom[0])}
	}

	s.idleFrom[0] = end
	r.Ended = end
	s.orders = append(s.orders, r)
	return world.Reply{Status: http.StatusNoContent, Delay: time.Until(end)}
}

// search lists the orders with a mark, once they are committed.
func (s *slowShop) search(r world.Request) world.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()

	_, mark, _ := strings.Cut(r.Path, "?q=")
	for _, order := range s.orders {
		if order.Header.Get("X-Mark") == mark && order.Ended.Before(time.Now()) {
			return world.Reply{Body: mark}
		}
	}
	return world.Reply{}
}

func (s *slowShop) lockFor(length time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.unlockedAt = time.Now().Add(length)
}

// wantBooked wants an order for each of so many messages, and says whether some must be there twice.
func (s *slowShop) wantBooked(w *world.World, messages int, someTwice bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	ids := map[string]bool{}
	for _, order := range s.orders {
		ids[order.ID] = true
	}

	w.Want("messages with an order", len(ids), messages)
	w.Want("some are booked twice", len(s.orders) > len(ids), someTwice)
}

// exampleSettings returns the indented settings in a section.
func exampleSettings(t *testing.T, page, heading string) (settings []string) {
	section := doctest.Section(t, page, heading)
	for _, match := range regexp.MustCompile(`(?m)^    ([A-Z_]+=\S+)$`).FindAllStringSubmatch(section, -1) {
		settings = append(settings, match[1])
	}
	return settings
}

func TestTheSizingExampleHasUnknownOutcomesOnlyWithoutItsSettings(t *testing.T) {
	const perQueue = 8
	queues := []string{world.Queue, "refunds"}

	for name, c := range map[string]struct {
		settings    []string
		deadLetters bool
		repeats     bool
	}{
		"the defaults":       {deadLetters: true},
		"retry":              {settings: []string{world.RetryUnknown}, repeats: true},
		"the shown settings": {settings: exampleSettings(t, sizingPage, "## Settings that avoid repeats")},
	} {
		// A prefetch of 4 spreads so few messages over both replicas.
		environ := append([]string{"QUEUES=" + strings.Join(queues, ","), "PREFETCH=4"}, c.settings...)

		world.RunCase(t, name, world.Options{Environ: environ}, func(_ *testing.T, w *world.World) {
			shop := openShop(w, 9, 50*time.Second, 0)
			w.Start("first")
			second := w.Start("second")
			time.Sleep(time.Second)

			for _, queue := range queues {
				for _, id := range world.IDs(queue, perQueue) {
					w.PublishTo(queue, amqp.Publishing{MessageId: id, Body: []byte(id)})
				}
			}

			if !c.deadLetters && !c.repeats { // they must also cover a restart of the store, and a deploy
				time.Sleep(time.Second)
				w.SetStoreDown(true)
				time.Sleep(45 * time.Second)
				w.SetStoreDown(false)

				time.Sleep(10 * time.Second)
				second.Stop()
			}

			w.Until(20 * time.Minute)
			shop.wantBooked(w, len(queues)*perQueue, c.repeats)

			deadLetters := len(w.Broker.Messages(world.DeadLetterQueue)) + len(w.Broker.Messages("refunds.dead"))
			w.Want("there are dead letters", deadLetters > 0, c.deadLetters)
		})
	}
}

func TestEachTimeoutForALongLockPreventsADoubleBooking(t *testing.T) {
	const lock = 8 * time.Minute

	rows := regexp.MustCompile("`(\\d+s)` \\|\n").FindAllStringSubmatch(doctest.Section(t, sizingPage, "### Long locks"), -1)
	must.Equal(t, "rows with a timeout", 3, len(rows))
	withTimeLimit, withSearch, withNeither := rows[0][1], rows[1][1], rows[2][1]
	retry := []string{world.RetryUnknown}
	resendingSearch := append([]string{"ORDERING=queue"}, searchingForTheMark...) // any other leaves a dead letter

	for name, c := range map[string]struct {
		timeout   string
		timeLimit time.Duration
		settings  []string
		repeats   bool
	}{
		"a time limit":                     {timeout: withTimeLimit, timeLimit: 90 * time.Second, settings: retry},
		"a time limit and a search":        {timeout: withTimeLimit, timeLimit: 90 * time.Second, settings: resendingSearch},
		"a search":                         {timeout: withSearch, settings: searchingForTheMark},
		"a search that resends":            {timeout: withSearch, settings: resendingSearch},
		"neither":                          {timeout: withNeither, settings: retry},
		"neither, by default":              {timeout: withNeither},
		"a time limit that stops nothing":  {timeout: withTimeLimit, settings: resendingSearch, repeats: true},
		"the search's timeout, without it": {timeout: withSearch, settings: retry, repeats: true},
	} {
		environ := append([]string{"FORWARD_TIMEOUT=" + c.timeout}, c.settings...)

		world.RunCase(t, name, world.Options{Environ: environ}, func(_ *testing.T, w *world.World) {
			shop := openShop(w, 5, time.Second, c.timeLimit)
			w.Start("first")
			w.Publish("before-the-lock")
			time.Sleep(time.Minute)

			shop.lockFor(lock)
			ids := world.IDs("order", 6)
			w.Publish(ids...)
			w.Until(30 * time.Minute)

			shop.wantBooked(w, 1+len(ids), c.repeats)
			w.WantFinished()
		})
	}
}
