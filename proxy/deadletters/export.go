package deadletters

import (
	"cmp"
	"context"
	"io"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/archive"
	"rabbitonce/proxy/deadletters/letter"
)

// Export writes the selected dead letters as JSON Lines, copies included, and returns them. It changes nothing.
func (q *Queue) Export(
	ctx context.Context, selector letter.Selector, to io.Writer, onProgress ProgressFunc,
) (Selection, Scan, error) {
	var exported Selection
	writer := archive.NewWriter(to)
	scan, err := q.browseStored(ctx, q.newSieve(selector), noLimit, onProgress, func(dead republish.DeadLetter) error {
		exported.add(dead)
		return writer.Write(dead)
	})

	flushErr := writer.Flush() // even after an error, so that the output has all that was read
	return exported, scan, cmp.Or(err, flushErr)
}
