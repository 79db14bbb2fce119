//go:build unix

package main

// The verdicts, as the page names them.
const (
	none            = "no guarantee"
	atMostOnce      = "at most once"
	atLeastOnce     = "at least once"
	effectivelyOnce = "effectively once"
	stops           = "stops"
	differs         = "differs"
)

// safeSeeds is the number of seeds for a program that is effectively once. One seed is enough to show a fault.
const safeSeeds = 3

// A pattern is a program of examples/patterns with its argument.
type pattern struct {
	Name    string
	Section string // the heading in the page's table
	What    string
	File    string
	Arg     string
	truth   string
	flags   string // of oncelog try, for the shell; $PATTERNS is the directory of the programs
	table   string // whose rows are the results
	sql     bool   // it uses the database although its results are in a topic
	redis   bool
}

const (
	database = "A consumer writes to a database"
	calls    = "A consumer calls a payment service"
	outbox   = "A service publishes what it has accepted"
	receipts = "A consumer writes to another topic"

	generated = "--input orders"
	byAccount = `--input orders --data "$PATTERNS/orders.jsonl" --key-field account`
	paying    = "--input orders --calls PAYMENTS_URL"
	posted    = "--post 'http://127.0.0.1:{port}/orders' --output orders"
	toTopic   = "--input orders --output receipts"
)

var patterns = []pattern{
	{Name: "sum", Section: database, What: "no protection",
		File: "sum.py", truth: atLeastOnce, flags: byAccount, table: "balances"},
	{Name: "unique-key", Section: database, What: "a unique key, with `on conflict do nothing`",
		File: "unique_key.py", truth: effectivelyOnce, flags: generated, table: "invoices"},
	{Name: "stuck", Section: database, What: "a unique key, whose error is not caught",
		File: "stuck.py", truth: stops, flags: generated, table: "invoices"},
	{Name: "swallow", Section: database, What: "a unique key, but errors of the database are only logged",
		File: "swallow.py", truth: atMostOnce, flags: generated, table: "invoices"},
	{Name: "sum-sequence", Section: database, What: "a sequence number stored with the result",
		File: "sum_sequence.py", truth: effectivelyOnce, flags: byAccount, table: "balances"},
	{Name: "sum-offset", Section: database, What: "the offset stored with the result",
		File: "sum_offset.py", truth: effectivelyOnce, flags: byAccount, table: "balances"},
	{Name: "sum-inbox", Section: database, What: "an inbox table in the same transaction",
		File: "sum_inbox.py", truth: effectivelyOnce, flags: byAccount, table: "balances"},
	{Name: "mark-first", Section: database, What: "a mark in Redis before the work",
		File: "mark_first.py", truth: atMostOnce, flags: generated, table: "charges", redis: true},
	{Name: "mark-after", Section: database, What: "a mark in Redis after the work",
		File: "mark_after.py", truth: atLeastOnce, flags: generated, table: "charges", redis: true},

	{Name: "pay-none", Section: calls, What: "no idempotency key",
		File: "pay.py", Arg: "none", truth: atLeastOnce, flags: paying},
	{Name: "pay-process", Section: calls, What: "a random key, kept for the retries",
		File: "pay.py", Arg: "process", truth: atLeastOnce, flags: paying},
	{Name: "pay-order", Section: calls, What: "the order's id as the key",
		File: "pay.py", Arg: "order", truth: effectivelyOnce, flags: paying},

	{Name: "ingest-early", Section: outbox, What: "it responds before the broker has acknowledged",
		File: "ingest.py", Arg: "early", truth: none, flags: posted},
	{Name: "ingest-wait", Section: outbox, What: "it responds after the broker has acknowledged",
		File: "ingest.py", Arg: "wait", truth: atLeastOnce, flags: posted},
	{Name: "relay-before", Section: outbox, What: "an outbox relay marks a row, then sends it",
		File: "relay.py", Arg: "before", truth: atMostOnce, flags: "--output orders", sql: true},
	{Name: "relay-after", Section: outbox, What: "an outbox relay sends a row, then marks it",
		File: "relay.py", Arg: "after", truth: atLeastOnce, flags: "--output orders", sql: true},
	{Name: "outbox-inbox", Section: outbox, What: "that relay, followed by a consumer with an inbox",
		File: "outbox_inbox.sh", truth: effectivelyOnce, flags: "--topic orders", table: "balances"},

	{Name: "unchecked", Section: receipts, What: "`flush`, without a look at the result",
		File: "unchecked.py", truth: none, flags: toTopic},
	{Name: "transaction-ignore", Section: receipts, What: "a transaction that stays open during a rebalance",
		File: "transaction.py", Arg: "ignore", truth: atLeastOnce, flags: toTopic},
	{Name: "transaction-revoke", Section: receipts, What: "a transaction that ends when partitions are revoked",
		File: "transaction.py", Arg: "revoke", truth: effectivelyOnce, flags: toTopic},
}
