package redrive

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/republish"
)

// Dead letters with one ID and different bodies are different messages, and the service has seen at most one of them. A deletion
// therefore reads the queue twice: a survey finds the bodies, and only those are deleted.

// digestPattern matches a value of Options.Body.
var digestPattern = regexp.MustCompile(`^[0-9a-f]{12}$`)

// digest is the beginning of the SHA-256 of a dead letter's body.
func digest(l republish.DeadLetter) string {
	sum := sha256.Sum256(l.Body)
	return hex.EncodeToString(sum[:6])
}

// body describes the first dead letter that has it.
type body struct {
	digest, reason string
	size           int
}

// bodiesByID holds the different bodies of the dead letters that a deletion selects.
type bodiesByID map[string][]body

func (b bodiesByID) has(l republish.DeadLetter) bool {
	wanted := digest(l)
	return slices.ContainsFunc(b[l.ID], func(known body) bool { return known.digest == wanted })
}

func (b bodiesByID) add(l republish.DeadLetter) {
	if !b.has(l) {
		b[l.ID] = append(b[l.ID], body{digest: digest(l), reason: l.Reason, size: len(l.Body)})
	}
}

// needChoice returns a UsageError for the first ID that has several bodies.
func (b bodiesByID) needChoice(syntax answer.Syntax) error {
	const mostShown = 10
	for _, id := range slices.Sorted(maps.Keys(b)) {
		if len(b[id]) < 2 {
			continue
		}
		var choices []string
		for _, one := range b[id][:min(len(b[id]), mostShown)] {
			choices = append(choices, fmt.Sprintf("%sbody %s (%s, %d bytes)", syntax.Prefix, one.digest, answer.Escape(one.reason), one.size))
		}
		return answer.Usagef("nothing was deleted: the dead letters with the ID %s have %d different bodies. Choose one with %sreason, or with %s",
			answer.DisplayID(id), len(b[id]), syntax.Prefix, strings.Join(choices, " or "))
	}
	return nil
}

// survey finds the bodies that the deletion selects, in a dry run.
func (r *Redrive) survey(ctx context.Context, cfg *config.Config) error {
	options := r.options
	options.DryRun = true
	dry := newRun(r.queue, options, r.syntax)
	err := dry.Run(ctx, cfg, &Output{Out: io.Discard, Notes: r.out.Notes})
	if r.bodies = dry.bodies; len(dry.Report.IDsNotFound) > 0 { // the deletion reports them
		return nil
	}
	r.Report.Letters = dry.Report.Letters
	return err
}
