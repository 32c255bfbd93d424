package letter

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var validRound = regexp.MustCompile(`^[0-9a-f]{8}(\.[0-9a-f]{8})*(-lines)?$`)

// Round stands for one query of the guided steps, which settle many unknown outcomes. Its text leads from one command to the
// next. The zero value precedes the first query.
type Round struct {
	Checksum string // of the values that the query asks for
	AsLines  bool   // the query takes one value a line, and would find nothing in a list for SQL

	// omitted has the checksums of values that an earlier query has found, but whose dead letters stay. A collision only
	// leaves out one more dead letter.
	omitted map[string]bool
}

// ParseRound reads the result of Round.String.
func ParseRound(text string) (*Round, error) {
	if !validRound.MatchString(text) {
		return nil, errors.New("give it as list or done has printed it")
	}

	text, asLines := strings.CutSuffix(text, "-lines")
	parts := strings.Split(text, ".")
	round := &Round{Checksum: parts[0], AsLines: asLines, omitted: map[string]bool{}}
	for _, part := range parts[1:] {
		round.omitted[part] = true
	}
	return round, nil
}

func (r Round) String() string {
	text := strings.Join(append([]string{r.Checksum}, slices.Sorted(maps.Keys(r.omitted))...), ".")
	if r.AsLines {
		text += "-lines"
	}
	return text
}

// Omits reports whether an earlier query has found a value. No later one asks for it, so it must not be retried.
func (r Round) Omits(value string) bool { return len(r.omitted) > 0 && r.omitted[Checksum(value)] }

// Omitting returns a copy of r that omits these values too.
func (r Round) Omitting(values []string) Round {
	omitted := map[string]bool{}
	maps.Copy(omitted, r.omitted)
	for _, value := range values {
		omitted[Checksum(value)] = true
	}

	r.omitted = omitted
	return r
}

// Checksum returns 8 hexadecimal digits that stand for these values, in any order.
func Checksum(values ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", [][]string{slices.Sorted(slices.Values(values))}))
	return fmt.Sprintf("%x", sum[:4])
}
