package conformance

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// A model holds what consumers must see, by what the broker has acknowledged. It sends no request. The offsets of its
// records come from the broker's responses, because brokers differ in their markers. It has no members of groups.
type model struct {
	logs    map[partition]*modelLog
	offsets map[offsetKey]int64   // committed; noOffset if there is none
	sent    map[offsetKey][]int64 // in the order of their requests; no offset is sent twice for one key
	ever    map[offsetKey][]int64 // all that were committed, which a broker that is behind may show
	open    []*transaction
}

const noOffset = -1

func newModel() *model {
	return &model{
		logs:    map[partition]*modelLog{},
		offsets: map[offsetKey]int64{},
		sent:    map[offsetKey][]int64{},
		ever:    map[offsetKey][]int64{},
	}
}

// An offsetKey has the name of a topic, so that it also applies to a new topic with that name.
type offsetKey struct {
	group, topic string
	index        int32
}

func keyOf(group string, p partition) offsetKey { return offsetKey{group, p.topic.name, p.index} }

// A transaction is one transaction of a model.
type transaction struct {
	ended, committed bool
	partitions       []partition
	offsets          map[offsetKey]int64
	safeUntil        time.Time // after it, the broker may have aborted the transaction: by its timeout, or in a restart
}

func (tx *transaction) isOpen() bool       { return tx != nil && !tx.ended }
func (tx *transaction) mayBeAborted() bool { return tx.isOpen() && time.Now().After(tx.safeUntil) }

// hasOffsetsOf reports whether tx, which may be nil, has an offset of the group.
func (tx *transaction) hasOffsetsOf(group string) bool {
	return tx != nil && tx.hasOffset(func(key offsetKey) bool { return key.group == group })
}

func (tx *transaction) hasOffset(matches func(offsetKey) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(tx.offsets)), matches)
}

// A modelLog is one partition of a model.
type modelLog struct {
	records []modelRecord // with those that were deleted
	start   int64
	// Kafka can forget the producers of deleted records in a restart. So it need not know the batches below
	// forgottenBelow, and their transactions need not block consumers below unblockedBelow.
	forgottenBelow, unblockedBelow int64
	startIsSaved                   bool // SIGKILL cannot move start back
}

type modelRecord struct {
	value  string
	offset int64
	tx     *transaction // nil outside of transactions
}

func (r modelRecord) isUncommitted() bool { return r.tx != nil && !r.tx.committed }
func (r modelRecord) String() string      { return fmt.Sprint(r.value, "@", r.offset) }

func (m *model) logOf(p partition) *modelLog {
	if m.logs[p] == nil {
		m.logs[p] = new(modelLog)
	}
	return m.logs[p]
}

func (l *modelLog) append(baseOffset int64, values []string, tx *transaction) {
	for i, value := range values {
		l.records = append(l.records, modelRecord{value, baseOffset + int64(i), tx})
	}
}

// end returns the offset after the last record. Markers can follow it.
func (l *modelLog) end() int64 {
	if len(l.records) == 0 {
		return 0
	}
	return l.records[len(l.records)-1].offset + 1
}

// firstOpen returns the first record of an open transaction at or after from, and reports whether there is one.
func (l *modelLog) firstOpen(from int64) (first modelRecord, found bool) {
	for _, r := range l.records {
		if r.offset >= from && r.tx.isOpen() {
			return r, true
		}
	}
	return modelRecord{}, false
}

// shown returns the records that a consumer must get from an offset on, and those that it may get, which begin with the former.
func (l *modelLog) shown(from int64, isolation int8) (must, may []modelRecord) {
	stable, mayBlock := l.firstOpen(0)
	limit, mustBlock := l.firstOpen(l.unblockedBelow)
	for _, r := range l.records {
		isHidden := r.isUncommitted() || mustBlock && r.offset >= limit.offset
		if r.offset < from || isolation == readCommitted && isHidden {
			continue
		}
		if may = append(may, r); isolation == readUncommitted || !mayBlock || r.offset < stable.offset {
			must = append(must, r)
		}
	}
	return must, may
}

// restart notes what Kafka may forget in a restart. It keeps the open transaction of a deleted record only in a segment
// that it still reads: the first one, if that has a record left.
func (l *modelLog) restart(hasOneSegment bool) {
	l.forgottenBelow = l.start
	if !hasOneSegment || l.start >= l.end() {
		l.unblockedBelow = l.start
	}
}

// begin returns a new transaction with a timeout.
func (m *model) begin(timeout time.Duration) *transaction {
	tx := &transaction{offsets: map[offsetKey]int64{}, safeUntil: time.Now().Add(timeout)}
	m.open = append(m.open, tx)
	return tx
}

// send notes that a request has a new offset for key, whether or not the broker accepts it.
func (m *model) send(key offsetKey, offset int64) {
	if _, known := m.offsets[key]; !known {
		m.offsets[key] = noOffset
	}
	m.sent[key] = append(m.sent[key], offset)
}

// isOlder reports whether the offset a of key was sent before b. noOffset is the oldest.
func (m *model) isOlder(key offsetKey, a, b int64) bool {
	return slices.Index(m.sent[key], a) < slices.Index(m.sent[key], b)
}

// commit notes that an offset that was sent is committed. Of two offsets, the one that was sent later stays.
func (m *model) commit(key offsetKey, offset int64) {
	m.ever[key] = append(m.ever[key], offset)
	if m.isOlder(key, m.offsets[key], offset) {
		m.offsets[key] = offset
	}
}

// mayLagAt reports whether a broker that has not yet applied all markers can show this offset for key.
func (m *model) mayLagAt(key offsetKey, offset int64) bool {
	return offset == noOffset || slices.Contains(m.ever[key], offset) && m.isOlder(key, offset, m.offsets[key])
}

// lowerOffset returns the highest offset below the committed one that was never sent for key, or noOffset.
func (m *model) lowerOffset(key offsetKey) int64 {
	for offset := m.offsets[key] - 1; offset >= 0; offset-- {
		if !slices.Contains(m.sent[key], offset) {
			return offset
		}
	}
	return noOffset
}

// finish ends tx.
func (m *model) finish(tx *transaction, commit bool) {
	tx.ended, tx.committed = true, commit
	m.open = slices.DeleteFunc(m.open, func(other *transaction) bool { return other == tx })
	for key, offset := range tx.offsets {
		if commit {
			m.commit(key, offset)
		}
	}
}

// offset returns what OffsetFetch must return for key. stable is its RequireStable.
func (m *model) offset(key offsetKey, stable bool) committedOffset {
	if stable && m.pending(func(other offsetKey) bool { return other == key }) != nil {
		return committedOffset{code: codeUnstableOffsetCommit}
	}
	return committedOffset{offset: m.offsets[key]}
}

// pending returns an open transaction with an offset that matches, or nil.
func (m *model) pending(matches func(offsetKey) bool) *transaction {
	for _, tx := range m.open {
		if tx.hasOffset(matches) {
			return tx
		}
	}
	return nil
}

// isCommitted reports whether a committed offset matches.
func (m *model) isCommitted(matches func(offsetKey) bool) bool {
	for key, offset := range m.offsets {
		if matches(key) && offset != noOffset {
			return true
		}
	}
	return false
}

// deleteOffsets removes the offsets that match, also from open transactions.
func (m *model) deleteOffsets(matches func(offsetKey) bool) {
	for key := range m.offsets {
		if matches(key) {
			m.offsets[key] = noOffset
		}
	}
	for _, tx := range m.open {
		maps.DeleteFunc(tx.offsets, func(key offsetKey, _ int64) bool { return matches(key) })
	}
}
