package deadletters

import (
	"cmp"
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

	Verdict Verdict  `json:"-"`
	Found   []string `json:"-"` // the values of dead letters that the list has, exactly or nearly
	Rest    int      `json:"-"` // how many other values the dead letters have that a query can ask for

	damaged []string // see DamagedListError
}

// LeftOutMember is a dead letter that an action leaves out.
type LeftOutMember struct {
	Member
	Doubt letter.Doubt `json:"why"`
}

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
	round  *letter.Round

	seen    Selection
	matched map[string]bool
	values  map[string]bool // of the dead letters, if they letter.CanBeListed and are not omitted
	known   []string        // with a round: the values of any dead letter of the queue that the list has, exactly or nearly
	events  eventCounter    // of the dead letters for which the list is an answer
	leftOut []LeftOutMember
}

func newListSieve(selector letter.Selector) *listSieve {
	return &listSieve{
		list:    selector.List,
		except:  selector.Except,
		round:   selector.Round,
		matched: map[string]bool{},
		values:  map[string]bool{},
		events:  eventCounter{},
	}
}

// see notes the value of a dead letter, whether or not it meets the other conditions.
func (s *listSieve) see(value string) {
	if s.list.HasSimilar(value) {
		s.known = append(s.known, value)
	}
}

func (s *listSieve) omits(value string) bool { return s.round != nil && s.round.Omits(value) }

// selects reports whether the list selects a dead letter with this value.
func (s *listSieve) selects(dead republish.DeadLetter, value string) bool {
	isListed := s.list.Has(value)
	if isListed {
		s.matched[value] = true
	}

	doubt := letter.NoDoubt
	if s.except {
		doubt = s.doubtOfRest(value)
	} else if s.round != nil && !isListed && s.list.HasSimilar(value) { // no later round asks for it
		doubt = letter.DoubtSimilarValue
	}
	isSelected := isListed != s.except && doubt == letter.NoDoubt

	isCopy := !s.seen.add(dead)
	if isCopy {
		return isSelected
	}

	if letter.CanBeListed(value) && !s.omits(value) {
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
	case s.list.Has(value), s.omits(value):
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

	for _, value := range all {
		if !s.matched[value] && len(report.Examples) < maxUnmatchedExamples {
			report.Examples = append(report.Examples, republish.Shorten(value))
		}
	}

	asked := slices.Sorted(maps.Keys(s.values))
	report.Found = slices.DeleteFunc(slices.Clone(asked), func(value string) bool { return !s.list.HasSimilar(value) })
	report.Rest = len(asked) - len(report.Found)
	if s.round == nil {
		return report
	}

	foreign := s.list.Foreign(s.known)
	report.Verdict = judge(*s.round, s.list, asked, report.Found, foreign)
	if len(foreign) == 0 {
		foreign = s.list.Outline
	}
	report.damaged = foreign[:min(len(foreign), maxUnmatchedExamples)]
	return report
}
