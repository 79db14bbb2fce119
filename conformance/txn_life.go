package conformance

import (
	"fmt"
	"slices"
)

// This file has the table of a transaction's life: each way in which it ends, and each request that can follow.
// engine_life.go runs its cells.
//
// The cases are generated, because a broker can keep a guarantee on one path and break it on the
// next.

// An ending is one way in which a transaction ends, with what happens to its transactional id afterwards.
type ending struct {
	section string
	first   int    // the number of its first case in section
	title   string // follows "after"
	end     func(*cell)
	onlyTV2 bool
	needs   []Need

	byEndTxn bool // the last request was the producer's own EndTxn
	commits  bool
	timesOut bool
	replaced bool // another instance has taken over the transactional id
	nextOpen bool // a later transaction is open
}

var endings = []ending{
	{section: "txn/retry", first: 2, title: "a commit", end: (*cell).commit, byEndTxn: true, commits: true},
	{section: "txn/retry", first: 6, title: "an abort", end: (*cell).abort, byEndTxn: true},
	{section: "txn/timeout", first: 2, title: "a timeout", end: (*cell).awaitTimeout, timesOut: true},
	{section: "txn/zombie", first: 4, title: "fencing", end: (*cell).replace, replaced: true},
	{
		section: "txn/zombie", first: 8, title: "fencing and the successor's first write", replaced: true, nextOpen: true,
		end: inOrder((*cell).replace, (*cell).writeNext),
	}, {
		section: "txn/zombie", first: 12, title: "fencing and the successor's commit", replaced: true,
		end: inOrder((*cell).replace, (*cell).writeNext, (*cell).commit),
	}, {
		section: "txn/zombie", first: 16, title: "fencing and the successor's abort", replaced: true,
		end: inOrder((*cell).replace, (*cell).writeNext, (*cell).abort),
	}, {
		section: "txn/zombie", first: 20, title: "a commit and fencing", commits: true, replaced: true,
		end: inOrder((*cell).commit, (*cell).replace),
	}, {
		section: "txn/epoch", first: 6, title: "an abort and an epoch bump", needs: []Need{api(keyInitProducerID, 3)},
		end: inOrder((*cell).abort, (*cell).bumpEpoch),
	}, {
		// Protocol 1 cannot tell a late request from one of the next transaction; see txn/epoch/4.
		section: "txn/epoch", first: 10, title: "a commit and the next write", commits: true, nextOpen: true, onlyTV2: true,
		end: inOrder((*cell).commit, (*cell).writeNext),
	}, {
		section: "txn/epoch", first: 12, title: "an abort and the next write", nextOpen: true, onlyTV2: true,
		end: inOrder((*cell).abort, (*cell).writeNext),
	},
}

func inOrder(steps ...func(*cell)) func(*cell) {
	return func(l *cell) {
		for _, step := range steps {
			step(l)
		}
	}
}

// A lifeRow is one case of the table.
type lifeRow struct {
	ending
	tv      int
	offsets bool // its transactions have offsets instead of records
}

// keepsEpoch reports whether the epoch of the ended transaction is still the current one.
func (r lifeRow) keepsEpoch() bool { return r.tv == 1 && r.byEndTxn }

// A lateRequest is a request with the producer id and epoch of a transaction that has ended.
type lateRequest struct {
	name     string
	send     func(*cell) int16 // returns the error code; nil sends nothing
	accepted bool              // by Kafka
	harmless bool              // Kafka's response depends on its release and transaction.version, so only the effects are judged
	restart  bool              // a new instance writes the next transaction
	both     bool              // the transactions have records as well as offsets
}

// lateRequests returns the cells of the row.
func (r lifeRow) lateRequests(c *cluster) []lateRequest {
	end := func(commit bool) func(*cell) int16 {
		return func(l *cell) int16 { return l.old.endAt(l.old.endVersion(), commit).ErrorCode }
	}
	all := []lateRequest{
		{name: "no late request", both: r.offsets},
		{name: "late EndTxn commit", send: end(true), accepted: r.byEndTxn && r.commits},
		{name: "late EndTxn abort", send: end(false), accepted: r.byEndTxn && !r.commits || r.timesOut && r.tv == 2},
	}
	// Kafka aborts an open transaction even for an InitProducerId with a stale epoch.
	if !r.nextOpen && c.apis[keyInitProducerID].max >= 3 {
		all = append(all, lateRequest{
			name: "late InitProducerId", accepted: r.tv == 1 && !r.replaced, restart: !r.replaced,
			harmless: r.timesOut || r.tv == 2 && !r.replaced,
			send:     func(l *cell) int16 { return l.t.initProducerID(l.old.resumeCall()).ErrorCode },
		})
	}
	if r.offsets {
		return append(all, r.lateOffsets()...)
	}
	return append(all, r.lateRecords()...)
}

func (r lifeRow) lateRecords() []lateRequest {
	all := []lateRequest{{
		// After it, Kafka rejects higher sequences of the same epoch; see txn/sequence/4.
		name: "late retry of Produce", harmless: r.keepsEpoch(), restart: r.keepsEpoch(),
		send: func(l *cell) int16 { return l.old.send(l.log, 0, 1).ErrorCode },
	}, {
		name: "late Produce with the next sequence",
		send: func(l *cell) int16 { return l.old.send(l.log, 1, 1).ErrorCode },
	}, {
		name: "late Produce to another partition",
		send: func(l *cell) int16 { return l.old.send(l.other, 0, 1).ErrorCode },
	}}
	if r.tv == 1 {
		add := func(l *cell) int16 { return l.old.addPartitions(3, l.log) }
		all = append(all, lateRequest{name: "late AddPartitionsToTxn", send: add, accepted: r.keepsEpoch()})
	}
	return all
}

func (r lifeRow) lateOffsets() []lateRequest {
	all := []lateRequest{{
		name: "late TxnOffsetCommit",
		send: func(l *cell) int16 { return l.old.commitOffset(l.old.offsetVersion(), l.group, l.log, 99, nil) },
	}}
	if r.tv == 1 {
		add := func(l *cell) int16 { return l.old.addOffsets(4, l.group) }
		all = append(all, lateRequest{name: "late AddOffsetsToTxn", send: add, accepted: r.keepsEpoch()})
	}
	return all
}

// lifeCases returns the table's cases of one section: for each ending and protocol, one with records and one with offsets.
func lifeCases(section string) (cases []Case) {
	for _, e := range endings {
		if e.section != section {
			continue
		}
		rows := []lifeRow{{e, 1, false}, {e, 1, true}, {e, 2, false}, {e, 2, true}}
		if e.onlyTV2 {
			rows = rows[2:]
		}
		for i, r := range rows {
			cases = append(cases, r.toCase(fmt.Sprintf("%s/%d", section, e.first+i)))
		}
	}
	return cases
}

func (r lifeRow) toCase(id string) Case {
	protocol, needs := "EndTxn v4 or older", tv1()
	if r.tv == 2 {
		protocol, needs = "transaction.version=2", tv2()
	}
	content, state, accepted := "records", "aborted", "late writes and commits are rejected"
	if r.offsets {
		content, needs = "offsets", append(txnOffsets(r.tv), api(keyOffsetFetch, 7))
	}
	if r.commits {
		state = "committed"
	}
	if r.byEndTxn {
		accepted = "a retry of EndTxn succeeds, late writes are rejected"
	}
	return Case{
		ID:          id,
		Title:       fmt.Sprintf("with %s, after %s, %s, and the %s stay %s", protocol, r.title, accepted, content, state),
		Requirement: "KIP-98, KIP-360, KIP-447, KIP-890; TransactionCoordinator",
		Needs:       slices.Concat(needs, r.needs),
		Run:         r.run,
	}
}
