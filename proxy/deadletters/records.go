package deadletters

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/records/inspect"
)

const storeTimeout = 10 * time.Second

var errMemoryStore = errors.New("with DEDUP_STORE=memory, only the running process can access the records")

// recordStore gives one call access to the records of a queue.
type recordStore struct {
	queue     config.Queue
	store     *dedup.Store
	ownsStore bool  // the store was opened for this call
	err       error // why there is no store

	loss *letter.StoreLoss // filled by the first lookUp that finds no record
}

// openRecords uses the store of Options, or else opens the configured store. A failure to open it is reported by lookUp.
// The caller must close the result.
func (q *Queue) openRecords() recordStore {
	if q.store != nil {
		return recordStore{queue: q.settings, store: q.store, loss: new(letter.StoreLoss)}
	}
	if q.cfg.Dedup.Store == dedup.StoreMemory {
		return recordStore{queue: q.settings, err: errMemoryStore}
	}

	store, err := config.OpenStore(q.cfg)
	return recordStore{
		queue:     q.settings,
		store:     store,
		ownsStore: err == nil,
		err:       err,
		loss:      new(letter.StoreLoss),
	}
}

func (r recordStore) close() {
	if r.ownsStore {
		_ = r.store.Close()
	}
}

// lookUp reads the record of a dead letter's ID. For a dead letter without an ID, it returns the zero value.
func (r recordStore) lookUp(ctx context.Context, dead republish.DeadLetter) recordLookup {
	if dead.ID == "" {
		return recordLookup{}
	}

	messageID := identify(r.queue.Dedup, letter.Original(dead))
	if r.err != nil {
		return recordLookup{id: messageID, err: r.err}
	}

	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()

	key := id.Key(r.queue.Dedup.Prefix, r.queue.Dedup.Consumer, messageID)
	sighting, err := r.store.Look(ctx, key)

	stored := recordLookup{Sighting: sighting, id: messageID, err: err}
	if err == nil && !sighting.Found && hadRecord(dead) {
		stored.mayBeLost = r.precedesLoss(ctx, dead)
	}
	return stored
}

// describe returns the record as the inspect command shows it, or nil if there is none or it cannot be read.
func (r recordStore) describe(ctx context.Context, dead republish.DeadLetter, stored recordLookup) *inspect.RecordInfo {
	source := r.queue.Dedup.Place(stored.id)
	query, err := inspect.NewQuery(r.queue, dead.ID, source, output.OnCommandLine)
	if !stored.Found || err != nil {
		return nil
	}

	query.Store = r.store
	found, _ := query.Records(ctx) // at most one, because the query names the ID's source
	if len(found) == 0 {
		return nil
	}

	return &found[0]
}

// recordLookup is what the store knows about the ID of a dead letter.
type recordLookup struct {
	dedup.Sighting
	id  id.ID
	err error // why the store could not be asked

	mayBeLost bool // there is no record, and the store has lost records since the dead letter was written
}

// everUnknown reports whether there is a record, and one of its attempts had an unknown outcome.
func (l recordLookup) everUnknown() bool { return l.Found && l.Record.EverUnknown }

// hasState reports whether there is a record in the given state.
func (l recordLookup) hasState(state dedup.State) bool { return l.Found && l.Record.State == state }

// belongsTo reports whether there is a record, and it may be that of this message: it has the same body, and names no
// other event.
func (l recordLookup) belongsTo(message *broker.Delivery) bool {
	if !l.Found || l.Record.Fingerprint != id.FingerprintOf(message.Body) {
		return false
	}
	return !id.KindOf(new(republish.Envelope(message))).Differs(l.Record.Kind, l.id)
}

// identify returns the ID under which a message is claimed. Its Value is "" if there is none.
func identify(cfg dedup.QueueConfig, message *broker.Delivery) id.ID {
	envelope := republish.Envelope(message)

	found, ok := cfg.IDFrom.Identify(envelope)
	if !ok && cfg.OnMissingID == dedup.MissingHash {
		return id.Hash(envelope)
	}

	return found
}

// hadRecord reports whether the process that wrote a dead letter also wrote a record for it. In a dead letter of the
// broker, a dead-id is only left from an earlier retry.
func hadRecord(dead republish.DeadLetter) bool {
	return !dead.ByBroker && letter.Annotation(dead, "dead-id") != ""
}
