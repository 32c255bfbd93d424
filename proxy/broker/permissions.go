package broker

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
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

// AccessToDeclare returns the permission that declaring a queue requires. A dead-letter exchange adds read.
func AccessToDeclare(arguments Table) Access {
	if _, ok := arguments["x-dead-letter-exchange"]; ok {
		return accessOfWaitQueue
	}
	return AccessConfigure
}

// Grants lists, for each permission, the queues and exchanges on which the process needs it.
type Grants struct {
	configure []string
	write     []string
	read      []string

	sources []string        // the queues of QUEUES
	derived map[string]bool // the names above that are a source queue's, also with .dead or .wait added

	exchanges []string // the names above that may be topic exchanges
	byToken   bool     // the permissions come from the scopes of a token
}

// NeededGrants returns the permissions for the process and the commands: for consuming, binding, publishing, declaring
// queues, seeing their arguments, and reading dead letters.
func NeededGrants(cfg *config.Config) Grants {
	grants := Grants{sources: cfg.QueueNames, derived: map[string]bool{}, byToken: logsInByToken(cfg)}

	if !cfg.PublishesOnly() {
		grants.write = []string{config.DefaultExchange} // for retries and dead letters
	}
	for _, target := range cfg.Publish.To {
		grants.write = append(grants.write, target.Exchange)
		grants.exchanges = append(grants.exchanges, target.Exchange)
	}

	for _, queue := range cfg.Queues {
		grants.addQueue(queue.Name, queue.Name) // configure shows its arguments, such as a TTL

		for _, binding := range queue.Bind {
			grants = grants.Binding(queue.Name, binding.Exchange)
		}

		if queue.DeadLetterQueue != "" { // there is none with DEADLETTER_MODE=reject
			grants.addQueue(queue.Name, queue.DeadLetterQueue)
			grants.addQueue(queue.Name, queue.DeadLetterQueue+readersSuffix)
		}

		for _, wait := range WaitQueues(&queue) {
			grants.addQueue(queue.Name, wait.Queue) // read is needed to declare a queue with a dead-letter exchange
		}
	}

	return grants
}

// addQueue grants configure and read on a queue that belongs to a source queue.
func (g *Grants) addQueue(source, name string) {
	g.configure = append(g.configure, name)
	g.read = append(g.read, name)

	if name == source || strings.HasPrefix(name, source+".dead") || strings.HasPrefix(name, source+".wait.") {
		g.derived[name] = true
	}
}

// Redriving returns a copy of g that may also read the queue named from.
func (g Grants) Redriving(from string) Grants {
	g.read = slices.Concat(g.read, []string{from})
	return g
}

// Binding returns a copy of g that may also bind a queue to an exchange.
func (g Grants) Binding(queue, exchange string) Grants {
	g.write = slices.Concat(g.write, []string{queue})
	g.read = slices.Concat(g.read, []string{exchange})
	g.exchanges = slices.Concat(g.exchanges, []string{exchange})
	return g
}

// Command returns the rabbitmqctl command that grants everything in g.
func (g Grants) Command(vhost, user string) string {
	command := "rabbitmqctl set_permissions -p"
	for _, arg := range append([]string{vhost, user}, g.patterns()...) {
		command += " " + output.ShellQuote(arg)
	}
	return command
}

// patterns returns those for configure, write and read.
func (g Grants) patterns() []string {
	return []string{g.shortPattern(g.configure), Pattern(g.write), g.shortPattern(g.read)}
}

// shortPattern matches these names, with one wildcard for all wait queues and one for dead letters. Unlike a list,
// it stays right when RETRY_BACKOFF changes, and stays below maxPatternLength for many more queues.
func (g Grants) shortPattern(names []string) string {
	if len(g.sources) == 0 {
		return Pattern(names)
	}

	pattern := "^" + anyOf(g.sources) + `(\.dead.*|\.wait\..*)?$`

	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return g.derived[name] })
	if len(others) > 0 {
		pattern += "|" + Pattern(others)
	}
	return pattern
}

// maxPatternLength is the limit in bytes since RabbitMQ 4.2.8 and 4.3.2 (rabbit_re).
const maxPatternLength = 1024

// Remedy returns Command, preceded by a warning that the command replaces the user's current permissions. The operator
// has to merge those, because no AMQP client can read them. Empty patterns must be left out: alone they grant nothing,
// but after a | they would match every name.
//
// The user of a token does not exist in the broker, so Remedy then lists scopes instead.
func (g Grants) Remedy(vhost, user string) remedy.Text {
	if g.byToken {
		return "(rabbitmq stands for the broker's resource_server_id), give the token these scopes: " +
			remedy.Prose(strings.Join(g.scopes(vhost), " "))
	}

	caveat := "this replaces the user's permissions in the vhost: if other programs share the user, " +
		"first append each of its current non-empty patterns to the new one, after a |"

	isTooLong := func(pattern string) bool { return len(pattern) > maxPatternLength }
	if slices.ContainsFunc(g.patterns(), isTooLong) {
		caveat += fmt.Sprintf(". RabbitMQ 4.2.8, 4.3.2 and later refuse a pattern of over %d bytes: "+
			"there, replace the names by their common prefix, as in ^shop", maxPatternLength)
	}
	return remedy.Sprintf("(%s): %s", caveat, remedy.Shell(g.Command(vhost, user)))
}

// Advise appends Remedy to an error about a missing permission. It returns any other error unchanged.
func (g Grants) Advise(err error) error {
	refusal := refusalOf(err)
	if refusal == nil {
		return err
	}
	return remedy.Errorf("%w; to grant all that this process needs %s", err, g.Remedy(refusal.vhost, refusal.User))
}

// Advise appends the remedy to an error about a missing permission. It returns any other error unchanged.
func (b *Broker) Advise(err error) error {
	if refusalOf(err) == nil {
		return err
	}
	return b.Grants().Advise(err)
}

// Pattern returns a regular expression that matches exactly these names. Without names it grants nothing.
func Pattern(names []string) string { return "^" + anyOf(names) + "$" }

func anyOf(names []string) string {
	var quoted []string
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			seen[name] = true
			quoted = append(quoted, regexp.QuoteMeta(name))
		}
	}

	if len(quoted) == 1 {
		return quoted[0]
	}
	return "(" + strings.Join(quoted, "|") + ")"
}
