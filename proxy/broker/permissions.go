package broker

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/base/remedy"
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
	configure        []string
	write            []string
	read             []string
	deadLetterQueues []string // only redrive reads them

	exchanges []string // the names above that may be topic exchanges
	byToken   bool     // the permissions come from the scopes of a token
}

// NeededGrants returns the permissions for consuming, binding, publishing, and declaring every queue that the process
// may declare.
func NeededGrants(cfg *config.Config) Grants {
	grants := Grants{byToken: logsInByToken(cfg)}

	if !cfg.PublishesOnly() {
		grants.write = []string{config.DefaultExchange} // for retries and dead letters
	}
	for _, target := range cfg.Publish.To {
		grants.write = append(grants.write, target.Exchange)
		grants.exchanges = append(grants.exchanges, target.Exchange)
	}

	for _, queue := range cfg.Queues {
		grants.read = append(grants.read, queue.Name)
		if cfg.Declares(queue.Name) {
			grants.configure = append(grants.configure, queue.Name)
		}

		for _, binding := range queue.Bind {
			grants.write = append(grants.write, queue.Name)
			grants.read = append(grants.read, binding.Exchange)
			grants.exchanges = append(grants.exchanges, binding.Exchange)
		}

		if queue.DeadLetterQueue != "" { // there is none with DEADLETTER_MODE=reject
			grants.configure = append(grants.configure, queue.DeadLetterQueue)
			grants.deadLetterQueues = append(grants.deadLetterQueues, queue.DeadLetterQueue)
		}

		for _, wait := range WaitQueues(&queue) {
			grants.configure = append(grants.configure, wait.Queue)
			grants.read = append(grants.read, wait.Queue) // needed to declare a queue with a dead-letter exchange
		}
	}

	return grants
}

// Redriving returns a copy of g that may also read all configured dead-letter queues and the queue named from.
func (g Grants) Redriving(from string) Grants {
	g.read = slices.Concat(g.read, g.deadLetterQueues, []string{from})
	return g
}

// Command returns the rabbitmqctl command that grants everything in g.
func (g Grants) Command(vhost, user string) string {
	command := "rabbitmqctl set_permissions -p"
	for _, arg := range []string{vhost, user, Pattern(g.configure), Pattern(g.write), Pattern(g.read)} {
		command += " " + answer.ShellQuote(arg)
	}
	return command
}

// Remedy returns Command, preceded by a warning that the command replaces the user's current permissions. The operator
// has to merge those, because no AMQP client can read them. Empty patterns must be left out: alone they grant nothing,
// but after a | they would match every name.
//
// The user of a token does not exist in the broker, so Remedy then lists scopes instead.
func (g Grants) Remedy(vhost, user string) string {
	if g.byToken {
		return "(rabbitmq stands for the broker's resource_server_id), give the token these scopes: " +
			strings.Join(g.scopes(vhost), " ")
	}

	return "(this replaces the user's permissions in the vhost: if other programs share the user, " +
		"first append each of its current non-empty patterns to the new one, after a |): " + g.Command(vhost, user)
}

// Advise appends Remedy to an error about a missing permission. It returns any other error unchanged.
func (g Grants) Advise(err error) error {
	refusal := refusalOf(err)
	if refusal == nil {
		return err
	}
	advised := fmt.Errorf("%w; to grant all that this process needs %s", err, g.Remedy(refusal.vhost, refusal.User))
	return remedy.MarkError(advised, remedy.Shell(g.Command(refusal.vhost, refusal.User)))
}

// Advise appends the remedy to an error about a missing permission. It returns any other error unchanged.
func (b *Broker) Advise(err error) error {
	if refusalOf(err) == nil {
		return err
	}
	return b.Grants().Advise(err)
}

// Pattern returns a regular expression that matches exactly these names. Without names it grants nothing.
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
