package config

import (
	"fmt"
	"slices"
	"sync"

	"rabbitonce/proxy/output"
)

// QueueSplit is a queue on the broker whose name QUEUES has split at its comma.
type QueueSplit struct {
	whole string
	meant []string // all of QUEUES, with each such name in one piece; nil if the broker did not answer for all
}

// QueueExists asks the broker whether it has a queue. An error means that the broker did not say.
type QueueExists func(queue string) (bool, error)

// Remembered returns a function that asks only once for each queue. It is safe for concurrent use.
func (exists QueueExists) Remembered() QueueExists {
	type reply struct {
		arrived chan struct{} // not sync.Once, whose waiters would stop the virtual time of tests
		found   bool
		err     error
	}
	var replies sync.Map

	return func(queue string) (bool, error) {
		stored, alreadyAsked := replies.LoadOrStore(queue, &reply{arrived: make(chan struct{})})
		r := stored.(*reply)
		if !alreadyAsked {
			r.found, r.err = exists(queue)
			close(r.arrived)
		}

		<-r.arrived
		return r.found, r.err
	}
}

// FindQueueSplit reports whether name is one half of an existing queue's name, and a neighbour in names the other half.
// Unless that is so, it asks exists at most four times.
func FindQueueSplit(names []string, name string, exists QueueExists) (split QueueSplit, found bool) {
	at := slices.Index(names, name)
	if at < 0 {
		return QueueSplit{}, false
	}

	for _, first := range []int{at, at - 1} {
		whole, err := joinWithNext(names, first, exists)
		if err == nil && whole != "" {
			return QueueSplit{whole: whole, meant: joinAll(names, exists)}, true
		}
	}
	return QueueSplit{}, false
}

// Problem says what is wrong with the half's name.
func (s QueueSplit) Problem() string {
	return fmt.Sprintf("the broker has a queue %q, but QUEUES splits that name at its comma", s.whole)
}

// Remedy ends with the assignment that mends the problem, as a shell or an --env-file takes it, if all names are known.
func (s QueueSplit) Remedy() string {
	if s.meant == nil {
		return "make QUEUES a JSON list, with each such name in one piece"
	}
	return "write QUEUES=" + output.ShellQuote(FormatQueueList(s.meant...))
}

// joinAll returns the names with each split name in one piece, or nil if a question to the broker fails.
func joinAll(names []string, exists QueueExists) (joined []string) {
	for i := 0; i < len(names); i++ {
		whole, err := joinWithNext(names, i, exists)
		switch {
		case err != nil:
			return nil
		case whole == "":
			joined = append(joined, names[i])
		default:
			joined = append(joined, whole)
			i++
		}
	}
	return joined
}

// joinWithNext returns the existing queue whose name consists of the name at an index, a comma and the next name, or "".
func joinWithNext(names []string, at int, exists QueueExists) (string, error) {
	if at < 0 || at+1 == len(names) {
		return "", nil
	}

	for _, separator := range []string{", ", ","} {
		whole := names[at] + separator + names[at+1]
		if len(whole) > maxQueueName { // the AMQP library would send it cut short
			continue
		}

		found, err := exists(whole)
		if err != nil {
			return "", err
		}
		if found {
			return whole, nil
		}
	}
	return "", nil
}
