package queuelist

import (
	"fmt"
	"slices"

	"rabbitonce/proxy/answer"
)

// Split is a queue on the broker whose name QUEUES has split at its comma.
type Split struct {
	whole string
	meant []string // all of QUEUES, with each such name in one piece
}

// FindSplit reports whether name is one half of an existing queue's name, and a neighbour in names the other half.
// Unless that is so, it asks exists at most four times.
func FindSplit(names []string, name string, exists func(queue string) bool) (split Split, found bool) {
	at := slices.Index(names, name)
	if at < 0 {
		return Split{}, false
	}

	whole, found := joinWithNext(names, at, exists)
	if !found && at > 0 {
		whole, found = joinWithNext(names, at-1, exists)
	}
	if !found {
		return Split{}, false
	}
	return Split{whole: whole, meant: joinAll(names, exists)}, true
}

// Problem says what is wrong with the half's name.
func (s Split) Problem() string {
	return fmt.Sprintf("the broker has a queue %q, but QUEUES splits that name at its comma", s.whole)
}

// Remedy ends with the assignment that mends the problem, as a shell or an --env-file takes it.
func (s Split) Remedy() string { return "write QUEUES=" + answer.ShellQuote(Format(s.meant...)) }

func joinAll(names []string, exists func(string) bool) (joined []string) {
	for i := 0; i < len(names); i++ {
		if whole, found := joinWithNext(names, i, exists); found {
			joined = append(joined, whole)
			i++
		} else {
			joined = append(joined, names[i])
		}
	}
	return joined
}

// joinWithNext returns the existing queue whose name consists of the name at an index, a comma and the next name.
func joinWithNext(names []string, at int, exists func(string) bool) (whole string, found bool) {
	const maxNameLength = 255 // the AMQP library would send a longer name cut short

	if at+1 == len(names) {
		return "", false
	}

	for _, separator := range []string{", ", ","} {
		whole = names[at] + separator + names[at+1]
		if len(whole) <= maxNameLength && exists(whole) {
			return whole, true
		}
	}
	return "", false
}
