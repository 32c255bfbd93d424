package console

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
	"rabbitonce/proxy/internal/format"
)

// keptPlans bounds the memory for the names of confirmations that are open.
const keptPlans = 3

// verb is an action on several dead letters.
type verb struct{ name, ask, doing, did, effect string }

var (
	retry   = verb{"retry", "Retry %s", "Retrying %s", "Retried %s", "A retry puts a message back into its queue unchanged, and its attempts start again."}
	discard = verb{"discard", "Discard %s", "Discarding %s", "Discarded %s", "Only an export can bring a discarded message back, with rabbitonce dead-letters import."}
	done    = verb{
		"done", "Mark %s as done", "Marking %s as done", "Marked %s as done",
		"Do this only if the service has done the work. The success is recorded, so that duplicates are skipped.",
	}
	verbs = []verb{retry, discard, done}
)

func say(phrase string, n int) string { return fmt.Sprintf(phrase, format.Plural(n, "dead letter")) }

// plan is an action that waits for the operator's confirmation. It applies to these names, whatever arrives meanwhile.
type plan struct {
	id    string
	verb  verb
	queue *queue
	names deadletters.Names

	mu       sync.Mutex
	exported deadletters.Names // what the last complete download held; nil without one
	task     string            // the ID of the action, once it is confirmed
}

// plans holds the latest plans. It is safe for concurrent use.
type plans struct {
	mu  sync.Mutex
	all []*plan
}

func (ps *plans) add(p *plan) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.all = append(slices.Delete(ps.all, 0, max(len(ps.all)+1-keptPlans, 0)), p)
}

func (ps *plans) byID(id string) (*plan, error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if i := slices.IndexFunc(ps.all, func(p *plan) bool { return p.id == id }); i >= 0 {
		return ps.all[i], nil
	}
	return nil, answer.NotFoundError{Text: "newer confirmations have replaced this one, and nothing was changed: choose the dead letters again"}
}

// confirmation is the page that asks.
type confirmation struct {
	plan     string
	verb     verb
	queue    *queue
	count    int
	seen     int // how many the page before had; 0 if it does not say
	reading  deadletters.Reading
	overview deadletters.Overview // zero if the queue is too long for a second pass
	warning  string               // of a retry: see Queue.ReturnWarning
}

func (c *Console) showConfirmation(w http.ResponseWriter, r *http.Request) error {
	s, err := c.selectionOf(r)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(verbs, func(v verb) bool { return v.name == r.Form.Get("do") })
	if i < 0 {
		return answer.Usagef("there is no action %q: use the buttons of a list", r.Form.Get("do"))
	}
	seen, _ := strconv.Atoi(r.Form.Get("seen"))
	return c.show(w, r, "Counting the dead letters", func(ctx context.Context, watch deadletters.Watch) (view, error) {
		names, reading, err := s.letters.Select(ctx, s.Selector, watch)
		if err != nil {
			return nil, err
		}
		p := &plan{id: rand.Text(), verb: verbs[i], queue: s.queue, names: names}
		page := &confirmation{plan: p.id, verb: p.verb, queue: s.queue, count: len(names), seen: max(seen, len(s.Names)), reading: reading}
		if len(names) > 0 && reading.Read <= fewEnough {
			page.overview, err = s.letters.Groups(ctx, deadletters.Selector{Names: names}, watch)
		}
		if p.verb == retry {
			page.warning = s.letters.ReturnWarning(ctx)
		}
		c.plans.add(p)
		return page.screen, err
	})
}

func (c *confirmation) screen(*outcome) screen {
	s := screen{title: say(c.verb.ask, c.count) + "?", queue: c.queue.Name, trail: []g.Node{c.queue.link()}}
	if c.count == 0 {
		s.title = "These dead letters are not available"
		s.body = g.Group{
			heading(markWarning, s.title, g.If(!c.reading.Held, g.Text("They were handled, or dead-lettered again under new names."))),
			readingNotes(c.reading), h.P(h.Class("buttons"), button(c.queue.address(), "Back to the queue", "primary")),
		}
		return s
	}
	class := "primary"
	if c.verb == discard {
		class = "danger"
	}
	s.body = g.Group{
		heading(markAsk, s.title, g.Text(c.verb.effect)),
		g.If(c.seen > 0 && c.seen != c.count, note(fmt.Sprintf("the number has changed: the list that you saw had %s", format.Number(c.seen)))),
		readingNotes(deadletters.Reading{Held: c.reading.Held}),
		g.If(c.verb == retry, note(c.unknownOutcomes())),
		note(c.warning),
		g.If(c.overview.Total > 0, groupList(c.overview, nil)),
		h.Form(h.Class("card"), h.Method("post"), h.Action("/act"), hidden("plan", c.plan),
			g.If(c.verb == retry, rateField()),
			g.If(c.verb == discard, c.exportStep()),
			h.P(h.Class("buttons"), h.Button(h.ID("confirm"), h.Class(class), g.Text(say(c.verb.ask, c.count))), button(c.queue.address(), "Cancel", ""))),
	}
	return s
}

// unknownOutcomes warns of work that a retry can double, or is "".
func (c *confirmation) unknownOutcomes() string {
	const advice = ": the service may have done the work, so check there first"
	if c.overview.Total != c.count || c.overview.Ungrouped > 0 {
		return "any with the reason unknown-outcome are included" + advice
	}
	n := 0
	for _, group := range c.overview.Groups {
		if isUnknownOutcome(group.Reason) {
			n += group.Letters
		}
	}
	if n == 0 {
		return ""
	}
	return "the outcome of " + format.Plural(n, "message") + " is unknown" + advice
}

func rateField() g.Node {
	return h.P(h.Label(g.Text("At most "),
		h.Input(h.Type("number"), h.Name("rate"), h.Value(fmt.Sprint(deadletters.DefaultRate)), h.Min("1"), h.Max("100000"), h.Required()),
		g.Text(" per second")))
}

func (c *confirmation) exportStep() g.Node {
	return h.Div(h.ID("export"), h.Data("plan", c.plan),
		h.P(h.Class("buttons"), button(extend("/export", "plan", c.plan), "Download the export", "primary"),
			h.Small(h.Role("status"), g.Text("First save a copy, with every byte and header."))),
		h.P(h.Label(h.Input(h.Type("checkbox"), h.Name("unsaved"), h.Value("1")), g.Text(" Discard without an export"))))
}
