package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"rabbitonce/dedup/id"
)

// retryFormat describes a framework that publishes a retry as a new message under the first attempt's ID.
// Only an ID that includes the framework's counters tells such a retry from a duplicate.
type retryFormat struct {
	name    string
	matches func(*id.Envelope) bool
	idPlace string
	copies  []string   // other places where the framework can repeat the ID
	setting id.Sources // as in docs/5-reference/message-ids.md
}

// retryFormats omits Laravel: behind rabbitonce, a released job is answered with 429 and is not published again.
var retryFormats = []*retryFormat{
	{
		name:    "Celery",
		matches: isCeleryProtocol2,
		idPlace: "header:id",
		copies:  []string{"correlation-id", "header:parent_id"},
		setting: id.ParseSources("header:id+header:retries+header:replaced_task_nesting,header:id+header:retries"),
	},
	{
		name:    "Celery (protocol 1)",
		matches: isCeleryProtocol1,
		idPlace: "json:/id",
		copies:  []string{"correlation-id"},
		setting: id.ParseSources("json:/id+json:/retries"),
	},
	{
		name:    "Rebus",
		matches: isRebus,
		idPlace: "message-id",
		copies:  []string{"correlation-id", "header:rbs2-msg-id", "header:rbs2-corr-id"},
		setting: id.ParseSources("message-id+header:rbs2-defer-count,message-id"),
	},
}

func isCeleryProtocol2(e *id.Envelope) bool {
	taskID := e.ValueAt("header:id")
	if taskID == "" || e.Headers["task"] == nil {
		return false
	}
	return taskID == e.CorrelationID || e.Headers["retries"] != nil
}

func isCeleryProtocol1(e *id.Envelope) bool {
	if e.CorrelationID == "" || e.ValueAt("json:/id") != e.CorrelationID {
		return false
	}

	isCloudEvent := e.ValueAt("json:/specversion") != ""
	return !isCloudEvent && e.ValueAt("json:/task") != ""
}

func isRebus(e *id.Envelope) bool {
	return e.Headers["rbs2-msg-id"] != nil || e.Headers["rbs2-defer-count"] != nil
}

// retryFormatOf returns the format of a message, or nil if it has none of retryFormats.
func retryFormatOf(e *id.Envelope) *retryFormat {
	for _, format := range retryFormats {
		if format.matches(e) {
			return format
		}
	}
	return nil
}

// withCounters adds a message's counters to its content hash, so that a retry does not count as repeated content.
func (f *retryFormat) withCounters(content uint64, e *id.Envelope) uint64 {
	text := fmt.Sprint(content)
	for _, place := range f.setting.Places() {
		if place != f.idPlace {
			text += "\x00" + e.ValueAt(place)
		}
	}
	return xxhash.Sum64String(text)
}

// retryStats tracks the messages of one format, with the format's setting as their place.
type retryStats struct {
	format   *retryFormat
	messages uint64
	ids      *placeStats
}

// add counts a message of the format.
func (s *retryStats) add(e *id.Envelope, fields []field, content uint64, minute uint16) {
	s.messages++

	messageID, found := s.format.setting.Identify(*e)
	if !found {
		return
	}
	s.ids.add(xxhash.Sum64String(messageID.Value), content, minute)

	bareID := e.ValueAt(s.format.idPlace)
	idPlaces := append([]string{s.format.idPlace}, s.format.copies...)
	if own, _ := isOwnID(field{value: bareID, numbers: numbersOf(bareID)}, fields, idPlaces); own {
		s.ids.ownIDs++
	}
}

// adviseWithRetries takes the place of [advise] for a queue with messages of retryFormats. It considers only their
// settings, even if no retry was seen: any other place looks right until the first retry, and then skips it.
func adviseWithRetries(messages uint64, contentRepeats matches, facts []PlaceFacts, seen []*retryStats, configured string) Advice {
	advice := Advice{Verdict: Undecided, Messages: messages, Places: facts}

	var texts []string
	for _, stats := range seen {
		setting := stats.ids.facts(stats.format.setting.String(), stats.messages)
		advice.Places = slices.Insert(advice.Places, 0, setting)

		text := stats.objection(messages, contentRepeats, setting)
		if text == "" {
			advice.Verdict = Use
			advice.Place = setting.Place
			advice.Proven = setting.Repeats > 0
			text = explainUse(messages, setting)
		}
		texts = append(texts, text, explainRetries(stats.format, configured))
	}

	advice.Text = strings.Join(texts, ". ")
	return advice
}

// objection explains why the format's setting cannot be recommended for all messages, or returns "" if it can.
func (s *retryStats) objection(messages uint64, contentRepeats matches, setting PlaceFacts) string {
	switch {
	case setting.Carried < s.messages:
		return fmt.Sprintf(incompleteText, setting.Place, s.format.name, s.messages-setting.Carried)
	case s.messages < messages:
		return fmt.Sprintf(mixedText, setting.Place, s.format.name, s.messages, messages)
	case !setting.ownID && setting.Conflicts == 0:
		return fmt.Sprintf(chosenIDText, setting.Place, s.format.idPlace)
	}

	candidates := []PlaceFacts{setting}
	return findObjection(messages, suspectedDuplicates(messages, contentRepeats, candidates), candidates)
}
