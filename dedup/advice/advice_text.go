package advice

import (
	"fmt"
	"strings"
)

func whyUse(messages uint64, f PlaceFacts) string {
	text := fmt.Sprintf("use DEDUP_ID_FROM=%s: each of %d messages has an ID there, and none that of a message with another content", f.Place, messages)
	if f.Repeats > 0 {
		return text + fmt.Sprintf(". %d came again with the same ID and content, and would be skipped: make sure that they are copies", f.Repeats)
	}
	return text + ". None came again with the same ID, so nothing shows that a copy keeps it: send one message twice by hand"
}

func whyBlind(f PlaceFacts, repeated uint64) string {
	return fmt.Sprintf("%s has an ID for each message, but %d messages came again by their content or another ID, and only %d of them by this one. If they are copies, the publisher makes a new ID when it sends again, and they would not be recognised; if each is to be done, use %s. Look at some of them",
		f.Place, repeated, f.again.all(), f.Place)
}

func whyChanged(f PlaceFacts) string {
	return fmt.Sprintf("%s is made for the ID of a message, but %d messages have that of an earlier one with another content. If any of them is to be done, no setting is right: have the publisher send another message_id in each. Only if all of them are copies in which the publisher has changed something, such as a time, use %s with DEDUP_ON_CONFLICT=duplicate. Look at some of them",
		f.Place, f.Conflicts, f.Place)
}

func whyOften(f PlaceFacts) string {
	return fmt.Sprintf("%s has an ID for each message, but %d messages have that of an earlier one with the same content, some of them again and again. If they are copies, use %s; if they are work that comes regularly, all but the first would be skipped. Look at some of them",
		f.Place, f.Repeats, f.Place)
}

func whyUnnamed(f PlaceFacts, repeated uint64) string {
	text := f.Place + " is another one in each message with another content, but "
	switch {
	case f.Place == "correlation-id":
		text += "the messages of a conversation share it: it is right only if the publisher makes a new one for each message, and if no replies come to this queue"
	case f.about != "":
		text += fmt.Sprintf("says the same as %s, and may name what the message is about: it is right only if there is never more than one message for it in this queue", f.about)
	case !f.names && namedMessage(f.Place, nil):
		text += "so short that another message may get the same: a counter begins again, two publishers count, customers have such numbers. It is right only if none of that can be"
	default:
		text += "it may name what the message is about: it is right only if there is never more than one message for it in this queue"
	}
	if repeated > 0 {
		text += fmt.Sprintf(", and if the %d messages with the content of an earlier one are copies", repeated)
	}
	return text + ". Better have the publisher send a message_id of the message alone"
}

// whyNone says what is wrong with the places that could have been.
func whyNone(messages uint64, facts []PlaceFacts) string {
	var reasons []string
	for _, f := range facts {
		if !namedID(f.Place) || len(reasons) == 4 {
			continue
		}
		switch f.Verdict {
		case PlaceMissing:
			reasons = append(reasons, fmt.Sprintf("%s is missing in %d", f.Place, messages-f.Carried))
		case PlaceShared:
			reasons = append(reasons, fmt.Sprintf("%s is that of an earlier message with another content in %d", f.Place, f.Conflicts))
		case PlaceConstant:
			reasons = append(reasons, fmt.Sprintf("%s is that of an earlier message in %d", f.Place, f.Repeats))
		}
	}
	text := fmt.Sprintf("no place has an ID of its own for each of %d messages", messages)
	if len(reasons) > 0 {
		text += ": " + strings.Join(reasons, "; ")
	}
	return text + ". Have the publisher send a message_id"
}
