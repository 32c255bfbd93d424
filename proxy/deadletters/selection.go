package deadletters

import (
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// maxMembers bounds the memory of a Selection that needs no complete Members.
const maxMembers = 2000

// Selection is a set of dead letters. Twins count once, and so do equal copies, unless they may be different messages:
// see letter.TwinKey and letter.HasAmbiguousName.
type Selection struct {
	Names      letter.Names
	Count      int      // can differ from len(Names)
	MissingIDs []string // set by Select: those of Selector.IDs that no selected dead letter has
	Members    []Member // set by Select: all that count if it selects by a list, or else the first maxMembers

	unknownOutcomes int
	sentCopies      int
	withoutID       int
	old             int       // set by Select for a retry
	searches        bool      // set by Select: a retry searches first for the work of each unknown outcome
	byID            namesakes // set by Select, if it selects by ID or asks for unknown outcomes

	twinKeys    letter.Names
	leftOutKeys letter.Names // that were in twinKeys
}

// Member names a dead letter for the operator.
type Member struct {
	Name  letter.Name `json:"name"`
	ID    string      `json:"id"`
	Value string      `json:"value,omitempty"` // at Selector.By
}

func memberOf(dead republish.DeadLetter, value string) Member {
	return Member{Name: letter.NameOf(dead), ID: republish.Shorten(dead.ID), Value: republish.Shorten(value)}
}

// String returns the name and the ID, and the value if that says more.
func (m Member) String() string {
	text := m.Name.String() + "  " + output.DisplayID(output.ListedID(m.ID))
	if m.Value != "" && m.Value != m.ID {
		text += "  " + output.DisplayID(output.ListedID(m.Value))
	}
	return text
}

// add puts a dead letter into the selection. It returns false for a copy or a twin, which does not count.
func (s *Selection) add(dead republish.DeadLetter) bool {
	name := letter.NameOf(dead)
	if s.Names[name] && !letter.HasAmbiguousName(dead) {
		return false
	}
	addName(&s.Names, name)

	if key, canHaveTwins := letter.TwinKey(dead); canHaveTwins {
		if s.twinKeys[key] {
			return false
		}
		addName(&s.twinKeys, key)
	}

	s.Count++
	if letter.HasReason(dead, dedup.ReasonUnknownOutcome) {
		s.unknownOutcomes++
		s.searches = s.searches && letter.HasNotFoundMark(dead)
	}
	if letter.IsSentCopy(dead) {
		s.sentCopies++
	}
	if dead.ID == "" {
		s.withoutID++
	}

	return true
}

// remove takes out a dead letter that add has counted.
func (s *Selection) remove(dead namesake) {
	delete(s.Names, dead.name)
	if s.twinKeys[dead.twinKey] {
		delete(s.twinKeys, dead.twinKey)
		addName(&s.leftOutKeys, dead.twinKey)
	}

	s.Count--
	if dead.reason == dedup.ReasonUnknownOutcome.String() {
		s.unknownOutcomes--
	}
}

func addName(names *letter.Names, name letter.Name) {
	if *names == nil {
		*names = letter.Names{}
	}
	(*names)[name] = true
}

// IsMixed reports whether some of the dead letters have an unknown outcome, but not all.
func (s *Selection) IsMixed() bool { return 0 < s.unknownOutcomes && s.unknownOutcomes < s.Count }

// RetryWarning says that a retry can repeat work. It is "" if no dead letter has an unknown outcome, is too old, or is a
// copy that observe mode has sent.
func (s *Selection) RetryWarning() string {
	var causes []string
	if s.unknownOutcomes > 0 {
		causes = append(causes, "the outcome of "+output.Plural(s.unknownOutcomes, "message")+" is unknown")
	}
	if s.sentCopies > 0 {
		causes = append(causes, "observe mode has already sent "+output.Plural(s.sentCopies, "message"))
	}
	if s.old > 0 {
		causes = append(causes, "a resend of "+output.Plural(s.old, "message")+" may have succeeded and been forgotten")
	}
	if len(causes) == 0 {
		return ""
	}

	if s.searches && s.sentCopies+s.old == 0 {
		return causes[0] + ": the retry searches first, but repeats the work of a request that still runs"
	}
	return strings.Join(causes, ", and ") + ": a retry can repeat the work, so check in the service first"
}
