// Package advice recommends a DEDUP_ID_FROM from the messages that a queue receives in observe mode.
//
// A place is a property, header or JSON field that could hold an ID, written as in DEDUP_ID_FROM. The [Learner] counts how
// the values of each place repeat. Wrong advice would make rabbitonce skip real work, so any doubt results in [Undecided].
package advice
