package backlog

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
)

// RoundInterval is the pause between two rounds.
const RoundInterval = 30 * time.Second

const (
	roundTimeout = 10 * time.Second // for the broker's part of a round, and again for the store's

	// compareTimeout limits a comparison with the other replicas. On a slow store, the round leaves no time for it.
	compareTimeout = 20 * time.Second

	// seekersPerRound is how many queues ask the management API for standbys in one round, unless they suspect a stranger.
	seekersPerRound = 10
)

// Monitor keeps the watches of a process's queues up to date. The zero value is ready.
type Monitor struct {
	watches []*Watch
	rounds  int // made so far
}

// Add adds a watch. Call it before any other method.
func (m *Monitor) Add(w *Watch) { m.watches = append(m.watches, w) }

// Round counts and judges each queue, and returns when the next round is due. Rounds must not overlap.
func (m *Monitor) Round(ctx context.Context, countQueues broker.QueueCounter) (next time.Time) {
	round := m.rounds
	m.rounds++

	counts := m.count(ctx, countQueues, round)
	m.judge(ctx, round)

	// The comparison is part of the pause: a replica whose rounds are late misses the others' movements.
	next = time.Now().Add(RoundInterval)
	m.compare(ctx, round, counts)
	return next
}

// CompareIDs looks at the other replicas. Call it at the start, because a rollout can end before the first round.
func (m *Monitor) CompareIDs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()

	var running sync.WaitGroup
	for _, w := range m.watches {
		running.Go(func() { w.compareIDs(ctx) })
	}
	running.Wait()
}

// count counts the busy and the stopped queues. The session of an idle queue counts it anyway, so that is counted last,
// and only for a comparison.
func (m *Monitor) count(ctx context.Context, countQueues broker.QueueCounter, round int) broker.QueueCounts {
	var uncounted, suspected, idle []*Watch
	for _, w := range m.watches {
		switch {
		case w.needsCount():
			uncounted = append(uncounted, w)
		case !w.comparesIn(round):
			continue
		case w.shortfall.hasBegun():
			suspected = append(suspected, w)
		default:
			idle = append(idle, w)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()

	names := slices.Concat(shuffledNames(uncounted), shuffledNames(suspected), shuffledNames(idle))
	counts := countQueues(ctx, names)

	for _, w := range uncounted {
		if count, found := counts[w.opts.Queue.Name]; found && !count.Down {
			w.NoteCount(count.Ready, count.Consumers)
		}
	}
	return counts
}

// shuffledNames returns the queues' names in random order, so that counts that hang do not always hide the same others.
func shuffledNames(watches []*Watch) []string {
	names := make([]string, len(watches))
	for i, w := range watches {
		names[i] = w.opts.Queue.Name
	}

	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

// judge runs the rounds of all watches at once, so that they share round trips to the store.
func (m *Monitor) judge(ctx context.Context, round int) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()

	turns := (len(m.watches) + seekersPerRound - 1) / seekersPerRound

	var running sync.WaitGroup
	for i, w := range m.watches {
		seeksStandbys := i%turns == round%turns
		running.Go(func() { w.round(ctx, seeksStandbys) })
	}
	running.Wait()
}

// compare runs the comparisons that are due, all at once.
func (m *Monitor) compare(ctx context.Context, round int, counts broker.QueueCounts) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()

	var running sync.WaitGroup
	for _, w := range m.watches {
		if w.comparesIn(round) {
			running.Go(func() { w.compare(ctx, counts[w.opts.Queue.Name]) })
		}
	}
	running.Wait()
}
