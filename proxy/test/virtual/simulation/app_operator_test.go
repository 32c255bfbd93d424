package simulation

import (
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	judge "rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/world"
)

// maxMends is how often the operator acts on one ID. It is more than a schedule has faults for one order.
const maxMends = 8

// operator mends dead letters with the commands, as the manual says. Only the run's own goroutine uses it.
type operator struct {
	world   *simulation
	cases   map[string]*operatorCase // by ID
	actedAt time.Time
}

type operatorCase struct {
	noticed   time.Time // zero while no dead letter awaits the operator
	mends     int
	corrected bool
	closed    bool // its dead letters stay
}

func (o *operator) caseOf(id string) *operatorCase {
	if o.cases[id] == nil {
		o.cases[id] = &operatorCase{}
	}
	return o.cases[id]
}

// look mends at most one dead letter. It reports whether the operator has nothing left to do.
func (o *operator) look() (isIdle bool) {
	reaction := o.world.schedule.app.reaction
	if reaction == 0 {
		return true
	}

	isIdle = true
	for _, dead := range o.world.Broker.Messages(world.DeadLetterQueue) {
		c := o.caseOf(dead.ID)
		isSuperseded := c.corrected && !isValidOrder(dead.Body)
		if c.closed || isSuperseded || c.mends == maxMends {
			continue
		}

		isIdle = false
		if c.noticed.IsZero() {
			c.noticed = time.Now()
		}
		if time.Since(c.noticed) >= reaction && !o.world.hasFaultSince(time.Now()) {
			o.mend(dead, c)
			break
		}
	}
	return isIdle
}

// mend checks in the application only if the dead letter's reason asks for that, or if nothing else will.
func (o *operator) mend(dead fakebroker.Message, c *operatorCase) {
	reason := dead.Headers[republish.HeaderPrefix+"reason"]
	looksUp := o.world.schedule.policy == judge.Lookup
	mustCheck := reason == "unknown-outcome" || !looksUp
	isSaved, isRunning := o.world.app.stateOf(dead.ID)

	// An invalid order that the application refuses only after 10 seconds stays an unknown outcome, however often it is retried.
	isRetriedInVain := !isValidOrder(dead.Body) && c.mends >= maxMends/2

	switch {
	case mustCheck && isRunning: // looks again later
	case mustCheck && looksUp && !isSaved && o.world.hasWitness(time.Now()) && !isRetriedInVain:
		o.run(dead, "", "retry") // an invalid order returns as correctable
	case !isValidOrder(dead.Body):
		o.correct(dead, c)
	case reason == "conflict": // a duplicate of the original has overtaken the correction
		c.closed = true
	case mustCheck && isSaved:
		o.run(dead, "", "done", "--yes")
	default:
		o.run(dead, "", "retry")
	}
}

func (o *operator) correct(dead fakebroker.Message, c *operatorCase) {
	body := strings.Replace(string(dead.Body), invalidField, validField, 1)
	c.corrected = o.run(dead, body, "edit", "--yes", "--no-backup", "--file", "-")
	c.closed = !c.corrected // an unknown outcome can forbid the edit

	if c.corrected {
		o.world.count("corrected dead letters")
	}
}

// run applies an action to one dead letter, and reports whether that succeeded.
func (o *operator) run(dead fakebroker.Message, input, action string, options ...string) bool {
	w := o.world
	args := slices.Concat([]string{"dead-letters", action, world.Queue, nameOf(dead)}, options)
	result := w.StartCommand(world.Call{Args: args, Stdin: strings.NewReader(input)}).Wait()
	w.logf("OPERATOR runs %v for %s: exit code %d: %s%s", args, dead.ID, result.Code, result.Stdout, result.Stderr)

	c := o.caseOf(dead.ID)
	c.mends++
	c.noticed = time.Time{}
	o.actedAt = time.Now()

	w.count("runs of dead-letters " + action)
	return result.Code == 0
}

// nameOf returns the name that `dead-letters list` shows.
func nameOf(dead fakebroker.Message) string {
	delivery := &broker.Delivery{MessageId: dead.ID, Headers: dead.Headers, Body: dead.Body}
	identify := func(id.Envelope) string { return dead.ID }

	return letter.NameOf(republish.ReadDeadLetter(delivery, identify)).String()
}
