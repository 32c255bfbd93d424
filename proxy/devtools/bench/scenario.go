package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// program is what is measured.
type program string

const (
	programBaseline   program = "baseline"
	programUsual      program = "usual"
	programFloor      program = "floor"
	programRabbitonce program = "rabbitonce"
	programSingly     program = "singly"   // rabbitonce without the load's batches
	programRaw        program = "raw"      // rabbitonce without the load's template
	programRetry      program = "retry"    // rabbitonce under FORWARD_ON_UNKNOWN=retry
	programStandard   program = "standard" // rabbitonce with the standard load in place of the step's
)

// earlierPrefix begins the name of a binary of -against. Its file's name follows.
const earlierPrefix = "earlier "

func (p program) isEarlier() bool { return strings.HasPrefix(string(p), earlierPrefix) }

// getsOptions reports whether the program runs with the load's batches and template.
func (p program) getsOptions() bool { return p == programRabbitonce || p.isEarlier() }

func (p program) isRabbitonce() bool {
	return p.getsOptions() || p == programSingly || p == programRaw || p == programRetry || p == programStandard
}

// loadIn returns what the program is given to do in a step.
func (p program) loadIn(st step) load {
	if p == programStandard {
		return standard()
	}
	return st.load
}

// load is what a program is given to do.
type load struct {
	messages    int
	copies      int               // per cent of the messages that are published once more
	size        int               // bytes of a body
	classic     bool              // a classic queue instead of a quorum queue
	concurrency int               // FORWARD_CONCURRENCY
	prefetch    int               // PREFETCH
	replicas    int               // processes on the same queue
	queues      int               // that share the messages
	service     time.Duration     // how long the service works on a request
	closing     bool              // the service closes each connection after its answer
	records     int               // in Redis beforehand
	rate        int               // messages a second, published while the program runs; 0 publishes all before it starts
	idle        time.Duration     // nothing is published: how long to look at the program
	tenths      bool              // measure each tenth of the run too
	counted     bool              // run under Valgrind, which counts instructions
	env         map[string]string // further settings
	sql         sqlLoad           // the store, unless it is Redis
	roundTrip   time.Duration     // added to every reply of the store
	publishing  bool              // the service publishes instead of consuming
	replyTo     string            // a caller waits there for each reply; "" without callers
	batch       int               // FORWARD_BATCH
	template    string            // FORWARD_BODY
	php         bool              // the service is php-fpm
	deadLetters bool              // the messages are dead letters, and a command groups them
	outbox      bool              // the service publishes through a table
	delayedRows int               // in that table beforehand
}

// total is how many deliveries there are, copies included.
func (l load) total() int { return l.messages + l.messages*l.copies/100 }

// step is one load of a scenario.
type step struct {
	label string // "" when there is only one
	load  load
}

// scenario is a named measurement.
type scenario struct {
	name      string
	about     string
	quick     bool      // measured unless others are chosen
	maxRounds int       // of a slow scenario; 0 is no limit
	programs  []program // in the order in which they run
	steps     []step
	columns   []measure
	bounds    []bound // of each step, unless they name one
}

// boundsOf returns the bounds that a step is held to.
func (sc scenario) boundsOf(st step) []bound {
	isForAnotherStep := func(b bound) bool { return b.step != "" && b.step != st.label }
	return slices.DeleteFunc(slices.Clone(sc.bounds), isForAnotherStep)
}

// standard is the load that the bounds are about: 1 KiB, a quorum queue, concurrency 64, prefetch 512.
func standard() load {
	return load{messages: 40_000, size: 1 << 10, concurrency: 64, prefetch: 512, replicas: 1, queues: 1}
}

// with returns the load, changed.
func (l load) with(change func(*load)) load {
	change(&l)
	return l
}

// The programs of a scenario, in the order in which they run.
var (
	alone    = []program{programRabbitonce}
	pair     = []program{programBaseline, programRabbitonce}
	trio     = []program{programBaseline, programFloor, programRabbitonce}
	everyone = []program{programBaseline, programUsual, programFloor, programRabbitonce, programRetry}
)

var (
	throughput = []measure{speed, cost, machineCost, peak}
	latencies  = []measure{medianLatency, tailLatency, cost, peak}
)

// allScenarios are those with bounds, and then those that show how cost grows.
func allScenarios() []scenario {
	return slices.Concat(boundedScenarios(), publishScenarios(), callScenarios(), batchScenarios(), deadLetterScenarios(),
		[]scenario{outboxScenario(), templateScenario(), jqScenario(), connectionScenario()}, storeScenarios(), growthScenarios())
}

func boundedScenarios() []scenario {
	one := func(l load) []step { return []step{{load: l}} }
	return []scenario{
		{
			name: "standard", about: "1 KiB, quorum queue, concurrency 64, prefetch 512", quick: true,
			programs: everyone, steps: one(standard()), columns: throughput, bounds: loadBounds(),
		},
		{
			name: "defaults", about: "the same with the default settings: concurrency 4, prefetch 16", quick: true,
			programs: []program{programBaseline, programUsual, programRabbitonce, programRetry}, columns: throughput,
			steps:  one(standard().with(func(l *load) { l.messages, l.concurrency, l.prefetch = 20_000, 4, 16 })),
			bounds: []bound{atLeast(speed, 1.1).over(programUsual), atLeast(speed, 0.75).over(programBaseline)},
		},
		quickServiceScenario(),
		{
			name: "dups", about: "the same with 30% duplicates, each published 1,000 messages after its original", quick: true, maxRounds: 3,
			programs: trio, steps: one(standard().with(func(l *load) { l.copies = 30 })), columns: throughput, bounds: noWorse(),
		},
		{
			name: "small-prefetch", about: "the same with concurrency 10 and the prefetch that is its default, 40",
			programs: trio, steps: one(standard().with(func(l *load) { l.concurrency, l.prefetch = 10, 40 })),
			columns: throughput, bounds: noWorse(),
		},
		{
			name: "small-bodies", about: "the same with bodies of 64 bytes",
			programs: trio, steps: one(standard().with(func(l *load) { l.size = 64 })), columns: throughput, bounds: noWorse(),
		},
		{
			name: "large-bodies", about: "the same with bodies of 64 KiB, 5,000 messages",
			programs: trio, steps: one(standard().with(func(l *load) { l.size, l.messages = 64<<10, 5_000 })),
			columns: throughput, bounds: noWorse(),
		},
		{
			name: "classic", about: "the same with a classic queue", quick: true, maxRounds: 3,
			programs: pair, steps: one(standard().with(func(l *load) { l.classic = true })), columns: throughput,
			bounds: noWorse(),
		},
		{
			name: "slow-service", about: "a service that takes 20 ms, concurrency 64: at most 64 / 0.020 s = 3,200 a second", quick: true, maxRounds: 3,
			programs: pair, steps: one(standard().with(func(l *load) { l.service = 20 * time.Millisecond })),
			columns: []measure{speed, limitShare, serviceTime, cost, peak}, bounds: []bound{atLeast(speed, 0.99).over(programBaseline)},
		},
		{
			name: "latency", about: "100 messages a second for 10 seconds, from publishing to POST", quick: true, maxRounds: 3,
			programs: pair, steps: one(standard().with(func(l *load) { l.messages, l.rate = 1_000, 100 })), columns: latencies,
			bounds: []bound{atMost(medianLatency, 1).above(programBaseline), atMost(tailLatency, 5).above(programBaseline)},
		},
		{
			name: "idle", about: "an empty queue for 20 seconds", quick: true, maxRounds: 1,
			programs: alone, steps: one(standard().with(func(l *load) { l.messages, l.idle = 0, 20*time.Second })),
			columns: []measure{peak, idleCPU}, bounds: []bound{atMost(idleCPU, 0.5)},
		},
		{
			name: "start", about: "from the start of the process to its first POST, messages waiting", quick: true,
			programs: alone, steps: one(standard().with(func(l *load) { l.messages = 1_000 })),
			columns: []measure{startTime, binarySize}, bounds: []bound{atMost(startTime, 0.5)},
		},
		{
			name: "many-queues", about: "the start with 200 queues, one message in each", maxRounds: 3,
			programs: []program{programStandard, programRabbitonce},
			steps:    one(standard().with(func(l *load) { l.messages, l.queues = 200, 200 })),
			columns:  []measure{finishTime, peak},
			bounds:   []bound{atMost(finishTime, 0.5).over(programStandard)}, // the standard load shows how fast the machine is
		},
		{
			name: "idle-queues", about: "200 empty queues for a minute", maxRounds: 3,
			programs: alone, steps: one(standard().with(func(l *load) { l.messages, l.queues, l.idle = 0, 200, time.Minute })),
			columns: []measure{peak, idleCPU},
		},
		{
			name: "huge-bodies", about: "a service that takes 250 ms, concurrency 4, GOMEMLIMIT=230MiB", maxRounds: 3,
			programs: alone, columns: []measure{speed, limitShare, peak},
			bounds: []bound{
				atLeast(limitShare, 90).in("1 MiB"), atLeast(limitShare, 90).in("5 MiB"), atLeast(limitShare, 75).in("20 MiB"),
				atMost(peak, 256),
			},
			steps: steps([]int{1 << 20, 5 << 20, 20 << 20}, bytesText, func(n int, l *load) {
				l.size, l.messages, l.classic, l.concurrency, l.prefetch, l.service = n, 80, true, 4, 16, 250*time.Millisecond
				l.env = map[string]string{"GOMEMLIMIT": "230MiB"}
			}),
		},
		instructionScenario(),
		{
			name: "backlog", about: "1,000,000 messages wait; speed and memory by tenth of the run", maxRounds: 1,
			programs: []program{programStandard, programRabbitonce},
			steps:    one(standard().with(func(l *load) { l.messages, l.tenths = 1_000_000, true })),
			columns:  []measure{speed, cost, peak, speedKept, memoryGrown},
			bounds:   []bound{atLeast(speedKept, 0.9), atMost(memoryGrown, 1.1), atMost(peak, 1.15).over(programStandard)},
		},
	}
}

// quickServiceScenario has a service as quick as real ones get. Each moment that a slot stands empty shows in its speed.
func quickServiceScenario() scenario {
	wide := standard().with(func(l *load) { l.service = 5 * time.Millisecond })
	narrow := wide.with(func(l *load) { l.messages, l.concurrency, l.prefetch = 2_500, 4, 16 })

	return scenario{
		name: "service-5ms", about: "a service that takes 5 ms: at most 800 a second with the defaults, and 12,800 with concurrency 64",
		quick: true, programs: everyone, columns: []measure{speed, limitShare, serviceTime, cost, peak},
		steps: []step{{label: "defaults", load: narrow}, {label: "concurrency 64", load: wide}},
		bounds: []bound{
			atLeast(speed, 1).over(programUsual),
			atLeast(speed, 0.97).over(programBaseline).in("defaults"),
			atLeast(speed, 0.95).over(programBaseline).in("concurrency 64"),
			atLeast(speed, 0.9).over(programFloor).in("defaults"),
			atLeast(speed, 0.6).over(programFloor).in("concurrency 64"),
		},
	}
}

// connectionScenario has the services for which rabbitonce often opens a new connection.
func connectionScenario() scenario {
	defaults := standard().with(func(l *load) { l.messages, l.concurrency, l.prefetch = 5_000, 4, 16 })
	slow := defaults.with(func(l *load) { l.messages, l.service = 800, 25*time.Millisecond })
	closing := func(l *load) { l.closing = true }

	return scenario{
		name: "connections", about: "the default settings, with a service that takes 25 ms or closes each connection",
		programs: pair, columns: throughput,
		steps: []step{
			{label: "25 ms", load: slow},
			{label: "25 ms, closing", load: slow.with(closing)},
			{label: "closing", load: defaults.with(closing)},
		},
	}
}

// instructionScenario has the loads whose cost matters most.
func instructionScenario() scenario {
	wide := standard().with(func(l *load) { l.counted = true })
	defaults := wide.with(func(l *load) { l.messages, l.concurrency, l.prefetch = 10_000, 4, 16 })

	return scenario{
		name: "instructions", about: "three loads under Valgrind, for changes too small to show in time", maxRounds: 3,
		programs: []program{programFloor, programRabbitonce}, columns: []measure{instructions},
		steps: []step{
			{label: "standard", load: wide},
			{label: "defaults", load: defaults},
			{label: "closing", load: defaults.with(func(l *load) { l.closing = true })},
		},
	}
}

// noWorse are those of other loads.
func noWorse() []bound {
	return []bound{atLeast(speed, 1).over(programBaseline), atMost(cost, 1).over(programBaseline)}
}

// loadBounds are those of a run under full load.
func loadBounds() []bound {
	return []bound{
		atMost(cost, 1.75).over(programFloor), atLeast(speed, 0.55).over(programFloor),
		atMost(cost, 0.85).over(programBaseline), atLeast(speed, 0.95).over(programBaseline), atMost(peak, 45),
	}
}

func growthScenarios() []scenario {
	return []scenario{
		{
			name: "growth-concurrency", about: "requests at once, with a prefetch of 8 times as many",
			programs: pair, columns: throughput,
			steps: steps([]int{1, 4, 16, 64, 256}, strconv.Itoa, func(n int, l *load) {
				l.concurrency, l.prefetch = n, 8*n
				l.messages = min(l.messages, 5_000*n) // one at a time is slow
			}),
		},
		{
			name: "growth-prefetch", about: "prefetch, with concurrency 64",
			programs: pair, columns: throughput,
			steps: steps([]int{64, 128, 256, 512, 960}, strconv.Itoa, func(n int, l *load) { l.prefetch = n }),
		},
		{
			name: "growth-size", about: "bytes of a body",
			programs: pair, columns: throughput,
			steps: steps([]int{64, 256, 1 << 10, 4 << 10, 16 << 10, 64 << 10}, bytesText, func(n int, l *load) {
				l.size = n
				l.messages = min(l.messages, 320<<20/n) // no more than fits any disk
			}),
		},
		{
			name: "growth-dups", about: "duplicates, per cent of the messages; speed and cost count every delivery",
			programs: pair, columns: throughput,
			steps: steps([]int{0, 15, 30, 45, 60}, percentText, func(n int, l *load) { l.copies = n }),
		},
		{
			name: "growth-replicas", about: "processes on one queue; cost is that of all, memory that of the largest", maxRounds: 3,
			programs: alone, columns: throughput,
			steps: steps([]int{1, 2, 3, 4}, strconv.Itoa, func(n int, l *load) { l.replicas = n }),
		},
		{
			name: "growth-records", about: "records that Redis holds beforehand", maxRounds: 3,
			programs: alone, columns: throughput,
			steps: steps([]int{0, 1_000_000}, countText, func(n int, l *load) { l.records = n }),
		},
		{
			name: "growth-queues", about: "queues that share the messages, with the default concurrency and prefetch", maxRounds: 3,
			programs: alone, columns: throughput,
			steps: steps([]int{1, 20, 200}, strconv.Itoa, func(n int, l *load) { l.queues, l.concurrency, l.prefetch = n, 4, 16 }),
		},
		{
			name: "growth-cores", about: "GOMAXPROCS of the process",
			programs: alone, columns: throughput,
			steps: steps([]int{1, 2, 4}, strconv.Itoa, func(n int, l *load) { l.env = map[string]string{"GOMAXPROCS": strconv.Itoa(n)} }),
		},
	}
}

// steps are standard loads that differ in one number.
func steps(numbers []int, label func(int) string, change func(n int, l *load)) []step {
	var all []step
	for _, n := range numbers {
		all = append(all, step{label: label(n), load: standard().with(func(l *load) { change(n, l) })})
	}
	return all
}

func bytesText(n int) string {
	if n < 1<<10 {
		return fmt.Sprintf("%d B", n)
	}
	if n < 1<<20 {
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

func percentText(n int) string { return fmt.Sprintf("%d%%", n) }

func countText(n int) string { return thousands(float64(n)) }

func printScenarios(out io.Writer) {
	for _, s := range allScenarios() {
		mark := ""
		if s.quick {
			mark = " (quick)"
		}
		_, _ = fmt.Fprintf(out, "%-20s %s%s\n", s.name, s.about, mark)
	}
}
