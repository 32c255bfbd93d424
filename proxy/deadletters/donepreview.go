package deadletters

import (
	"context"
	"errors"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

const maxExplainedRefusals = 10

// DonePreview says in advance what MarkDone would do with the selected dead letters.
type DonePreview struct {
	Accepted Selection
	Refused  Selection
	Refusals []string // the ID and the reason, for the first few of Refused
}

// PreviewDone is SelectDone, but also reads the records, and sorts out the dead letters that MarkDone would refuse.
func (q *Queue) PreviewDone(ctx context.Context, selector letter.Selector, onProgress ProgressFunc) (DonePreview, Scan, error) {
	records := q.openRecords()
	defer records.close()

	var preview DonePreview
	selecting := q.newSelecting(selector)
	selecting.forDone = true
	selecting.accepts = func(dead republish.DeadLetter) (bool, error) {
		err := q.checkCanBeDone(dead, records.lookUp(ctx, dead))
		if errors.As(err, new(output.RefusedError)) {
			preview.addRefused(dead, err)
			return false, nil
		}
		return err == nil, err // the store may have failed
	}

	accepted, scan, err := selecting.run(ctx, onProgress)
	preview.Accepted = accepted
	return preview, scan, err
}

func (p *DonePreview) addRefused(dead republish.DeadLetter, refusal error) {
	counts := p.Refused.add(dead)
	if counts && len(p.Refusals) < maxExplainedRefusals {
		p.Refusals = append(p.Refusals, "the dead letter "+output.DisplayID(dead.ID)+" stays: "+refusal.Error())
	}
}
