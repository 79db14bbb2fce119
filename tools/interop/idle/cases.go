package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// The names that all cases use.
const (
	inputTopic  = "orders"
	outputTopic = "receipts"
	serviceName = "billing" // the group and the transactional id
)

// A commitMode is the way in which a service commits its offsets.
type commitMode string

const (
	automatic     commitMode = "auto"
	afterRecord   commitMode = "after-record"
	afterBatch    commitMode = "after-batch"
	beforeWork    commitMode = "before-work"
	inTransaction commitMode = "transaction"
	onTimer       commitMode = "transaction-timer" // it also repeats its offsets in a transaction, as Kafka Streams does
)

func (m commitMode) isTransactional() bool { return m == inTransaction || m == onTimer }

// A start is what a test does before it adds its rule.
type start string

const (
	backlog start = "backlog" // nothing; the service starts after the input was written
	cold    start = "cold"    // it waits for the service, which has written nothing yet
	warm    start = "warm"    // it also sends a first order, and waits again
	fixture start = "fixture" // it loads a fixture with an order and a topic that no group reads, and waits
)

// An inputKind is the way in which a test writes a part of its orders.
type inputKind string

const (
	sent      inputKind = "sent"
	committed inputKind = "committed" // in a transaction
	aborted   inputKind = "aborted"
)

// A testCase is a service, a test and a rule. Its seed determines all other fields, and its library can run it.
type testCase struct {
	seed uint64

	client        driver.Client
	commits       commitMode
	awaits        bool // the service waits for the result of each write
	repeats       bool // it repeats an awaited write that has failed
	idempotent    bool
	readCommitted bool
	work          time.Duration // before each write

	brokers    int
	partitions int // of both topics
	start      start
	input      []inputKind
	orders     int    // in each part of the input
	rule       string // or ""
}

func (c testCase) String() string {
	library := c.client.Name
	if c.client.NewGroups {
		library += "/KIP-848"
	}
	writes := "unawaited"
	if c.repeats {
		writes = "repeated"
	} else if c.awaits {
		writes = "awaited"
	}
	return fmt.Sprintf("%d: %s commits=%s writes=%s idempotent=%t read_committed=%t work=%s, brokers=%d partitions=%d start=%s "+
		"input=%d*%v, rule=%q", c.seed, library, c.commits, writes, c.idempotent, c.readCommitted, c.work, c.brokers, c.partitions,
		c.start, c.orders, c.input, c.rule)
}

// usable returns the newest version of each library whose adapter can keep the library's defaults.
func usable(clients []driver.Client) []driver.Client {
	return slices.DeleteFunc(slices.Clone(clients), func(c driver.Client) bool {
		newest := clients[slices.IndexFunc(clients, func(other driver.Client) bool { return other.Name == c.Name })]
		return c.Version != newest.Version || c.Has("no-defaults")
	})
}

// maxSeeds limits the seeds that selectCases skips in a row.
const maxSeeds = 200_000

// selectCases returns the first count cases that match, beginning at a seed.
func selectCases(clients []driver.Client, seed uint64, count int, selected *regexp.Regexp) ([]testCase, error) {
	var cases []testCase
	for skipped := 0; len(cases) < count; seed++ {
		c := generate(clients, seed)
		skipped++
		if selected.MatchString(c.String()) {
			cases = append(cases, c)
			skipped = 0
		}
		if skipped == maxSeeds {
			return nil, fmt.Errorf("none of %d cases matches %q; --list prints some cases", maxSeeds, selected)
		}
	}
	return cases, nil
}

// pick returns one of the choices. A choice that is repeated is more likely.
func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func generate(clients []driver.Client, seed uint64) testCase {
	random := rand.New(rand.NewPCG(seed, 0))
	c := testCase{seed: seed, client: pick(random, clients...)}
	c.chooseService(random)
	c.brokers = pick(random, 1, 1, 1, 3)
	c.partitions = pick(random, 1, 1, 2)
	c.start = pick(random, backlog, cold, cold, warm, fixture)
	c.input = pick(random, [][]inputKind{{sent}, {sent}, {sent}, {committed}, {aborted}, {aborted, sent}, {sent, aborted}}...)
	c.orders = pick(random, 1, 1, 3)
	c.rule = c.chooseRule(random)
	return c
}

func (c *testCase) chooseService(random *rand.Rand) {
	modes := []commitMode{automatic, automatic, automatic, afterRecord, afterBatch, beforeWork}
	if !c.client.Has("no-idempotence") {
		modes = append(modes, inTransaction, inTransaction, onTimer)
	}
	c.commits = pick(random, modes...)
	c.awaits = pick(random, true, false, false)
	c.idempotent = (c.client.Facts["idempotence"] == "on") == pick(random, true, true, false)
	c.readCommitted = (c.client.Facts["isolation"] == "read_committed") == pick(random, true, true, false)
	c.work = pick(random, 0, 0, 0, 0, 200*time.Millisecond, 200*time.Millisecond, 2*quietPeriod)
	if c.client.Has("no-idempotence") {
		c.idempotent = false
	}
	if c.commits.isTransactional() {
		c.idempotent = true
		c.awaits = c.awaits || c.client.Has("unordered") // its commit would overtake the write
	}
	c.repeats = c.awaits && !c.commits.isTransactional() && pick(random, true, false)
}

// receivesInput reports whether the service gets any order after the rule was added.
func (c testCase) receivesInput() bool {
	return !c.readCommitted || slices.ContainsFunc(c.input, func(kind inputKind) bool { return kind != aborted })
}
