package deadletter

import (
	"strconv"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// fullBytes is the size at which a batch gets no more records.
	fullBytes = 512 << 10
	// fieldBytes is an upper bound for the lengths and deltas that are stored with a record, or with a header.
	fieldBytes = 32
)

// A Span is a range of records that were given up in the same way.
type Span struct {
	First, Last int64
	Deliveries  int16
	Rejected    bool // otherwise they have reached the delivery limit
}

// A Part is a range of records whose dead letters are consecutive in a batch.
type Part struct {
	Span
	Index   int32  // of the first dead letter in the batch; -1 for transaction markers, which get none
	Omitted string // why the dead letters lack the keys and values that they should contain
}

// Letters are the dead letters of some records.
type Letters struct {
	Batch record.Batch // nil if all parts are transaction markers
	Parts []Part
}

// Options reduce the contents of a batch from Build, after a larger one was rejected.
type Options struct {
	Single bool // at most one record
	Bare   bool // no key and no value
}

// Why a dead letter lacks the key and the value.
const (
	tooLarge = "the record is too large"
	deleted  = "the record was deleted"
	damaged  = "the record is damaged"
)

// Build reads the original records from l and returns one batch of dead letters (records for a share group's
// dead-letter topic) for the first offsets of due, which must be sorted and not empty. It covers at least one offset.
// The batch exceeds t.MaxBytes only if the headers of one dead letter do.
//
// Errors: the transient errors of log.View.Read.
func (r *Reader) Build(l Log, s Source, t Target, due []Span, o Options) (Letters, error) {
	r.log, r.decodes = l, t.Copy
	r.isStale = true
	defer func() { r.log = nil }()
	b := builder{source: s, target: t, options: o, now: time.Now().UnixMilli(), batch: record.NewBuilder(record.NoProducer())}
	for _, span := range due {
		for offset := span.First; offset <= span.Last; offset++ {
			original, err := r.at(offset)
			if err != nil {
				return Letters{}, err
			}
			if !b.add(Span{offset, offset, span.Deliveries, span.Rejected}, original) {
				return b.letters(), nil
			}
		}
	}
	return b.letters(), nil
}

// A builder collects the dead letters of one batch.
type builder struct {
	source  Source
	target  Target
	options Options
	now     int64 // ms
	batch   *record.Builder
	parts   []Part
}

// add adds the dead letter for the single offset one, whose original record is o. It returns false, adding nothing, if
// the batch is full.
func (b *builder) add(one Span, o original) bool {
	if o.isMarker {
		b.addPart(Part{Span: one, Index: -1})
		return true
	}
	part := Part{Span: one, Index: b.batch.Count()}
	letter := record.Record{Timestamp: b.now, Headers: b.headers(one)}
	if b.target.Copy {
		letter.Key, letter.Value = o.key, o.value
		part.Omitted = o.missing
	}
	if part.Index > 0 && (b.options.Single || b.batch.Len()+upperSize(letter) > min(fullBytes, b.target.MaxBytes)) {
		return false
	}
	if len(letter.Key)+len(letter.Value) > 0 && (b.options.Bare || !fitsAlone(letter, b.target.MaxBytes)) {
		letter.Key, letter.Value = nil, nil
		part.Omitted = tooLarge
	}
	b.batch.Append(letter)
	b.addPart(part)
	return true
}

// addPart appends next, a range of offsets that the batch of dead letters covers, to b.parts. It merges next into the
// last range if they are adjacent and have the same attributes.
func (b *builder) addPart(next Part) {
	if n := len(b.parts); n > 0 {
		last := &b.parts[n-1]
		alike := last.Deliveries == next.Deliveries && last.Rejected == next.Rejected && last.Omitted == next.Omitted
		if alike && last.Last+1 == next.First && (last.Index < 0) == (next.Index < 0) {
			last.Last = next.Last
			return
		}
	}
	b.parts = append(b.parts, next)
}

func (b *builder) letters() Letters {
	if b.batch.Count() == 0 {
		return Letters{Parts: b.parts}
	}
	return Letters{Batch: b.batch.Build(), Parts: b.parts}
}

func (b *builder) headers(one Span) []record.Header {
	message := limitMessage
	if one.Rejected {
		message = rejectedMessage
	}
	return []record.Header{
		{Key: TopicHeader, Value: []byte(b.source.Topic)},
		{Key: PartitionHeader, Value: strconv.AppendInt(nil, int64(b.source.Partition), 10)},
		{Key: OffsetHeader, Value: strconv.AppendInt(nil, one.First, 10)},
		{Key: GroupHeader, Value: []byte(b.source.Group)},
		{Key: DeliveriesHeader, Value: strconv.AppendInt(nil, int64(one.Deliveries), 10)},
		{Key: MessageHeader, Value: []byte(message)},
	}
}

// upperSize returns an upper bound for the bytes of a record in a batch.
func upperSize(r record.Record) int {
	size := fieldBytes + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += fieldBytes + len(h.Key) + len(h.Value)
	}
	return size
}

// fitsAlone reports whether a batch with only this record has at most maxBytes.
func fitsAlone(r record.Record, maxBytes int) bool {
	switch {
	case record.HeaderSize+upperSize(r) <= maxBytes:
		return true
	case len(r.Key)+len(r.Value) > maxBytes:
		return false
	}
	alone := record.NewBuilder(record.NoProducer())
	alone.Append(r)
	return alone.Len() <= maxBytes
}
