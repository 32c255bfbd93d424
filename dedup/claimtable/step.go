package claimtable

import (
	"bytes"
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"slices"

	"rabbitonce/dedup/database"
)

// MaxText is the size limit of a value.
const MaxText = 255

// Value is what a key holds. The zero value stands for none.
type Value struct {
	Text    string
	Expires int64 // in Unix milliseconds, by the database's clock
}

// Step reads one key and may change it, atomically.
type Step struct {
	Key string

	// Apply returns what the key is to hold. It may be called again, even after its change was made. The last call
	// counts.
	Apply func(found Value, now int64) Value

	// Err is set by Run. After an error the change may have been made, or may still be made.
	Err error

	id   rowID
	sent row // the row that the latest round tried to write for this step; zero if none
}

// rowID is the beginning of the key's SHA-256. Unlike the key it fits every index, and no collation or encoding applies
// to it.
type rowID [16]byte

// rowIDOf returns the ID of the row that holds a key.
func rowIDOf(key string) rowID {
	sum := sha256.Sum256([]byte(key))
	return rowID(sum[:len(rowID{})])
}

// row is a stored value. Deleting stores the zero Value, so there is only one kind of write.
type row struct {
	value   Value
	id      rowID
	version int64 // grows by one with each write; 0 if there is no row
}

// isZero reports whether r stands for no row.
func (r *row) isZero() bool { return r.version == 0 }

// Run runs the steps, and sets the Err of each. Steps with the same key keep their order.
func (t *Table) Run(ctx context.Context, steps []Step) {
	pending := make([]*Step, len(steps))
	for i := range steps {
		step := &steps[i]
		step.id = rowIDOf(step.Key)
		step.sent = row{}
		step.Err = nil
		pending[i] = step
	}

	err := t.withConn(ctx, func(conn *tableConn) (err error) {
		for len(pending) > 0 {
			pending, err = conn.runRound(ctx, pending)

			// A statement that ended in a conflict had no effect, so the next round simply tries again.
			if err != nil && database.KindOf(err) != database.Conflict {
				return err
			}
		}
		return nil
	})

	for _, step := range pending {
		step.Err = err
	}
}

// runRound reads the steps' rows with one statement, and writes their changes with another.
// It returns the steps that need another round, also after an error.
func (c *tableConn) runRound(ctx context.Context, steps []*Step) (unfinished []*Step, err error) {
	ids := make([]rowID, len(steps))
	for i, step := range steps {
		ids[i] = step.id
	}

	rows, now, err := c.read(ctx, ids)
	if err != nil {
		return steps, err
	}

	changes, unfinished := applySteps(steps, rows, now)
	if len(changes) == 0 {
		return nil, nil
	}

	// Writers that lock rows in the same order cannot deadlock.
	slices.SortFunc(changes, func(a, b change) int { return bytes.Compare(a.row.id[:], b.row.id[:]) })

	allWritten, err := c.write(ctx, changes, now)
	if !allWritten {
		return unfinished, err // the next round's read shows which changes were stored
	}

	// Every change was stored. Only the steps that waited for another step on their row are left.
	wasWritten := func(step *Step) bool { return !step.sent.isZero() }
	return slices.DeleteFunc(unfinished, wasWritten), nil
}

// applySteps applies the steps to the rows that were read, and returns the changes to write. It changes each row at
// most once, so that every stored version is the result of one step.
//
// A step is unfinished if it has a change to write, or if it has to wait for an earlier step's change of its row.
func applySteps(steps []*Step, rows map[rowID]row, now int64) (changes []change, unfinished []*Step) {
	hasChange := map[rowID]bool{}

	for _, step := range steps {
		found := rows[step.id]

		storedInLastRound := !step.sent.isZero() && found == step.sent
		step.sent = row{}
		if storedInLastRound {
			continue
		}

		if hasChange[step.id] {
			unfinished = append(unfinished, step)
			continue
		}

		next := step.nextRow(found, now)
		if next.isZero() { // the step changes nothing
			continue
		}

		step.sent = next
		hasChange[step.id] = true
		changes = append(changes, change{row: next, isNew: found.isZero()})
		unfinished = append(unfinished, step)
	}

	return changes, unfinished
}

// nextRow applies the step to the row that was found, and returns the row to write.
// It returns the zero row if the step changes nothing.
func (s *Step) nextRow(found row, now int64) row {
	current := found.value
	if current.Expires <= now {
		current = Value{} // an expired value counts as absent
	}

	next := s.Apply(current, now)
	if next == current {
		return row{}
	}

	version := found.version
	if found.isZero() {
		// A new row starts at a random version, so that a late write cannot match a row that was removed and created
		// again.
		const maxInitialVersion = 1 << 62
		version = 1 + rand.Int64N(maxInitialVersion)
	}

	return row{value: next, id: s.id, version: version + 1}
}

// Read returns a key's value and the database's clock. The value is zero if the key is missing or has expired.
func (t *Table) Read(ctx context.Context, key string) (value Value, now int64, err error) {
	observe := func(found Value, clock int64) Value {
		value = found
		now = clock
		return found // unchanged, so nothing is written
	}

	steps := []Step{{Key: key, Apply: observe}}
	t.Run(ctx, steps)

	return value, now, steps[0].Err
}
