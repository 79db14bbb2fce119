package conformance

import (
	"cmp"
	"fmt"
	"time"
)

// shortTimeout is the timeout of a transaction that is meant to time out. A slow broker must accept its writes within it.
const shortTimeout = 3 * time.Second

// A life is a producer through all its epochs and instances. It reports its transactions to a model.
type life struct {
	t *T
	*model
	tv       int          // 0 without transactions
	call     initCall     // with which an instance starts
	current  *producer    // nil if no instance can write
	previous *producer    // as it was at the end of the last epoch, or nil
	tx       *transaction // the newest, or nil
}

// become lets next take over. That aborts an open transaction.
func (l *life) become(next *producer) {
	if l.tx.isOpen() {
		l.finish(l.tx, false)
	}
	l.previous, l.current = l.current, next
}

// startInstance starts a new instance of the transactional producer.
func (l *life) startInstance() { l.become(l.t.producerWith(l.call, l.tv)) }

// transaction returns the open transaction, and begins one in the model if there is none.
func (l *life) transaction() *transaction {
	if !l.tx.isOpen() {
		l.tx = l.begin(time.Duration(cmp.Or(l.call.timeout, transactionTimeout)) * time.Millisecond)
	}
	return l.tx
}

// tryEnd commits or aborts the open transaction, and returns the error code. It does not wait for the markers.
func (l *life) tryEnd(commit bool) int16 {
	resp := l.current.endFinally(commit)
	if resp.ErrorCode != codeNone {
		return resp.ErrorCode
	}
	l.finish(l.tx, commit)
	if l.tv == 2 {
		l.previous = l.current.clone()
		l.current.advance(resp)
	}
	return codeNone
}

// A cell is one cell of the table in txn_life.go: a life with a model of its own.
type cell struct {
	life
	old     *producer // as it was in the first transaction
	records bool      // whether transactions write records to log
	group   string    // for which transactions commit offsets; "" for none
	log     partition
	other   partition // gets no records; later transactions commit its offset, so that they hide no wrong offset of log

	writes   int64
	consumed *partition // whose offset is pending until the cell has seen the transaction end; may be nil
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
	cells := make([]*cell, len(requests))
	for i, req := range requests {
		l := &cell{records: !r.offsets || req.both, log: tp.at(int32(i) % logs), other: tp.at(logs)}
		l.life = life{t: t, model: newModel(), tv: r.tv, call: initCall{txid: t.name("txid")}}
		if r.offsets {
			l.group = t.existingGroup(tp.at(partitions - 1)) // also waits for the group's coordinator before the timeout starts
		}
		cells[i] = l
		if r.timesOut {
			t.quietly(func() { l.start(int32(shortTimeout.Milliseconds())) })
		}
	}
	for i, l := range cells {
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
func (l *cell) start(timeout int32) {
	defer l.t.fixture()()
	l.offsets[keyOf(l.group, l.log)], l.offsets[keyOf(l.group, l.other)] = noOffset, noOffset
	l.current = l.t.producerWith(initCall{txid: l.call.txid, timeout: timeout}, l.tv)
	l.write(l.log)
	l.old = l.current.clone()
}

// write opens a transaction with a record, an offset of the partition consumed, or both.
func (l *cell) write(consumed partition) {
	p, tx := l.current, l.transaction()
	l.writes++
	if l.records {
		values := p.batch(p.next[l.log], 1).values
		l.logOf(l.log).append(p.begin(l.log).append(l.log, 1), values, tx)
	}
	if l.group != "" {
		key := keyOf(l.group, consumed)
		l.send(key, l.writes)
		tx.offsets[key] = l.writes
		l.consumed = &consumed
		p.addOffset(l.group, consumed, l.writes, nil)
	}
}

func (l *cell) writeNext() { l.write(l.other) }
func (l *cell) commit()    { l.end(true) }
func (l *cell) abort()     { l.end(false) }

func (l *cell) end(commit bool) {
	done := l.t.step()
	l.t.mustCode(fmt.Sprintf("EndTxn commit=%t", commit), l.tryEnd(commit), codeNone)
	done()
	l.awaitEnd(waitTime)
}

// replace starts a new instance, which aborts an open transaction.
func (l *cell) replace() {
	l.startInstance()
	l.awaitEnd(waitTime)
}

func (l *cell) bumpEpoch() { l.become(l.t.producerWith(l.current.resumeCall(), l.tv)) }

// awaitTimeout waits for the abort without a request for the transactional id, which might cause it.
func (l *cell) awaitTimeout() {
	l.become(nil)
	l.awaitEnd(shortTimeout + l.t.cluster.abortDelay())
}

// awaitEnd waits until consumers see no open transaction. It leaves other errors of OffsetFetch to checkVisible.
func (l *cell) awaitEnd(timeout time.Duration) {
	l.t.untilWithin(timeout, "the transaction ends", func() (string, bool) {
		if l.records && l.blocksReaders() {
			return "the last stable offset is below the high watermark", false
		}
		if l.consumed != nil {
			if code := l.t.fetchOffset(l.group, *l.consumed, true).code; code == codeUnstableOffsetCommit {
				return "OffsetFetch returns " + codeName(code), false
			}
		}
		return "", true
	})
	l.consumed = nil
}

func (l *cell) blocksReaders() bool { return l.t.lastStable(l.log) != l.t.highWatermark(l.log) }

// follow sends a late request, and checks that it changes neither the ended transaction nor the next one.
func (l *cell) follow(req lateRequest) {
	responded := req.send == nil || l.checkResponse(req)
	if unchanged := l.checkVisible("afterwards"); !responded || !unchanged {
		return // the model no longer describes the broker
	}
	l.t.quietly(func() {
		if l.current == nil || req.restart {
			l.replace()
		}
		if !l.tx.isOpen() {
			l.writeNext()
		}
		l.commit()
	})
	l.checkVisible("after the next commit")
}

// checkResponse sends req, and reports whether the broker accepts or rejects it as Kafka does, with whichever error code.
func (l *cell) checkResponse(req lateRequest) bool {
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
func (l *cell) checkVisible(when string) bool {
	ok := true
	if l.records {
		const format = "%v, transaction open: %t"
		var got string
		l.t.quietly(func() { got = fmt.Sprintf(format, l.t.committed(l.log), l.blocksReaders()) })
		var values []string
		shown, _ := l.logOf(l.log).shown(0, readCommitted)
		for _, r := range shown {
			values = append(values, r.value)
		}
		ok = l.t.equal("records shown "+when, got, fmt.Sprintf(format, values, l.tx.isOpen()))
	}
	if l.group == "" {
		return ok
	}
	var got, want []string
	for _, p := range []partition{l.log, l.other} {
		got = append(got, l.t.fetchOffset(l.group, p, true).offsetOrError())
		want = append(want, l.offset(keyOf(l.group, p), true).offsetOrError())
	}
	return l.t.equal("committed offsets "+when, got, want) && ok
}
