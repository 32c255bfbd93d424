package broker

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// access is a permission of RabbitMQ, which is a pattern of names for each user and vhost
// (https://www.rabbitmq.com/docs/access-control#authorisation).
type Access string

const (
	AccessConfigure Access = "configure"
	AccessWrite     Access = "write"
	AccessRead      Access = "read"
	// accessOfWaitQueue is what declaring a queue with a dead-letter exchange takes beside writing to that exchange.
	accessOfWaitQueue Access = "configure and read"
)

// accessToDeclare is what declaring a queue with these arguments takes on the queue itself.
func AccessToDeclare(arguments Table) Access {
	if _, ok := arguments["x-dead-letter-exchange"]; ok {
		return accessOfWaitQueue
	}
	return AccessConfigure
}

// defaultExchange is how permissions name the exchange without a name.
const defaultExchange = "amq.default"

// grants are the names that a user has to have each permission on, so that a process can do all that it may have to.
type grants struct {
	configure, write, read []string

	letters []string // the dead-letter queues, which only redrive reads
}

// neededGrants lists what the process may do: consume its queues; publish to the default exchange; declare dead-letter
// and wait queues, which takes reading from a wait queue too, since it has a dead-letter exchange; and declare the
// source queues if RABBITMQ_DECLARE says so.
func NeededGrants(cfg *config.Config) grants {
	g := grants{write: []string{defaultExchange}}
	for _, q := range cfg.Queues {
		g.read = append(g.read, q.Name)
		if cfg.RabbitMQDeclare {
			g.configure = append(g.configure, q.Name)
		}
		if q.DeadLetterQueue != "" { // there is none with DEADLETTER_MODE=reject
			g.configure, g.letters = append(g.configure, q.DeadLetterQueue), append(g.letters, q.DeadLetterQueue)
		}
		if q.Ordering.Enabled() { // nothing goes through wait queues
			continue
		}
		for _, step := range config.WaitSteps(q.Retry.Backoff, q.Retry.Hold) {
			wait := config.WaitQueueName(q.Name, step)
			g.configure, g.read = append(g.configure, wait), append(g.read, wait)
		}
	}
	return g
}

// redriving adds what redrive takes: to read the dead letters of every queue, and of this one.
func (g grants) Redriving(from string) grants {
	g.read = slices.Concat(g.read, g.letters, []string{from})
	return g
}

// command is the line that grants all of it.
func (g grants) Command(vhost, user string) string {
	words := []string{"rabbitmqctl", "set_permissions", "-p", vhost, user, Pattern(g.configure), Pattern(g.write), Pattern(g.read)}
	for i := range words[3:] {
		words[3+i] = answer.ShellQuote(words[3+i])
	}
	return strings.Join(words, " ")
}

// pattern matches exactly these names. It matches none, and so grants nothing, when there are none.
func Pattern(names []string) string {
	quoted := make([]string, 0, len(names))
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			quoted = append(quoted, regexp.QuoteMeta(name))
		}
		seen[name] = true
	}
	if len(quoted) == 1 {
		return "^" + quoted[0] + "$"
	}
	return "^(" + strings.Join(quoted, "|") + ")$"
}

// refusal is what the broker says when a permission is missing.
type refusal struct {
	needed      Access
	name        string // of the queue or exchange; "" when the vhost itself is refused
	vhost, User string
}

var (
	refusedResource = regexp.MustCompile(`(?s)(?:(configure|write|read) )?access to (queue|exchange) '(.*)' in vhost '(.*)' refused for user '(.*)'`)
	refusedVhost    = regexp.MustCompile(`(?s)access to vhost '(.*)' refused for user '(.*)'`)
)

// parseRefusal reads the broker's words. needed is the permission that the operation takes on a queue, if it is known;
// brokers from 3.12 on say which one is missing. An exchange is only ever written to.
func parseRefusal(words string, needed Access) *refusal {
	if m := refusedResource.FindStringSubmatch(words); m != nil {
		r := &refusal{needed: needed, name: m[3], vhost: m[4], User: m[5]}
		switch {
		case m[1] == string(AccessConfigure) && needed != "":
			// It is looked at first: what else is needed may lack too. And 4.3 says it to who may do nothing with a queue
			// and only asks for it, which any permission would allow.
		case m[1] != "":
			r.needed = Access(m[1])
		case m[2] == "exchange":
			r.needed = AccessWrite
		}
		return r
	}
	if m := refusedVhost.FindStringSubmatch(words); m != nil {
		return &refusal{vhost: m[1], User: m[2]}
	}
	return nil
}

// remedy names the one pattern that is missing.
func (r *refusal) remedy() string {
	switch {
	case r == nil:
		return "grant the user the permission named here"
	case r.name == "":
		return fmt.Sprintf("the user %s has no permissions in the vhost %s: grant them", r.User, r.vhost)
	}
	return r.grant([]string{r.name})
}

func (r *refusal) grant(names []string) string {
	return fmt.Sprintf("grant the user %s in the vhost %s: %s %s", r.User, r.vhost, r.needed, Pattern(names))
}

// refusals are what the broker refuses one user, those of one permission together.
type Refusals []refusedNames

type refusedNames struct {
	refusal // of the first
	Names   []string
}

// Add notes a refusal. It reports whether the error is one, of a queue.
func (all *Refusals) Add(err error) bool {
	t, ok := errors.AsType[*Error](err)
	if !ok || t.Refused == nil || t.Refused.name == "" {
		return false
	}
	for i, r := range *all {
		if r.needed == t.Refused.needed {
			(*all)[i].Names = append(r.Names, t.Refused.name)
			return true
		}
	}
	*all = append(*all, refusedNames{*t.Refused, []string{t.Refused.name}})
	return true
}

// remedy names the one pattern that is missing.
func (r refusedNames) Remedy() string { return r.grant(r.Names) }

// advise adds the command that grants everything that the process may need to an error about a missing permission.
func (g grants) Advise(err error) error {
	t, ok := errors.AsType[*Error](err)
	if !ok || t.Refused == nil {
		return err
	}
	return fmt.Errorf("%w; all that this process needs: %s", err, g.Command(t.Refused.vhost, t.Refused.User))
}
