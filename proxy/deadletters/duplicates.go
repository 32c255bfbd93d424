package deadletters

import (
	"context"
	"hash/maphash"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
)

// duplicateFinder finds the dead letters that have the ID, body and kind of another: a message that was published twice
// leaves two. Without an ID, they may also be two equal orders. It keeps only a hash and the name of each.
type duplicateFinder struct {
	seed maphash.Seed
	seen []hashedName
}

type hashedName struct {
	hash uint64
	name letter.Name
}

func newDuplicateFinder() *duplicateFinder { return &duplicateFinder{seed: maphash.MakeSeed()} }

func (f *duplicateFinder) add(name letter.Name, dead republish.DeadLetter) {
	f.seen = append(f.seen, hashedName{hash: f.hash(dead), name: name})
}

func (f *duplicateFinder) hash(dead republish.DeadLetter) uint64 {
	idHash := maphash.String(f.seed, dead.ID)
	bodyHash := maphash.Bytes(f.seed, dead.Body)
	kindHash := maphash.String(f.seed, letter.EventKey(dead))
	return maphash.Comparable(f.seed, [3]uint64{idHash, bodyHash, kindHash})
}

// of returns the names of the duplicates of a dead letter.
func (f *duplicateFinder) of(dead republish.DeadLetter) (names []letter.Name) {
	wanted := f.hash(dead)
	for _, other := range f.seen {
		if other.hash == wanted {
			names = append(names, other.name)
		}
	}
	return names
}

// warning names the duplicates of a dead letter that is corrected. It is "" if there are none.
func (f *duplicateFinder) warning(corrected republish.DeadLetter) string {
	names := f.of(corrected)

	switch {
	case len(names) == 0:
		return ""
	case corrected.ID == "":
		return "other dead letters without an ID have the same body: " + joinNames(names) + ". " + sameBodyRisk
	default:
		return "Other dead letters have the same ID and the original body. Sending them can repeat the work, " +
			"so discard them: " + joinNames(names)
	}
}

const sameBodyRisk = "They may be one message that was published twice, or separate orders. " +
	"Each gets an ID of its own, so each that you send is processed"

// SameBodyWarnings names the selected dead letters without an ID that have the body and kind of another dead letter.
func (q *Queue) SameBodyWarnings(ctx context.Context, selected Selection, onProgress ProgressFunc) (warnings []string, err error) {
	if selected.withoutID == 0 {
		return nil, nil
	}

	finder := newDuplicateFinder()
	var seen Selection
	_, err = q.browse(ctx, letter.Selector{}, noLimit, onProgress, func(dead republish.DeadLetter) error {
		if dead.ID == "" && seen.add(dead) {
			finder.add(letter.NameOf(dead), dead)
		}
		return nil
	})

	byHash := map[uint64][]letter.Name{}
	for _, dead := range finder.seen {
		byHash[dead.hash] = append(byHash[dead.hash], dead.name)
	}
	for _, dead := range finder.seen {
		names := byHash[dead.hash]
		if len(names) > 1 && selected.Names[dead.name] {
			warnings = append(warnings, "these dead letters without an ID have the same body: "+joinNames(names)+". "+sameBodyRisk)
			delete(byHash, dead.hash)
		}
	}
	return warnings, err
}
