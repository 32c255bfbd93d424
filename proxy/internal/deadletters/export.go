package deadletters

import (
	"cmp"
	"context"
	"io"

	"rabbitonce/proxy/internal/deadletters/archive"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// Export writes the selected dead letters as JSON Lines, copies included, and returns their names. It changes nothing.
func (q *Queue) Export(
	ctx context.Context, selector Selector, to io.Writer, onProgress ProgressFunc,
) (Names, Scan, error) {
	names := Names{}
	writer := archive.NewWriter(to)
	scan, err := q.browse(ctx, selector, noLimit, onProgress, func(dead republish.DeadLetter) error {
		names[letter.NameOf(dead)] = true
		return writer.Write(dead)
	})

	flushErr := writer.Flush() // even after an error, so that the output has all that was read
	return names, scan, cmp.Or(err, flushErr)
}
