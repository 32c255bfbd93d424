package deadletters

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

const maxUnmatchedExamples = 5

// ListReport says how the dead letters compare with Selector.List.
type ListReport struct {
	Values    int      `json:"values"`             // different ones
	Unmatched int      `json:"unmatched"`          // values that no dead letter of the selection has, which is no failure
	Examples  []string `json:"examples,omitempty"` // the first few of those

	// LeftOut names the dead letters that an action leaves out because of their values. Scan.LeftOut counts and explains them.
	LeftOut []LeftOutMember `json:"left_out,omitempty"`

	// Checksum equals Question.Checksum as long as the dead letters have the values that were asked for.
	Checksum string `json:"-"`
	// RestChecksum stands for the list and the values that it lacks. Removing the listed dead letters does not change it.
	RestChecksum string `json:"-"`
}

// LeftOutMember is a dead letter that an action leaves out.
type LeftOutMember struct {
	Member
	Doubt letter.Doubt `json:"why"`
}

// MatchesNone reports whether the list has no value of any dead letter. A query that has failed looks like that too.
func (r *ListReport) MatchesNone() bool { return r.Unmatched == r.Values }

// SeveralEventsError refuses to settle dead letters of different types or routing keys by one list.
type SeveralEventsError struct {
	Events []EventCount // the most frequent first
}

func (e SeveralEventsError) Error() string {
	group := Group{Events: e.Events[:min(len(e.Events), maxEventsOfGroup)]}
	for _, other := range e.Events[len(group.Events):] {
		group.OtherEvents += other.Count
	}

	return fmt.Sprintf("the dead letters have several types or routing keys (%s), and a query proves the work of only one: "+
		"an order's row shows that it was created, but not that it was paid. Settle one type and routing key at a time",
		group.DescribeEvents())
}

// Unwrap makes it a RefusedError.
func (e SeveralEventsError) Unwrap() error { return output.RefusedError{Text: e.Error()} }

// eventCounter counts dead letters by their routing key and type.
type eventCounter map[EventCount]int // the keys have no Count

func (c eventCounter) add(dead republish.DeadLetter) {
	event := letter.EventOf(dead)
	c[EventCount{RoutingKey: event.RoutingKey, Type: event.Type}]++
}

// check returns a SeveralEventsError if the values at a place may stand for the work of different events.
func (c eventCounter) check(by letter.Place) error {
	if by.IsID() || len(c) < 2 {
		return nil
	}

	var events []EventCount
	for event, count := range c {
		event.Count = count
		events = append(events, event)
	}
	slices.SortFunc(events, func(a, b EventCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.RoutingKey, b.RoutingKey), cmp.Compare(a.Type, b.Type))
	})
	return SeveralEventsError{Events: events}
}

// listSieve applies Selector.List to the dead letters that meet the other conditions.
type listSieve struct {
	list   *letter.Values
	except bool

	seen    Selection
	matched map[string]bool
	values  map[string]bool // of the dead letters, if they letter.CanBeListed
	events  eventCounter    // of the dead letters for which the list is an answer
	leftOut []LeftOutMember
}

func newListSieve(selector letter.Selector) *listSieve {
	return &listSieve{
		list:    selector.List,
		except:  selector.Except,
		matched: map[string]bool{},
		values:  map[string]bool{},
		events:  eventCounter{},
	}
}

// selects reports whether the list selects a dead letter with this value.
func (s *listSieve) selects(dead republish.DeadLetter, value string) bool {
	isListed := s.list.Has(value)
	if isListed {
		s.matched[value] = true
	}

	doubt := letter.NoDoubt
	if s.except {
		doubt = s.doubtOfRest(value)
	}
	isSelected := isListed != s.except && doubt == letter.NoDoubt

	isCopy := !s.seen.add(dead)
	if isCopy {
		return isSelected
	}

	if letter.CanBeListed(value) {
		s.values[value] = true
	}

	wasAskedFor := value != "" && letter.HasReason(dead, dedup.ReasonUnknownOutcome)
	if isSelected || wasAskedFor {
		s.events.add(dead)
	}
	if doubt != letter.NoDoubt {
		s.leftOut = append(s.leftOut, LeftOutMember{Member: memberOf(dead, value), Doubt: doubt})
	}
	return isSelected
}

// doubtOfRest returns why the list does not show that the work of a value is missing, or NoDoubt.
func (s *listSieve) doubtOfRest(value string) letter.Doubt {
	switch {
	case s.list.Has(value):
		return letter.DoubtListed
	case !letter.CanBeListed(value):
		return letter.DoubtNoValue
	case s.list.HasSimilar(value):
		return letter.DoubtSimilarValue
	default:
		return letter.NoDoubt
	}
}

func (s *listSieve) report() *ListReport {
	all := s.list.All()
	report := &ListReport{Values: len(all), Unmatched: len(all) - len(s.matched)}

	values := slices.Sorted(maps.Keys(s.values))
	report.Checksum = checksum(values)
	rest := slices.DeleteFunc(values, func(value string) bool { return s.doubtOfRest(value) != letter.NoDoubt })
	report.RestChecksum = checksum(rest, all)

	for _, value := range all {
		if !s.matched[value] && len(report.Examples) < maxUnmatchedExamples {
			report.Examples = append(report.Examples, republish.Shorten(value))
		}
	}
	return report
}

// checksum returns 8 hexadecimal digits that stand for these lists.
func checksum(lists ...[]string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", lists))
	return fmt.Sprintf("%x", sum[:4])
}
