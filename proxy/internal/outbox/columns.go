package outbox

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// columns holds a dialect's SQL expression for each field of [row]. Each can yield NULL, except version and digest.
type columns struct {
	version string
	digest  string

	// These are truncated to one character more than AMQP allows, so that a value that is too long is still refused.
	id       string
	exchange string
	key      string

	attempts    string
	headers     string
	headersSize string
	payload     string
	payloadSize string
}

// size returns the expression for the bytes of headers and payload.
func (c columns) size() string {
	return fmt.Sprintf("coalesce(%s, 0) + coalesce(%s, 0)", c.headersSize, c.payloadSize)
}

// selectList returns the expressions whose values parseRows reads. The content of a large row is selected as NULL.
func (c columns) selectList() string {
	list := []string{"seq", c.version, c.id, c.exchange, c.key, c.attempts, c.headersSize, c.payloadSize}
	for _, content := range []string{c.headers, c.payload, c.digest} {
		list = append(list, fmt.Sprintf("CASE WHEN %s <= %d THEN %s END", c.size(), maxSmallRow, content))
	}
	return strings.Join(list, ", ")
}

// parseRows converts a query result with the columns of [columns.selectList] to rows.
func parseRows(result [][]string) ([]*row, error) {
	rows := make([]*row, len(result))
	for i, cells := range result {
		scan := &scanner{cells: cells}
		seq, err := strconv.ParseInt(scan.next(), 10, 64)
		if err != nil {
			return nil, Problem{
				Cause:  "the column seq has a value that is no bigint",
				Remedy: "make it the table's numeric primary key",
			}
		}

		r := &row{seq: seq}
		r.version = scan.next()
		r.id = scan.next()
		r.destination.exchange = scan.next()
		r.destination.key = scan.next()

		// These cells hold a number or NULL, which is read as 0.
		r.attempts, _ = strconv.Atoi(scan.next())
		r.headersSize, _ = strconv.ParseInt(scan.next(), 10, 64)
		r.payloadSize, _ = strconv.ParseInt(scan.next(), 10, 64)

		r.scanContent(scan)
		rows[i] = r
	}
	return rows, nil
}

// scanContent reads the row's content from the next three cells.
func (r *row) scanContent(scan *scanner) {
	r.headers = scan.next()
	r.payload = scan.next()
	r.digest = scan.next()
}

// pollResult is the result of a dialect's poll, in the order of its columns.
type pollResult struct {
	replicaTest string        // the value of [database.Conn.ReplicaTest]
	rowSecurity bool          // row security applies to our user
	due         bool          // at least one row is due
	lag         time.Duration // how long the oldest row has been due
}

// parsePoll reads the one row that a dialect's poll returns.
func parsePoll(cells []string) pollResult {
	scan := scanner{cells: cells}
	return pollResult{
		replicaTest: scan.next(),
		rowSecurity: scan.next() == "1",
		due:         scan.next() == "1",
		lag:         parseLag(scan.next()),
	}
}

// parseLag converts the oldest row's lag from seconds to a duration. It returns 0 if no row is due.
func parseLag(text string) time.Duration {
	const maxLag = 100 * 365 * 24 * time.Hour

	seconds, _ := strconv.ParseFloat(text, 64) // text is empty if the table has no rows
	seconds = max(seconds, 0)                  // due_at can be in the future
	seconds = min(seconds, maxLag.Seconds())   // due_at can be -infinity
	return time.Duration(seconds * float64(time.Second))
}

// scanner reads the cells of one row of a query result from left to right.
type scanner struct{ cells []string }

// next returns the next cell. NULL is the empty string.
func (s *scanner) next() string {
	cell := s.cells[0]
	s.cells = s.cells[1:]
	return cell
}
