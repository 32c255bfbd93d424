package redrive

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/tools/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// Dead letters with one ID and different bodies are different messages, and the service has seen at most one of them.
// A deletion therefore reads the queue twice: a dry run finds the bodies, and only those are deleted.

// digestPattern matches a value of Options.Body.
var digestPattern = regexp.MustCompile(`^[0-9a-f]{12}$`)

// digest returns the first 12 hexadecimal digits of the SHA-256 of a dead letter's body.
func digest(dead republish.DeadLetter) string {
	sum := sha256.Sum256(dead.Body)
	return hex.EncodeToString(sum[:6])
}

// bodyInfo describes a body, so that the operator can choose it.
type bodyInfo struct {
	digest string
	reason string // of the first dead letter with this body
	size   int
	kind   string // see letter.EventKey
}

// bodiesByID holds the different bodies of the dead letters that a deletion selects.
type bodiesByID map[string][]bodyInfo

// has reports whether a dead letter with the same ID, body and kind was added.
func (b bodiesByID) has(dead republish.DeadLetter) bool {
	wanted, kind := digest(dead), letter.EventKey(dead)
	return slices.ContainsFunc(b[dead.ID], func(known bodyInfo) bool { return known.digest == wanted && known.kind == kind })
}

// add notes the body of a dead letter under its ID, unless it is already known.
func (b bodiesByID) add(dead republish.DeadLetter) {
	if b.has(dead) {
		return
	}

	b[dead.ID] = append(b[dead.ID], bodyInfo{
		digest: digest(dead),
		reason: dead.Reason,
		size:   len(dead.Body),
		kind:   letter.EventKey(dead),
	})
}

// checkUnambiguous returns a UsageError for the first ID that has several bodies or kinds.
func (b bodiesByID) checkUnambiguous(syntax answer.Syntax) error {
	for _, id := range slices.Sorted(maps.Keys(b)) {
		bodies := b[id]
		isOtherBody := func(body bodyInfo) bool { return body.digest != bodies[0].digest }
		if len(bodies) > 1 && !slices.ContainsFunc(bodies, isOtherBody) {
			return answer.Usagef("nothing was deleted: the dead letters with the ID %s may be %d different events. "+
				"Choose one by its routing key or type, or discard it by its name", answer.DisplayID(id), len(bodies))
		}
		if len(bodies) > 1 {
			return answer.Usagef("nothing was deleted: the dead letters with the ID %s have %d different bodies. "+
				"Choose one with %sreason, or with %s",
				answer.DisplayID(id), len(bodies), syntax.Prefix, formatChoices(bodies, syntax))
		}
	}

	return nil
}

// formatChoices lists, for each of the first bodies, the option that selects it.
func formatChoices(bodies []bodyInfo, syntax answer.Syntax) string {
	const maxChoices = 10
	shown := bodies[:min(len(bodies), maxChoices)]

	var choices []string
	for _, body := range shown {
		reason := answer.Escape(body.reason)
		choices = append(choices, fmt.Sprintf("%sbody %s (%s, %d bytes)", syntax.Prefix, body.digest, reason, body.size))
	}

	return strings.Join(choices, " or ")
}

// findBodies makes a dry run of the deletion, and saves the bodies of the selected dead letters in r.bodies.
// It fails if an ID has several bodies: those are different messages, and the operator must choose one.
func (r *Redrive) findBodies(ctx context.Context, cfg *config.Config) error {
	options := r.options
	options.DryRun = true
	dryRun := newRun(r.queue, options, r.syntax)

	err := dryRun.Run(ctx, cfg, &Output{Out: io.Discard, Notes: r.out.Notes})
	r.bodies = dryRun.bodies
	r.Report.Warning = dryRun.Report.Warning // of what it has republished

	// Missing IDs do not prevent the deletion of the others. The deletion itself reports them.
	if len(dryRun.Report.IDsNotFound) > 0 {
		return nil
	}

	r.Report.Letters = dryRun.Report.Letters // the report shows the queue's length even if the run ends here
	r.Report.Held = dryRun.Report.Held

	isAmbiguous := errors.As(err, new(answer.UsageError)) // already says that nothing was deleted
	if err != nil && !isAmbiguous {
		return fmt.Errorf("nothing was deleted: %w", err)
	}
	return err
}
