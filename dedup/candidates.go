package dedup

import (
	"cmp"
	"slices"

	"rabbitonce/dedup/id"
)

// Candidates returns the IDs under which a message may be recorded when only the ID's value is known:
// one for each source in DEDUP_ID_FROM and DEDUP_ON_MISSING_ID, in that order.
func (c *QueueConfig) Candidates(value string) []id.ID {
	all := c.IDFrom.Candidates(value)
	if hashed := c.IDFrom.FoundAt(id.SourceHash, value); c.OnMissingID == MissingHash && !slices.Contains(all, hashed) {
		all = append(all, hashed)
	}
	return all
}

// Candidate returns the ID of a message whose value was found at source. DEDUP_ID_FROM need not list the source,
// because the setting may have changed since the message was claimed.
func (c *QueueConfig) Candidate(source, value string) (id.ID, error) {
	if err := id.CheckSource(source); err != nil {
		return id.ID{}, err
	}
	return c.IDFrom.FoundAt(source, value), nil
}

// Place returns the source of an ID, as written in DEDUP_ID_FROM.
func (c *QueueConfig) Place(of id.ID) string { return cmp.Or(of.Source, c.IDFrom.First()) }
