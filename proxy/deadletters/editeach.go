package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/status/failure"
)

// NewIDsWarning returns the risks that the operator must accept before SendUnderNewIDs.
func (q *Queue) NewIDsWarning() string {
	warning := "if one of them is only a resend or a correction of a message that has succeeded, a new ID repeats that work"

	if places := q.settings.Dedup.IDFrom.String(); places != "message-id" {
		warning += ". A UUID overwrites the value that the service receives in " + places
	}
	return warning
}

// ForNewIDs returns selector without the copies that observe mode has sent, unless it asks for them.
func (*Queue) ForNewIDs(_ context.Context, selector letter.Selector) (letter.Selector, error) {
	selector.Guard = &letter.Guard{}
	return selector, nil
}

// SendUnderNewIDs does what Edit does with an unchanged body, for many conflicts or messages without an ID. It refuses
// those that need a closer look. With a backup, which may be nil, the dead letters are exported first.
func (q *Queue) SendUnderNewIDs(ctx context.Context, names letter.Names, backup Backup, onProgress ProgressFunc) (Result, error) {
	records := q.openRecords()
	defer records.close()

	sendable, scan, err := q.writeBackup(ctx, names, backup, onProgress)
	if err != nil {
		return Result{Scan: scan}, fmt.Errorf("nothing was sent, because the backup is incomplete: %w", err)
	}

	sent := letter.Names{}
	edit := action{name: "edit", rate: q.DefaultRate(), publishes: true, sawOtherReader: scan.Held}
	edit.decide = func(dead republish.DeadLetter) (reader.Step, error) {
		name := letter.NameOf(dead)
		if !sendable[name] {
			return reader.Keep(), refusef("it is not in the backup, because another reader held it: edit it again")
		}
		if sent[name] {
			return afterNamesakeWasSent(dead)
		}

		step, err := q.sendUnderNewID(dead, records.lookUp(ctx, dead))
		sent[name] = err == nil
		return step, err
	}

	return q.runAction(ctx, names, edit, onProgress)
}

func (q *Queue) sendUnderNewID(dead republish.DeadLetter, stored recordLookup) (reader.Step, error) {
	rule := q.editRule(dead, stored)

	switch {
	case stored.err != nil && !errors.Is(stored.err, errMemoryStore): // the record may show that a retry has succeeded
		return reader.Keep(), stored.err
	case !needsNewID(dead, stored):
		return reader.Keep(), refusef("it has an ID of its own: retry it")
	case dead.Reason == failure.ConflictUnknown:
		return reader.Keep(), refusef("its work may be done: check in the service, then edit it alone")
	case rule.Refusal != "" || rule.Caution != "":
		return reader.Keep(), refusef("%s", cmp.Or(rule.Refusal, rule.Caution))
	}

	renamed, err := q.newReplacement(dead, stored, nil)
	if err != nil {
		return reader.Keep(), err
	}
	return reader.PutBack(dead.Replaced(renamed.message)), nil
}
