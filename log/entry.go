package log

import "github.com/oncelog/oncelog/protocol/record"

// A Kind is the type of a log entry. The numeric values are stored on disk.
type Kind uint8

// The kinds of entries. Only a batch occupies offsets and bytes in a segment's .log file.
const (
	KindBatch Kind = 1
	// KindVoid is a batch that was no longer valid when it was stored, such as one that was
	// checked in an older term. It has no bytes and no offsets.
	KindVoid          Kind = 2
	KindNoop          Kind = 3 // the first entry of a leader's term
	KindBarrier       Kind = 4
	KindConfiguration Kind = 5 // the members of the Raft group
	KindLogStart      Kind = 6 // a log start offset that the replicas agreed on, 8 bytes big endian
)

// valid reports whether k is a kind that this release supports.
func (k Kind) valid() bool { return k >= KindBatch && k <= KindLogStart }

// String returns the name of the kind, for messages and dumps.
func (k Kind) String() string {
	names := [...]string{"invalid", "batch", "void", "noop", "barrier", "configuration", "log-start"}
	if int(k) < len(names) {
		return names[k]
	}
	return "unknown"
}

// An Entry is a Raft log entry to be stored at an index.
type Entry struct {
	Index, Term uint64
	Kind        Kind
	// Data is one record batch for KindBatch. For other kinds it is a payload that is opaque to the log (for KindLogStart,
	// see LogStartPayload). Append does not retain it.
	Data []byte
	// LeaderAppend makes Append write the base offset and the leader epoch (which equals Term) into Data. If it is false,
	// both must already be correct, as they are on a follower.
	LeaderAppend bool
	// BaseOffset is set by Append: the batch's first offset, or for other kinds
	// the log end offset at which they were stored.
	BaseOffset int64
}

// A Row holds the metadata of the entry at one Raft index. It is available without reading the entry's data.
type Row struct {
	Index, Term uint64
	Kind        Kind
	// Position is the position of the batch in the segment's .log file or, for other kinds, the position of the next batch.
	Position int64
	// Size is the length in bytes of the batch or the payload. PayloadPosition corresponds to Position in the payload
	// file; it is also set for a payload that is stored inline.
	Size            int32
	PayloadPosition int32
	// BaseOffset is the first offset, or for other kinds the log end offset at that moment.
	BaseOffset int64
	Count      int32  // number of offsets occupied; 0 unless KindBatch
	CRC        uint32 // the batch's own CRC-32C, or that of the payload

	MaxTimestamp  int64
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Attributes    int16
	// CoordinatorEpoch and Commit are set when the batch is a transaction marker.
	CoordinatorEpoch int32
	Commit           bool

	inline string // the payload if it is stored in the row; "" if it is in the payload file
}

// Inline reports whether the entry's payload is stored in the row itself. It is false for batches.
func (r Row) Inline() bool { return r.inline != "" }

// WithoutPosition returns a copy of r without the file positions and the inline payload, which may differ between replicas.
func (r Row) WithoutPosition() Row {
	r.Position = 0
	r.PayloadPosition = 0
	r.inline = ""
	return r
}

// needsSyncedPrefix reports whether all earlier entries must be synced before r's entry is written, which holds for
// configuration and log-start entries. Recovery ends the log at the first missing batch, so syncing the entry alone
// would not preserve it. The first configuration is exempt: it changes nothing, and all voters write the same one.
func (r Row) needsSyncedPrefix() bool {
	return r.Index > 1 && (r.Kind == KindConfiguration || r.Kind == KindLogStart)
}

// payloadBytes returns the number of bytes that the entry occupies in the segment's payload file: 0 for a batch or a
// payload stored inline.
func (r Row) payloadBytes() int64 {
	if r.Kind == KindBatch || r.Inline() {
		return 0
	}
	return int64(r.Size)
}

// Attribute bits of a batch, which its row repeats.
const (
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

// NextOffset returns the log end offset after this entry.
func (r Row) NextOffset() int64 { return r.BaseOffset + int64(r.Count) }

// written returns when the newest record of the batch was written, in ms by the clock c, which a test may have moved ahead.
func (r Row) written(c *Clock) int64 {
	return c.written(r.BaseOffset, r.MaxTimestamp, r.Attributes&logAppendTimeBit != 0)
}

// IsTransactional reports whether the batch belongs to a transaction.
func (r Row) IsTransactional() bool { return r.Attributes&transactionalBit != 0 }

// IsControl reports whether the batch is a control batch, which holds a marker.
func (r Row) IsControl() bool { return r.Attributes&controlBit != 0 }

// LastSequence returns the sequence number of the last record, or -1 if the batch has no sequence numbers.
func (r Row) LastSequence() int32 {
	if r.BaseSequence < 0 {
		return -1
	}
	return record.AddSequence(r.BaseSequence, r.Count-1)
}

// A Boundary is where the Raft part of the log begins. Everything up to and including
// Index is committed, and its rows are gone: retention removed the segments, or compaction
// rewrote them.
type Boundary struct {
	Index, Term uint64
	// NextOffset is the first offset of the Raft part.
	NextOffset int64
	// Configuration is the newest configuration payload at or below Index, and
	// ConfigurationIndex the index it was stored at.
	Configuration      []byte
	ConfigurationIndex uint64
}

// An AbortedTxn describes one aborted transaction, as Fetch returns it and the transaction index stores it. Source:
// org.apache.kafka.storage.internals.log.AbortedTxn.
type AbortedTxn struct {
	ProducerID       int64
	FirstOffset      int64 // of its first batch
	LastOffset       int64 // of its marker
	LastStableOffset int64 // after the transaction was aborted
}
