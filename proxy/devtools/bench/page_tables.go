package main

// pageTable is a table of the page. The JSON file keeps the figures that no table shows.
type pageTable struct {
	title    string
	about    string
	measures []measure
	relative bool // each figure is divided by that of the scenario's control
	compared bool // the rows of other consumers also say how fast rabbitonce is beside them
	rows     []pageRow
}

// pageRow shows one program in one step of a scenario.
type pageRow struct {
	what           string
	scenario, step string
	program        program
}

// controls says where each scenario of a relative table has rabbitonce under the standard load.
var controls = map[string]struct {
	step    string
	program program
}{
	"stores":        {"Redis", programRabbitonce},
	"template":      {"", programRaw},
	"jq":            {"", programRaw},
	"batch-instant": {"", programSingly},
}

var pageTables = []pageTable{
	{
		title:    "Speed and memory",
		about:    "The default settings have a concurrency of 4. The *standard load* has `FORWARD_CONCURRENCY=64` and `PREFETCH=512`.",
		measures: []measure{speed, cost, peak},
		compared: true,
		rows: []pageRow{
			{"the default settings: rabbitonce", "defaults", "", programRabbitonce},
			{"the same under `retry`", "defaults", "", programRetry},
			{"the usual consumer", "defaults", "", programUsual},
			{"the plain consumer", "defaults", "", programBaseline},
			{"the standard load: rabbitonce", "standard", "", programRabbitonce},
			{"the same under `retry`", "standard", "", programRetry},
			{"the usual consumer", "standard", "", programUsual},
			{"the plain consumer", "standard", "", programBaseline},
		},
	},
	{
		title:    "A service that needs 5 ms",
		about:    "The service's own limit is 800 messages a second at a concurrency of 4, and 12,800 at 64.",
		measures: []measure{speed, limitShare},
		compared: true,
		rows: []pageRow{
			{"the default settings: rabbitonce", "service-5ms", "defaults", programRabbitonce},
			{"the same under `retry`", "service-5ms", "defaults", programRetry},
			{"the usual consumer", "service-5ms", "defaults", programUsual},
			{"the plain consumer", "service-5ms", "defaults", programBaseline},
			{"the standard load: rabbitonce", "service-5ms", "concurrency 64", programRabbitonce},
			{"the same under `retry`", "service-5ms", "concurrency 64", programRetry},
			{"the usual consumer", "service-5ms", "concurrency 64", programUsual},
			{"the plain consumer", "service-5ms", "concurrency 64", programBaseline},
		},
	},
	{
		title:    "Compared with the standard load",
		about:    "Each figure is a ratio to the standard load, which each scenario measures anew.",
		measures: []measure{speed, cost, peak},
		relative: true,
		rows: []pageRow{
			{"PostgreSQL", "stores", "PostgreSQL", programRabbitonce},
			{"PostgreSQL with a million records", "stores", "PostgreSQL, 1,000,000 records", programRabbitonce},
			{"MariaDB", "stores", "MariaDB", programRabbitonce},
			{"a JSON template", "template", "", programRabbitonce},
			{"a jq program", "jq", "", programRabbitonce},
			{"batches of 100, with a concurrency of 4", "batch-instant", "", programRabbitonce},
		},
	},
	{
		title:    "Other work",
		about:    "These loads cannot be compared with the standard one.",
		measures: []measure{speed},
		rows: []pageRow{
			{"php-fpm that takes 10 ms a request, with a concurrency of 4", "batch-php", "", programSingly},
			{"the same in batches of 100", "batch-php", "", programRabbitonce},
			{"publishing, 16 requests at once", "publish", "", programRabbitonce},
			{"an outbox in PostgreSQL, rows of 500 bytes", "outbox", "no delayed rows", programRabbitonce},
		},
	},
	{
		title:    "Delay",
		about:    "While expired records are removed, the p99 can vary severalfold from run to run.",
		measures: []measure{medianLatency, tailLatency},
		rows: []pageRow{
			{"from publishing to the POST, at 100 messages a second", "batch-lone", "", programSingly},
			{"the same with batches", "batch-lone", "", programRabbitonce},
			{"from publishing to the POST, at 500 a second, while PostgreSQL removes expired records", "cleaning", "PostgreSQL", programRabbitonce},
			{"from an outbox row's commit to its deletion", "outbox", "no delayed rows", programRabbitonce},
			{"a call and its reply, with direct reply-to", "call", "direct", programRabbitonce},
			{"the same with the plain consumer", "call", "direct", programBaseline},
		},
	},
	{
		title:    "Idle queues",
		about:    "A replica keeps asking the store and the broker about a queue that is empty.",
		measures: []measure{idleCPU, peak},
		rows: []pageRow{
			{"an empty queue", "idle", "", programRabbitonce},
			{"200 empty queues", "idle-queues", "", programRabbitonce},
		},
	},
	{
		title:    "A distant store",
		about:    "Each row names the round trip to [the store](sizing.md#a-slow-store). The bodies have 100 bytes.",
		measures: []measure{speed},
		rows: []pageRow{
			{"Redis at 20 ms, concurrency 16", "round-trips", "Redis 20ms, 16 x 1", programRabbitonce},
			{"Redis at 100 ms, concurrency 16", "round-trips", "Redis 100ms, 16 x 1", programRabbitonce},
			{"Redis at 100 ms, 2 batches of 100", "round-trips", "Redis 100ms, 2 x 100", programRabbitonce},
			{"PostgreSQL at 20 ms, concurrency 16", "round-trips", "PostgreSQL 20ms, 16 x 1", programRabbitonce},
			{"PostgreSQL at 100 ms, concurrency 16", "round-trips", "PostgreSQL 100ms, 16 x 1", programRabbitonce},
			{"PostgreSQL at 100 ms, 2 batches of 100", "round-trips", "PostgreSQL 100ms, 2 x 100", programRabbitonce},
		},
	},
}
