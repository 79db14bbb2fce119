package conformance

import (
	"fmt"
	"maps"
	"time"
)

// shortTimeout is the timeout of a transaction that is meant to time out. A slow broker must accept its writes within it.
const shortTimeout = 3 * time.Second

// A life is one cell of the table in txn_life.go: a transactional id, and a model of what consumers must see of it.
type life struct {
	t       *T
	tv      int
	txid    string
	old     *producer // as it was in the first transaction
	current *producer // nil if no instance can write
	records bool      // whether transactions write records to log
	group   string    // for which transactions commit offsets; "" for none
	log     partition
	other   partition // gets no records; later transactions commit its offset, so that they hide no wrong offset of log

	writes                  int64
	open                    bool
	values, pendingValues   []string
	offsets, pendingOffsets map[partition]int64
}

// run runs the row's cells. Transactions that must time out are all opened first, so that the case waits only once.
func (r lifeRow) run(t *T) {
	requests := r.lateRequests(t.cluster)
	logs := int32(len(requests))
	partitions := logs + 1
	if r.offsets {
		logs, partitions = 1, 3 // each cell has its own group, and only one writes records; the last partition is for existingGroup
	}
	tp := t.newTopic(partitions)
	lives := make([]*life, len(requests))
	for i, req := range requests {
		l := &life{t: t, tv: r.tv, txid: t.name("txid"), records: !r.offsets || req.both, log: tp.at(int32(i) % logs), other: tp.at(logs)}
		if r.offsets {
			l.group = t.existingGroup(tp.at(partitions - 1)) // also waits for the group's coordinator before the timeout starts
		}
		lives[i] = l
		if r.timesOut {
			t.quietly(func() { l.start(int32(shortTimeout.Milliseconds())) })
		}
	}
	for i, l := range lives {
		t.startOver()
		t.quietly(func() {
			if !r.timesOut {
				l.start(transactionTimeout)
			}
			r.end(l)
		})
		t.labeled(requests[i].name, func() { l.follow(requests[i]) })
	}
	t.equal("high watermark of the partition that was in no transaction", t.highWatermark(tp.at(logs)), 0)
}

// start opens the first transaction, with a timeout in ms.
func (l *life) start(timeout int32) {
	defer l.t.fixture()()
	l.offsets = map[partition]int64{l.log: -1, l.other: -1}
	l.current = l.t.producerWith(initCall{txid: l.txid, timeout: timeout}, l.tv)
	l.write(l.log)
	l.old = l.current.clone()
}

// write opens a transaction with a record, an offset of the partition consumed, or both.
func (l *life) write(consumed partition) {
	p := l.current
	l.open = true
	l.writes++
	if l.records {
		l.pendingValues = p.batch(p.next[l.log], 1).values
		p.begin(l.log).append(l.log, 1)
	}
	if l.group != "" {
		l.pendingOffsets = map[partition]int64{consumed: l.writes}
		p.addOffset(l.group, consumed, l.writes, nil)
	}
}

func (l *life) writeNext() { l.write(l.other) }

func (l *life) commit() {
	l.current.end(true)
	l.values = append(l.values, l.pendingValues...)
	maps.Copy(l.offsets, l.pendingOffsets)
	l.awaitEnd(waitTime)
}

func (l *life) abort() {
	l.current.end(false)
	l.awaitEnd(waitTime)
}

// replace starts a new instance, which aborts an open transaction.
func (l *life) replace() {
	l.current = l.t.producerOf(l.txid, l.tv)
	l.awaitEnd(waitTime)
}

func (l *life) bumpEpoch() { l.current = l.t.producerWith(l.current.resumeCall(), l.tv) }

// awaitTimeout waits for the abort without a request for the transactional id, which might cause it.
func (l *life) awaitTimeout() {
	l.current = nil
	l.awaitEnd(shortTimeout + waitTime)
}

// awaitEnd waits until consumers see no open transaction. It leaves other errors of OffsetFetch to checkVisible.
func (l *life) awaitEnd(timeout time.Duration) {
	l.t.untilWithin(timeout, "the transaction ends", func() (string, bool) {
		if l.records && l.blocksReaders() {
			return "the last stable offset is below the high watermark", false
		}
		for p := range l.pendingOffsets {
			if code := l.t.fetchOffset(l.group, p, true).code; code == codeUnstableOffsetCommit {
				return "OffsetFetch returns " + codeName(code), false
			}
		}
		return "", true
	})
	l.open, l.pendingValues, l.pendingOffsets = false, nil, nil
}

func (l *life) blocksReaders() bool { return l.t.lastStable(l.log) != l.t.highWatermark(l.log) }

// follow sends a late request, and checks that it changes neither the ended transaction nor the next one.
func (l *life) follow(req lateRequest) {
	responded := req.send == nil || l.checkResponse(req)
	if unchanged := l.checkVisible("afterwards"); !responded || !unchanged {
		return // the model no longer describes the broker
	}
	l.t.quietly(func() {
		if l.current == nil || req.restart {
			l.replace()
		}
		if !l.open {
			l.writeNext()
		}
		l.commit()
	})
	l.checkVisible("after the next commit")
}

// checkResponse sends req, and reports whether the broker accepts or rejects it as Kafka does, with whichever error code.
func (l *life) checkResponse(req lateRequest) bool {
	code := l.t.settle("response", isVerificationPending, func() int16 { return req.send(l) })
	switch {
	case req.harmless, !req.accepted && code != codeNone:
		l.t.observe("response", codeName(code))
		return true
	case req.accepted:
		return l.t.code("response", code, codeNone)
	default: // wrongly accepted; the check names the errors with which Kafka rejects late requests
		return l.t.code("response", code, codeInvalidProducerEpoch, codeProducerFenced, codeInvalidTxnState, codeTransactionAbortable)
	}
}

// checkVisible reports whether the committed records and offsets are those of the model.
func (l *life) checkVisible(when string) bool {
	ok := true
	if l.records {
		const format = "%v, transaction open: %t"
		var got string
		l.t.quietly(func() { got = fmt.Sprintf(format, l.t.committed(l.log), l.blocksReaders()) })
		ok = l.t.equal("records shown "+when, got, fmt.Sprintf(format, l.values, l.open))
	}
	if l.group == "" {
		return ok
	}
	var got, want []string
	for _, p := range []partition{l.log, l.other} {
		model := committedOffset{offset: l.offsets[p]}
		if _, pending := l.pendingOffsets[p]; pending {
			model.code = codeUnstableOffsetCommit
		}
		got, want = append(got, l.t.fetchOffset(l.group, p, true).offsetOrError()), append(want, model.offsetOrError())
	}
	return l.t.equal("committed offsets "+when, got, want) && ok
}
