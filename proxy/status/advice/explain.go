package advice

import (
	"fmt"
	"slices"
	"strings"
)

// The objections to a candidate. The first argument of each is the place.
const (
	conflictsText = "%s is meant for a message ID, but %d messages reuse an earlier value with different content. " +
		"If any of them must be processed, no setting is safe: have the publisher send a unique message_id. " +
		"Only if all are duplicates with a changed detail, such as a timestamp, " +
		"use %[1]s with DEDUP_ON_CONFLICT=duplicate. Inspect some of them"

	missedRepeatsText = "%s has an ID for each message, " +
		"but %d messages repeat earlier content or another ID, and only %d repeat this ID. " +
		"If they are duplicates, the publisher creates a new ID when it resends, and they would not be detected. " +
		"If each must be processed, use %[1]s. Inspect some of them"

	recurringText = "%s has an ID for each message, " +
		"but %d messages repeat an earlier ID and content, some of them many times or much later. " +
		"If they are duplicates, use %[1]s. " +
		"If they are recurring jobs, all but the first would be skipped. Inspect some of them"
)

// The objections to the setting of a retryFormat, which is the first argument of each.
const (
	incompleteText = "messages of %[2]s need DEDUP_ID_FROM=%[1]s, but it finds no ID in %[3]d of them. " +
		"Have their publisher send the missing values"

	mixedText = "%[3]d of %[4]d messages are from %[2]s, and need DEDUP_ID_FROM=%[1]s. " +
		"Make sure that your setting also identifies the others, or give them a queue of their own"

	chosenIDText = "%[2]s may be a counter, or identify an entity, such as an order. Read the publisher's code. " +
		"If new work always gets a new ID, and a resend keeps it, use DEDUP_ID_FROM=%[1]s"
)

// callersText is for messages that have a correlation ID in place of a message ID.
const callersText = "If callers wait for replies and give each call a random correlation_id, " +
	"use DEDUP_ID_FROM=message-id,correlation-id. Otherwise have the publisher send a unique message_id"

// explainLate returns a warning to append to the advice if IDs come back at long intervals, and otherwise "".
// The warning applies to every verdict, because a queue of scheduled jobs may never have enough messages for advice.
func explainLate(facts []PlaceFacts, configuredPlace string) string {
	const warning = ". In %s, an ID came back after %d minutes or more, %d time(s). " +
		"If a schedule sends the same ID for each run, " +
		"later runs would be skipped: give each run its own ID, or set DEDUP_RETENTION below the interval"

	for _, place := range facts {
		holdsIDs := place.ownID || place.Place == configuredPlace
		if holdsIDs && place.lateRepeats > 0 {
			return fmt.Sprintf(warning, place.Place, lateMinutes, place.lateRepeats)
		}
	}
	return ""
}

// explainUse returns the text that recommends a place.
func explainUse(messages uint64, facts PlaceFacts) string {
	text := fmt.Sprintf(
		"use DEDUP_ID_FROM=%s: all %d messages have an ID there, and no two different messages share one",
		facts.Place, messages)

	if facts.Repeats > 0 {
		return text + fmt.Sprintf(
			". %d repeated an earlier ID and content, and would be skipped: make sure that they are duplicates",
			facts.Repeats)
	}
	return text +
		". No ID was repeated, so it is not proven that a duplicate keeps its ID: send one message twice by hand"
}

// explainRetries says why a format needs its setting, and whether the configured DEDUP_ID_FROM starts with it.
func explainRetries(format *retryFormat, configured string) string {
	text := format.name + " publishes a retry under the same ID, so a place without its counter skips retries, even if it is rated fits"

	if strings.HasPrefix(configured+",", format.setting.String()+",") {
		return text + ". The queue already has the setting for " + format.name
	}
	return text + `. Before you change the setting, read "Changing the ID" in the manual`
}

// explainDoubtful describes a place whose values are unique so far but may not identify the message.
// repeated counts the suspected duplicates.
func explainDoubtful(facts PlaceFacts, repeated uint64) string {
	mayBeEntity := "may identify an entity, such as an order"
	if facts.Place != "message-id" { // which may also name the event, as in order-placed/17
		mayBeEntity += ": it is safe only if this queue never gets two messages for one entity"
	}

	namedLikeMessageID := hasMessageIDName(facts.Place, nil) // nil: without any framework's conventions

	text := facts.Place + " differs whenever the content differs, but "
	switch {
	case facts.base != "":
		text += facts.base + " alone does not: " +
			"it is safe only if each kind of event happens once for an entity, unlike two updates of one order"
	case facts.Place == "correlation-id":
		text += "the messages of a conversation share it: " +
			"it is safe only if each message gets a new one and this queue gets no replies"
	case facts.overlaps != "":
		text += "overlaps with " + facts.overlaps + " and " + mayBeEntity
	case namedLikeMessageID && !facts.ownID:
		text += "is short enough to collide if a counter restarts, two publishers count, or it is a customer number: " +
			"it is safe only if none of that can happen"
	default:
		text += mayBeEntity
	}

	var ifDuplicates string
	if repeated > 0 {
		ifDuplicates = fmt.Sprintf(", and if the %d messages that repeat earlier content are duplicates", repeated)
	}

	switch {
	case facts.Place == "message-id":
		return text + ". Read the publisher's code. If each event gets its own ID, also a later event of the same entity, " +
			"and a resend keeps it" + ifDuplicates + ", use DEDUP_ID_FROM=message-id"
	case facts.Place == "correlation-id":
		return text + ifDuplicates + ". " + callersText
	case facts.base != "":
		return text + ifDuplicates + ". If so, use DEDUP_ID_FROM=" + facts.Place
	default:
		return text + ifDuplicates + ". It is better to have the publisher send a unique message_id"
	}
}

// explainNone lists what is wrong with up to four places that are named like an ID.
func explainNone(messages uint64, facts []PlaceFacts) string {
	const maxReasons = 4

	var reasons []string
	for _, place := range facts {
		if !hasIDName(place.Place) || len(reasons) == maxReasons {
			continue
		}

		switch place.Verdict {
		case PlaceMissing:
			reasons = append(reasons, fmt.Sprintf("%s is missing in %d", place.Place, messages-place.Carried))
		case PlaceShared:
			reasons = append(reasons,
				fmt.Sprintf("%s is reused with different content in %d", place.Place, place.Conflicts))
		case PlaceConstant:
			reasons = append(reasons, fmt.Sprintf("%s is repeated in %d", place.Place, place.Repeats))
		}
	}

	text := fmt.Sprintf("no place has a unique ID for each of %d messages", messages)
	if len(reasons) > 0 {
		text += ": " + strings.Join(reasons, "; ")
	}

	if mayMixEventsAndCalls(messages, facts) {
		return text + ". " + callersText
	}

	request := "Have the publisher send a message_id"
	isSentAlways := func(place PlaceFacts) bool { return place.Place == "message-id" && place.Carried == messages }
	if slices.ContainsFunc(facts, isSentAlways) {
		request = "Have the publisher give each event its own ID"
	}
	return text + ". " + request + ". If two values together name one event, join them with + in DEDUP_ID_FROM instead"
}

// mayMixEventsAndCalls reports whether some messages have a message ID, and the others may have a correlation ID that
// different messages do not share.
func mayMixEventsAndCalls(messages uint64, facts []PlaceFacts) bool {
	var carried uint64
	for _, place := range facts {
		isProperty := place.Place == "message-id" || place.Place == "correlation-id"
		if isProperty && place.Verdict == PlaceMissing && place.Conflicts == 0 {
			carried += place.Carried
		}
	}
	return carried >= messages
}
