package advice

import "rabbitonce/dedup/id"

// LikelyPlace returns a place that holds what looks like the ID of one message, or "". Like the advice, it names only
// places that are meant for message IDs.
func LikelyPlace(e *id.Envelope) string {
	if retryFormatOf(e) != nil { // its ID alone would skip the publisher's retries
		return ""
	}

	fields := fieldsOf(e)
	frameworkPlaces := frameworkIDPlaces(fields)

	for _, candidate := range fields {
		// A CloudEvent's id needs its source, and an ambiguous name may stand for something else.
		if !hasMessageIDName(candidate.place, nil) || hasAmbiguousName(candidate.place) {
			continue
		}
		if own, _ := isOwnID(candidate, fields, frameworkPlaces); own {
			return candidate.place
		}
	}
	return ""
}
