package console

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// selection is the dead letters of a queue that a request is about.
type selection struct {
	queue    *queue
	selector letter.Selector
	ticks    ticks // of the list that the request comes from
}

// requestedSelection reads a selection from the parameters that [selection.parameters] returns, and from "name".
// If the request is from the form with check boxes, it selects the ticked dead letters.
func (c *Console) requestedSelection(r *http.Request) (selection, error) {
	selected, err := c.requestedList(r)
	if err != nil || !r.Form.Has("ticked") {
		return selected, err
	}

	if len(selected.ticks) == 0 {
		return selection{}, output.Usagef("no dead letter is ticked: go back and tick at least one")
	}
	selected.selector.Names = letter.Names(selected.ticks)
	return selected, nil
}

// requestedList is like requestedSelection, but ticks select nothing.
func (c *Console) requestedList(r *http.Request) (selection, error) {
	q, err := c.requestedQueue(r)
	if err != nil {
		return selection{}, err
	}

	var selector letter.Selector
	for _, option := range []string{"group", "reason", "status", "id", "until", "text", "routing-key", "type", "name"} {
		for _, value := range r.Form[option] {
			if option == "text" { // typed or pasted
				value = strings.TrimSpace(value)
			}
			if err := selector.Set(option, value); err != nil {
				return selection{}, output.Usagef("%s: %v", option, err)
			}
		}
	}

	ticked, err := requestedTicks(r)
	return selection{queue: q, selector: selector, ticks: ticked}, err
}

// parameters returns the selection without its names, as alternating names and values for a URL or a form.
func (s selection) parameters() []string {
	var until string
	if !s.selector.Until.IsZero() {
		until = output.FormatMoment(s.selector.Until)
	}

	return []string{
		"queue", s.queue.Name,
		"group", strings.Join(s.selector.Groups, ","),
		"reason", strings.Join(s.selector.Reasons, ","),
		"status", s.statuses(),
		"id", letter.JoinList(s.selector.IDs),
		"until", until,
		"text", s.selector.Text,
		"routing-key", letter.JoinList(s.selector.Events.RoutingKeys),
		"type", letter.JoinList(s.selector.Events.Types),
	}
}

// otherReasons returns the reasons that s does not name.
func (s selection) otherReasons() []string {
	return slices.DeleteFunc(republish.RedriveReasons(), func(reason string) bool { return slices.Contains(s.selector.Reasons, reason) })
}

func (s selection) statuses() string {
	var texts []string
	for _, status := range s.selector.Statuses {
		texts = append(texts, strconv.Itoa(status))
	}
	return strings.Join(texts, ",")
}

// url returns the address of a page about the selection, without its names. more are further names and values.
func (s selection) url(path string, more ...string) string {
	return withQuery(path, slices.Concat(s.parameters(), more)...)
}

// describe returns the words that follow "3 dead letters", such as " of one cause with “Acme”". It ignores the names.
func (s selection) describe() string {
	var of []string
	if events := slices.Concat(s.selector.Events.RoutingKeys, s.selector.Events.Types); len(events) > 0 {
		of = append(of, output.Escape(strings.Join(events, ", ")))
	}
	if len(s.selector.Groups) > 0 {
		of = append(of, "one cause")
	}

	var with []string
	if s.hasUnknownOutcome() {
		with = append(with, "an unknown outcome")
	} else if others := s.otherReasons(); 0 < len(others) && len(others) < len(s.selector.Reasons) {
		with = append(with, "a reason other than "+strings.Join(others, " or "))
	} else if len(s.selector.Reasons) > 0 {
		with = append(with, "the reason "+strings.Join(s.selector.Reasons, " or "))
	}
	if len(s.selector.Statuses) > 0 {
		with = append(with, "the status "+s.statuses())
	}
	for _, id := range s.selector.IDs {
		with = append(with, "the ID "+output.DisplayID(id))
	}
	if s.selector.Text != "" {
		with = append(with, "“"+s.selector.Text+"”")
	}

	description := phrase("of", of) + phrase("with", with)
	if !s.selector.Until.IsZero() {
		description += " from before " + formatTime(s.selector.Until) + " UTC"
	}
	return description
}

// phrase returns a text such as " with a and b", or "" without parts.
func phrase(preposition string, parts []string) string {
	if len(parts) == 0 {
		return ""
	}
	return " " + preposition + " " + strings.Join(parts, " and ")
}

// searchScope returns what a search from the list of s searches: the same dead letters, without an earlier search.
func (s selection) searchScope() selection {
	s.selector.Text = ""
	s.selector.IDs = nil
	return s
}

// withUnknownOutcome returns a copy of s that selects only unknown outcomes.
func (s selection) withUnknownOutcome() selection {
	s.selector.Reasons = []string{dedup.ReasonUnknownOutcome.String()}
	return s
}

// hasUnknownOutcome reports whether s selects only unknown outcomes.
func (s selection) hasUnknownOutcome() bool {
	return len(s.selector.Reasons) == 1 && isUnknownOutcome(s.selector.Reasons[0])
}

// inGroup returns a copy of s that selects only the group with this key.
func (s selection) inGroup(key string) selection {
	s.selector.Groups = []string{key}
	return s
}

// eventLink shows an event as a link to those of the selected dead letters that have its routing key and type.
func (s selection) eventLink(name id.Event, text string) g.Node {
	return h.A(h.Class("event"), h.Href(s.ofEvent(name).url("queue")), g.Text(output.Escape(text)))
}

// ofEvent returns a copy of s whose addresses select only this routing key and type.
func (s selection) ofEvent(name id.Event) selection {
	s.selector.Events = id.EventFilter{RoutingKeys: []string{name.RoutingKey}, Types: []string{name.Type}} // url omits ""
	return s
}

// confirmURL returns the address of the page that confirms an action on the selection. count is the number of dead
// letters that the operator sees now, so that the page can warn of a change.
func (s selection) confirmURL(action bulkAction, count int) string {
	return s.url("confirm", "do", action.name, "seen", strconv.Itoa(count))
}

// listButtons returns the buttons that act on all count dead letters of a list. A list for deciding about each has
// them only if a retry of all is safe.
func (s selection) listButtons(count int, isForDeciding bool) g.Node {
	withActions := !isForDeciding || !s.queue.needsDecisions()

	return buttonRow(
		g.If(withActions, button(s.confirmURL(retryAction, count), "Retry all")),
		g.If(withActions, button(s.confirmURL(discardAction, count), "Discard all")),
		button(s.url("export"), "Export"),
	)
}

// groupButtons returns the buttons that act on a group, which s selects. A screen reader adds the cause.
func (s selection) groupButtons(group deadletters.Group, cause string) g.Node {
	decide := button(s.url("queue"), "Decide", h.Aria("label", "Decide: "+cause))
	retry := button(s.confirmURL(retryAction, group.Count), "Retry", h.Aria("label", "Retry: "+cause))
	discard := button(s.confirmURL(discardAction, group.Count), "Discard", h.Aria("label", "Discard: "+cause))

	switch {
	case isUnknownOutcome(group.Reason) && s.queue.needsDecisions():
		return buttonRow(decide)
	case group.Reason == dedup.ReasonConflict.String() || failure.IsCopyReason(group.Reason): // a retry would leave all out
		return buttonRow(decide, discard)
	default:
		return buttonRow(retry, discard)
	}
}
