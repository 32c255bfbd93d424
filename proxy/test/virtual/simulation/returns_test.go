package simulation

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// TestRetriedMessageSurvivesATeamsDeadLetterExchange holds the program, with the management API, to this in every combination:
//
//   - A message that has passed a wait queue and is then dead-lettered ends in a queue, unless a warning named the missing binding
//     or the cycle beforehand. No warning excuses the loss of a message that the program rejects itself.
//   - A sound setup gets no warning. Nor does one whose only gap the program closes, by binding its dead-letter queue.
//   - Following the remedies ends the warnings and all loss, and the team's own rejects arrive where they did before.
func TestRetriedMessageSurvivesATeamsDeadLetterExchange(t *testing.T) {
	for i, c := range teamCases() {
		if !isLongRun && i%23 != 0 { // a sample, by a step that divides no dimension
			continue
		}

		t.Run(c.name(), func(t *testing.T) {
			t.Parallel()
			c.runStages(t)
		})
	}
}

func (c teamCase) runStages(t *testing.T) {
	warned, hasChoice := false, false
	c.run(t, "as it is", func(team *team) {
		team.retryAndEnd(true)
		warned = len(team.Logged(policy.RiskMessage)) > 0
		if c.isSound() || c.isMended() {
			team.WantLogged(0, policy.RiskMessage)
		}
	})
	if warned {
		c.run(t, "after the remedies", func(team *team) { hasChoice = team.remedyAndPlay(false) })
	}
	if hasChoice {
		c.run(t, "after the other remedies", func(team *team) { team.remedyAndPlay(true) })
	}
}

// ending is how a message is dead-lettered after its wait.
type ending struct {
	name    string
	limits  definition // of the source queue
	rejects bool       // DEADLETTER_MODE=reject
	happen  func(*team)
}

var endings = []ending{
	{name: "rejected", rejects: true, happen: (*team).failAgain},
	{name: "rejected without write permission", rejects: true, happen: func(team *team) {
		if team.topology.exchange != "" {
			team.Broker.ForbidWriting(team.topology.exchange)
		}
		team.failAgain()
	}},
	{name: "rejected by another consumer", happen: func(team *team) { team.consumeOne(world.Queue, rejectIt) }},
	{name: "expired", limits: definition{"message-ttl": 7_200_000}, happen: func(*team) { time.Sleep(3 * time.Hour) }},
	{name: "over the delivery limit", limits: definition{"delivery-limit": 5}, happen: func(team *team) {
		for range 6 {
			team.consumeOne(world.Queue, crashOnIt)
		}
	}},
	{name: "over the length limit", limits: definition{"max-length": 1}, happen: func(team *team) {
		team.publish("b")
		team.publish("c")
	}},
}

// teamCase is one combination.
type teamCase struct {
	topology topology
	ending   ending
	version  string
	byPolicy bool   // or by arguments
	fixedKey string // the dead-letter-routing-key, if any; only failedQueue is bound
}

func teamCases() (all []teamCase) {
	for _, topology := range topologies {
		for _, ending := range endings {
			for _, fixedKey := range []string{"", failedQueue, "misspelt"} {
				for _, version := range []string{"3.10.8", "4.3.6"} {
					all = append(all, teamCase{topology, ending, version, false, fixedKey}, teamCase{topology, ending, version, true, fixedKey})
				}
			}
		}
	}
	return all
}

func (c teamCase) isSound() bool {
	if c.topology.loops || c.topology.broken {
		return false
	}
	return c.topology.anyKey || c.fixedKey == failedQueue
}

func (c teamCase) isMended() bool {
	routesByKey := !c.isSound() && !c.topology.loops && !c.topology.broken && c.topology.exchange != ""
	return routesByKey && c.fixedKey == "" && !c.ending.rejects
}

// team owns the broker's topology, and has a consumer of its own.
type team struct {
	*world.World
	teamCase
	t *testing.T

	arguments amqp.Table // of the source queue
	policies  map[string]definition
	bindings  []teamBinding
	settings  []string   // of replicas
	published []string   // IDs
	warning   world.Line // whose remedy is being followed
}

type teamBinding struct{ exchange, key, queue string }

func (c teamCase) name() string {
	return fmt.Sprintf("%s/%s/key=%s,policy=%t,%s", c.topology.name, c.ending.name, c.fixedKey, c.byPolicy, c.version)
}

func (c teamCase) run(t *testing.T, stage string, test func(*team)) {
	options := world.Options{
		NoQueue: true,
		Broker:  fakebroker.Options{Version: c.version},
		Environ: []string{
			"RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress, world.Fails500, "RETRY_BACKOFF=30s", "RETRY_MAX_ATTEMPTS=2",
		},
	}
	t.Run(stage, func(t *testing.T) {
		world.RunSerially(t, options, func(t *testing.T, w *world.World) {
			team := &team{World: w, teamCase: c, t: t, arguments: amqp.Table{}, policies: map[string]definition{}}
			team.setUp()
			test(team)
		})
	})
}

func (team *team) setUp() {
	team.Handle(world.Always(world.Reply{Status: 500}))
	if team.ending.rejects {
		team.settings = []string{"DEADLETTER_MODE=reject", world.RetryUnknown}
	}

	source := definition{"dead-letter-exchange": team.topology.exchange}
	maps.Copy(source, team.ending.limits)
	boundKey := publishedKey
	if team.fixedKey != "" {
		source["dead-letter-routing-key"] = team.fixedKey
		boundKey = failedQueue
	}
	for key, value := range source {
		if team.byPolicy {
			team.addToSourcePolicy(key, value)
		} else if number, ok := value.(int); ok {
			team.arguments["x-"+key] = int64(number)
		} else {
			team.arguments["x-"+key] = value
		}
	}

	for _, queue := range []string{failedQueue, delayQueue, neighbourQueue} {
		team.Declare(queue, amqp.Table{"x-queue-type": "classic"})
	}
	team.declareSource()
	team.route(shopExchange, "direct", publishedKey, world.Queue)
	team.topology.build(team, boundKey)
}

func (team *team) remedyAndPlay(takeLast bool) (hadChoice bool) {
	before := team.destinationsOfAReject()
	hadChoice = team.followRemedies(takeLast)
	after := team.destinationsOfAReject()
	if len(before) > 0 {
		team.Want("where the team's own rejects end", after, before)
	}
	team.Want("copies of the team's own reject", len(after), 1)

	team.retryAndEnd(false)
	if team.ending.rejects {
		team.WantQueue(world.Queue, 0, 0) // nothing is held any more
	}
	return hadChoice
}

// retryAndEnd sends the message "a" through a wait queue and to its ending, and accounts for all messages.
func (team *team) retryAndEnd(warningsExcuse bool) {
	team.published = nil
	first := team.Start("first", team.settings...)
	time.Sleep(time.Second)
	team.publish("a")
	time.Sleep(3 * time.Second)
	first.Stop()
	team.Want("where the retry waits", team.queuesWith("a"), []string{"orders.wait.30s"})
	time.Sleep(30 * time.Second)

	team.ending.happen(team)
	time.Sleep(time.Minute)

	for _, id := range team.published {
		queues := team.queuesWith(id)
		excused := warningsExcuse && !team.ending.rejects && team.lossWasAnnounced(id)
		if len(queues) > 1 || len(queues) == 0 && !excused {
			team.t.Errorf("%s is in the queues %v", id, queues)
		}
	}
	if team.isSound() {
		team.Want("where the dead letter is", team.queuesWith("a"), []string{failedQueue})
	}
	if team.isMended() {
		team.Want("where the dead letter is", team.queuesWith("a"), []string{world.DeadLetterQueue})
	}
	team.WantQueue(neighbourQueue, 0, 0)
	team.WantQueue(delayQueue, 0, 0)
}

// lossWasAnnounced reports whether an earlier warning named the key that the broker could not route, or the cycle.
func (team *team) lossWasAnnounced(id string) bool {
	drops := team.Broker.Drops()
	i := slices.IndexFunc(drops, func(d fakebroker.Drop) bool { return d.ID == id })
	if i < 0 {
		return false
	}
	key := drops[i].Key
	if team.fixedKey != "" {
		key = team.fixedKey
	}

	return slices.ContainsFunc(team.Logged(policy.RiskMessage, "level=WARN"), func(l world.Line) bool {
		risk, hint := fmt.Sprint(l.Fields["risk"]), fmt.Sprint(l.Fields["hint"])
		namesKey := strings.Contains(risk+hint, strconv.Quote(key))
		namesLimit := team.ending.limits[fmt.Sprint(l.Fields["key"])] != nil
		namesCycle := namesLimit && strings.Contains(risk, "cycle")
		if id != "a" { // it was never retried. A limit has one warning, which names only the first cause
			return namesLimit
		}
		return l.At.Before(drops[i].At) && (namesKey || namesCycle)
	})
}

func (team *team) failAgain() {
	second := team.Start("second", team.settings...)
	time.Sleep(3 * time.Second)
	second.Stop()
	team.Want("requests", len(team.Requests("a")), 2)
}

// publish does not wait for a confirm.
func (team *team) publish(id string) {
	m := world.Message(id)
	m.Headers = amqp.Table{"service": "orders"}
	team.Broker.Send(shopExchange, publishedKey, m)
	team.published = append(team.published, id)
}

// queuesWith names a queue for each copy of a message.
func (team *team) queuesWith(id string) (queues []string) {
	for _, queue := range team.Broker.Queues() {
		for _, m := range team.Broker.Messages(queue) {
			if m.ID == id {
				queues = append(queues, queue)
			}
		}
	}
	return queues
}

func ackIt(d amqp.Delivery) error    { return d.Ack(false) }
func rejectIt(d amqp.Delivery) error { return d.Reject(false) }
func crashOnIt(amqp.Delivery) error  { return nil }

// consumeOne connects, handles the first message of a queue, and disconnects.
func (team *team) consumeOne(queue string, handle func(amqp.Delivery) error) {
	dial := func(_, address string) (net.Conn, error) { return team.Net.Dial(team.t.Context(), "team", address) }
	conn, err := amqp.DialConfig("amqp://"+world.BrokerAddress, amqp.Config{Dial: dial})
	must.Succeed(team.t, err)
	defer func() { _ = conn.Close() }()
	channel, err := conn.Channel()
	must.Succeed(team.t, err)

	d, found, err := channel.Get(queue, false)
	if !found {
		team.t.Fatalf("%s has no message: %v", queue, err)
	}
	must.Succeed(team.t, handle(d))
}
