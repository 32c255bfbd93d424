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

// Access is a RabbitMQ permission (https://www.rabbitmq.com/docs/access-control#authorisation).
type Access string

// The permissions.
const (
	AccessConfigure   Access = "configure"
	AccessWrite       Access = "write"
	AccessRead        Access = "read"
	accessOfWaitQueue Access = "configure and read"
)

// AccessToDeclare is the permission on a queue that declaring it requires. A dead-letter exchange adds read.
func AccessToDeclare(arguments Table) Access {
	if _, ok := arguments["x-dead-letter-exchange"]; ok {
		return accessOfWaitQueue
	}
	return AccessConfigure
}

// Grants lists, for each permission, the queues and exchanges on which the process needs it.
type Grants struct {
	configure, write, read []string
	deadLetterQueues       []string // only redrive reads them
}

// NeededGrants covers consuming, publishing, and declaring every queue that the process may declare.
func NeededGrants(cfg *config.Config) Grants {
	var g Grants
	if !cfg.PublishesOnly() {
		g.write = []string{config.DefaultExchange}
	}
	for _, target := range cfg.Publish.To {
		g.write = append(g.write, target.Exchange)
	}
	for _, q := range cfg.Queues {
		g.read = append(g.read, q.Name)
		if cfg.Declares(q.Name) {
			g.configure = append(g.configure, q.Name)
		}
		if q.DeadLetterQueue != "" { // there is none with DEADLETTER_MODE=reject
			g.configure, g.deadLetterQueues = append(g.configure, q.DeadLetterQueue), append(g.deadLetterQueues, q.DeadLetterQueue)
		}
		for _, wait := range WaitQueues(&q) {
			g.configure, g.read = append(g.configure, wait.Queue), append(g.read, wait.Queue)
		}
	}
	return g
}

// Redriving adds read access to all configured dead-letter queues and to from.
func (g Grants) Redriving(from string) Grants {
	g.read = slices.Concat(g.read, g.deadLetterQueues, []string{from})
	return g
}

// Command is the rabbitmqctl command that grants everything in g.
func (g Grants) Command(vhost, user string) string {
	command := "rabbitmqctl set_permissions -p"
	for _, arg := range []string{vhost, user, Pattern(g.configure), Pattern(g.write), Pattern(g.read)} {
		command += " " + answer.ShellQuote(arg)
	}
	return command
}

// Remedy is Command, after the step that keeps it from taking permissions away. No AMQP client can read the current ones. An empty
// pattern grants nothing, but as an alternative it would match every name.
func (g Grants) Remedy(vhost, user string) string {
	return "(this replaces the user's permissions in the vhost: if other programs share the user, " +
		"first append each of its current non-empty patterns to the new one, after a |): " + g.Command(vhost, user)
}

// Advise appends Remedy to an error about a missing permission. It returns any other error unchanged.
func (g Grants) Advise(err error) error {
	if r := refusalOf(err); r != nil {
		return fmt.Errorf("%w; to grant all that this process needs %s", err, g.Remedy(r.vhost, r.User))
	}
	return err
}

// Advise is [Grants.Advise] with the grants of b.
func (b *Broker) Advise(err error) error {
	if refusalOf(err) == nil {
		return err
	}
	return b.Grants().Advise(err)
}

// Pattern is a regular expression that matches exactly these names. Without names it grants nothing.
func Pattern(names []string) string {
	var quoted []string
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			seen[name] = true
			quoted = append(quoted, regexp.QuoteMeta(name))
		}
	}
	if len(quoted) == 1 {
		return "^" + quoted[0] + "$"
	}
	return "^(" + strings.Join(quoted, "|") + ")$"
}

// Refusal is a permission that the broker reported as missing.
type Refusal struct {
	User   string
	Names  []string // of queues or exchanges; none if the whole vhost is refused
	vhost  string
	needed Access
}

var (
	refusedResource = regexp.MustCompile(`(?s)(?:(configure|write|read) )?access to (queue|exchange) '(.*)' in vhost '(.*)' refused for user '(.*)'`)
	refusedVhost    = regexp.MustCompile(`(?s)access to vhost '(.*)' refused for user '(.*)'`)
)

// parseRefusal parses a reply text; nil if it has an unknown form. needed is the permission that the operation requires on
// a queue, if known. RabbitMQ names the missing one since 3.12.
func parseRefusal(text string, needed Access) *Refusal {
	if m := refusedResource.FindStringSubmatch(text); m != nil {
		switch named := Access(m[1]); {
		case named == AccessConfigure && needed != "":
		// The broker checks configure first, so more may be missing. 4.3 also names it for a passive declare, which
		// any permission would allow.
		case named != "":
			needed = named
		case m[2] == "exchange": // exchanges are only written to
			needed = AccessWrite
		}
		return &Refusal{needed: needed, Names: []string{m[3]}, vhost: m[4], User: m[5]}
	}
	if m := refusedVhost.FindStringSubmatch(text); m != nil {
		return &Refusal{vhost: m[1], User: m[2]}
	}
	return nil
}

func refusalOf(err error) *Refusal {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Refused
	}
	return nil
}

// Remedy names the pattern to grant. r may be nil.
func (r *Refusal) Remedy() string {
	switch {
	case r == nil:
		return "grant the user the permission named here"
	case len(r.Names) == 0:
		return fmt.Sprintf("the user %s has no permissions in the vhost %s: grant them", r.User, r.vhost)
	}
	return fmt.Sprintf("grant the user %s in the vhost %s: %s %s", r.User, r.vhost, r.needed, Pattern(r.Names))
}

// Refusals collects the refusals of one user, grouped by permission.
type Refusals []Refusal

// Add records err if it refuses access to a queue or exchange, and reports whether it does.
func (all *Refusals) Add(err error) bool {
	added := refusalOf(err)
	if added == nil || len(added.Names) == 0 {
		return false
	}
	if i := slices.IndexFunc(*all, func(r Refusal) bool { return r.needed == added.needed }); i >= 0 {
		(*all)[i].Names = slices.Concat((*all)[i].Names, added.Names)
	} else {
		*all = append(*all, *added)
	}
	return true
}
