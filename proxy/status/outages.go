package status

import (
	"cmp"
	"encoding/json"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/proxyprobe"
)

// The conditions in this file are dependencies that are down.

func storeDown(s Snapshot) *Notice {
	switch {
	case s.Store.Up, s.GoesOnWithoutStore:
		return nil
	case s.Store.Pending():
		return s.Store.pendingNotice("the store ("+s.StoreName()+")", s.storeSetting())
	}
	remedy := "Bring Redis back, or correct REDIS_URL and the related settings. The error often names the cause: password, permission, memory"
	if s.hasSQLStore() {
		remedy = "Bring the database back, or correct DEDUP_URL. The error often names the cause: password, permission, a missing table"
	}
	return s.Store.ifDown(Notice{
		What:      "the store (" + s.StoreName() + ") does not answer or refuses writes",
		Meanwhile: "Nothing is sent to the service, because duplicates cannot be detected. Nothing is lost: messages stay in the queue.",
		Remedy:    remedy + ", or a replica instead of the primary. No restart is needed.",
	})
}

func forwardingWithoutStore(s Snapshot) *Notice {
	if s.Store.Pending() || !s.GoesOnWithoutStore {
		return nil
	}
	return s.Store.ifDown(Notice{
		What:      "the store (" + s.StoreName() + ") does not answer, and the queue continues without it",
		Meanwhile: "Messages are sent without a check for duplicates, so the service may get the same message twice.",
		Remedy:    "Bring the store back, or correct " + s.storeSetting() + ". The queue continues because of DEDUP_ON_STORE_DOWN=forward or DEDUP_MODE=observe.",
	})
}

// WhyBehindProxy is the Why of a service whose proxy answers in its place.
const WhyBehindProxy = "behind-proxy"

// WhyPresumed is the Why of a service that is presumed down, because the probe does not get past its proxy.
const WhyPresumed = "presumed"

func serviceDown(s Snapshot) *Notice {
	if s.Service.Pending() {
		return s.Service.pendingNotice("the service", "FORWARD_URL")
	}
	switch s.Service.Why {
	case WhyStranger:
		return strangerAnswers(s)
	case WhyPresumed:
		return s.Service.ifDown(Notice{
			What: "the service may be down behind its proxy",
			Meanwhile: "Messages wait in the queue, because each would become a dead letter. One is sent as a trial after a minute, " +
				"and then at most 5 minutes apart. The queue resumes when the service answers a trial.",
			Remedy: "Start the service if it is down. To resume within seconds and without trials, " + proxyprobe.HealthRemedy + ".",
		})
	case WhyBehindProxy:
		return s.Service.ifDown(Notice{
			What: "the service is down behind its proxy",
			Meanwhile: "Messages wait in the queue. Without FORWARD_HEALTH_PATH, one is sent as a trial after 1, 2, 4 and more minutes, " +
				"and uses an attempt.",
			Remedy: "Start the service, and the queue resumes within seconds. If it is running, read the proxy's log. " +
				"If you have no health path, " + proxyprobe.HealthRemedy + ".",
		})
	}
	return s.Service.ifDown(Notice{
		What:      "the service cannot be reached",
		Meanwhile: "Messages go back to the queue and wait there. No attempt is used up and nothing is dead-lettered.",
		Remedy: "Check the service and its log, then FORWARD_URL and FORWARD_HEALTH_PATH. " +
			"The queue resumes within about 2 seconds after the service is back.",
	})
}

func refusedByPolicy(s Snapshot) *Notice {
	if s.Refused == "" {
		return nil
	}
	return &Notice{
		What:      "a policy of the broker would break the order",
		Meanwhile: "Nothing is sent to the service. Nothing is lost: messages stay in the queue or in this process.",
		Remedy:    "Correct the policy as the message says, or set ORDERING=none. The queue resumes within a minute after the policy has changed.",
		Said:      s.Refused,
	}
}

func (s Snapshot) queueIsMissing() bool { return s.Consumer.Why == broker.EndQueueMissing.String() }

// consumerDown ignores a consumer that is down only because of a pause, a policy, the store, the service or its table.
func consumerDown(s Snapshot) *Notice {
	c := s.Consumer
	othersDown := !s.Service.Up || !s.Store.Up && !s.GoesOnWithoutStore || s.Table.holdsQueue() || s.Refused != ""
	switch {
	case s.queueIsMissing():
	case len(s.Paused) > 0, othersDown && (c.Pending() || c.Why == broker.EndServiceDown.String()):
		return nil
	case c.Pending():
		return c.pendingNotice("the broker", "RABBITMQ_URL")
	}
	reason := broker.DescribeEndReason(c.Why)
	const waiting = "Messages wait in the queue. rabbitonce keeps retrying every few seconds, on all hosts of RABBITMQ_URL."
	n := Notice{What: reason.What, Meanwhile: cmp.Or(reason.Meanwhile, waiting), Remedy: reason.Remedy}
	if s.queueIsMissing() {
		n.Command = createQueueCommand(s)
	}
	return c.ifDown(n)
}

// createQueueCommand imports a definition. Unlike rabbitmqadmin, that needs no plugin or login and has one syntax in all versions.
// It needs a file that the broker's user can read: on RabbitMQ 4.0.5, an import from standard input hangs.
func createQueueCommand(s Snapshot) string {
	type object = map[string]any
	arguments := object{"x-queue-type": "quorum"}
	if s.Ordered {
		arguments["x-single-active-consumer"] = true
	}
	queue := object{"vhost": s.Vhost, "name": s.Name, "durable": true, "auto_delete": false, "arguments": arguments}
	definitions, _ := json.Marshal(object{"queues": []object{queue}})
	return "f=$(mktemp) && printf %s " + answer.ShellQuote(string(definitions)) +
		` >"$f" && chmod a+r "$f" && rabbitmqctl import_definitions "$f" && rm "$f"`
}

func memoryShort(s Snapshot) *Notice {
	if s.Memory == nil {
		return nil
	}
	n := Notice{
		What:      "a large message waits for memory",
		Meanwhile: "It stays in its queue and is fetched again when there is room. Smaller messages are processed until too many large ones wait.",
		Remedy: "The error names the queues that hold the memory: check what their messages wait for. " +
			"If this lasts or recurs, raise the memory limit and GOMEMLIMIT.",
	}
	if s.Ordered {
		n.Meanwhile = "It stays in its queue and is fetched again when there is room. Because of ORDERING, the messages behind it wait too."
	}
	return s.Memory.ifDown(n)
}

func deadLetterPublishingDown(s Snapshot) *Notice {
	return s.DeadLetters.ifDown(Notice{
		What: "dead letters cannot be published",
		Meanwhile: "Dead letters wait in this process or in a wait queue, and are not sent to the service again. Other messages are " +
			"processed, unless the wait queue refuses too and the waiting ones fill the prefetch.",
		Remedy: "The broker's error names the cause: a missing or full dead-letter queue, a permission, or an alarm (memory, disk).",
	})
}

func waitQueuePublishingDown(s Snapshot) *Notice {
	return s.WaitQueues.ifDown(Notice{
		What:      "messages cannot be moved to wait queues",
		Meanwhile: "Messages wait for their retry in this process and count against the prefetch. Nothing is lost.",
		Remedy:    "The broker's error names the cause: a permission, a limit, or an alarm (memory, disk).",
	})
}

func workQueueDown(s Snapshot) *Notice {
	if s.Jobs == nil || s.Jobs.Consumer.Pending() || len(s.Paused) > 0 || !s.Consumer.Up || !s.Service.Up {
		return nil
	}
	return s.Jobs.Consumer.ifDown(Notice{
		What:      "the work queue is not consumed",
		Meanwhile: "Jobs run and their reports are recorded. Their retries and dead letters can be 30 minutes late. Nothing is lost.",
		Remedy:    "The broker's error names the cause: a permission, or a queue of that name with other arguments. Run rabbitonce check.",
	})
}

// ifDown completes n with the dependency's error. It returns nil if the dependency is up.
func (d Dependency) ifDown(n Notice) *Notice {
	if d.Up {
		return nil
	}
	n.Since = d.Since
	if !d.Pending() {
		n.Said = d.Problem
	}
	return &n
}

func (d Dependency) pendingNotice(name, setting string) *Notice {
	return d.ifDown(Notice{
		What:      name + " has not answered yet",
		Meanwhile: "Consuming starts as soon as it answers.",
		Remedy:    "Nothing, if the process has just started. Otherwise check " + name + " and " + setting + ".",
	})
}
