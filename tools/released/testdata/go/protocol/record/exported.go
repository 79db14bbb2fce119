package record

import iter "iter"
import kerr "github.com/twmb/franz-go/pkg/kerr"
import time "time"

func AddSequence(sequence int32, n int32) int32 { panic(0) }

type Batch []byte

func (Batch) BaseOffset() int64                                    { panic(0) }
func (Batch) Length() int32                                        { panic(0) }
func (Batch) Size() int                                            { panic(0) }
func (Batch) LeaderEpoch() int32                                   { panic(0) }
func (Batch) Magic() int8                                          { panic(0) }
func (Batch) CRC() uint32                                          { panic(0) }
func (Batch) Checksum() uint32                                     { panic(0) }
func (Batch) Attributes() int16                                    { panic(0) }
func (Batch) LastOffsetDelta() int32                               { panic(0) }
func (Batch) LastOffset() int64                                    { panic(0) }
func (Batch) NextOffset() int64                                    { panic(0) }
func (Batch) BaseTimestamp() int64                                 { panic(0) }
func (Batch) MaxTimestamp() int64                                  { panic(0) }
func (Batch) ProducerID() int64                                    { panic(0) }
func (Batch) ProducerEpoch() int16                                 { panic(0) }
func (Batch) BaseSequence() int32                                  { panic(0) }
func (Batch) LastSequence() int32                                  { panic(0) }
func (Batch) Count() int32                                         { panic(0) }
func (Batch) Codec() int8                                          { panic(0) }
func (Batch) LogAppendTime() bool                                  { panic(0) }
func (Batch) IsTransactional() bool                                { panic(0) }
func (Batch) IsControl() bool                                      { panic(0) }
func (Batch) HasDeleteHorizon() bool                               { panic(0) }
func (Batch) SetBaseOffset(offset int64)                           { panic(0) }
func (Batch) SetLeaderEpoch(epoch int32)                           { panic(0) }
func (Batch) Control() (c Control, ok bool, err error)             { panic(0) }
func (Batch) Digests() string                                      { panic(0) }
func (Batch) BothDigests() (digests string, withoutHeaders string) { panic(0) }
func (Batch) Records(buf *Buffers) iter.Seq2[Record, error]        { panic(0) }
func (Batch) Select(buf *Buffers, keep func(r *Record, encoded []byte) bool) iter.Seq2[Record, error] {
	panic(0)
}
func (Batch) Retain(keep func(Record) bool, deleteHorizon int64, buf *Buffers) (Batch, error) {
	panic(0)
}
func (Batch) DeleteHorizon() int64             { panic(0) }
func (Batch) SetLogAppendTime(timestamp int64) { panic(0) }

type Budget struct {
	_ struct{}
}

func (*Budget) Used() int64 { panic(0) }

type Buffers struct {
	MaxBytes int
	_        [0]func()
}
type Builder struct {
	_ [0]func()
}

func (*Builder) Append(r Record) { panic(0) }
func (*Builder) Build() Batch    { panic(0) }
func (*Builder) Len() int        { panic(0) }
func (*Builder) Count() int32    { panic(0) }

type BuilderOptions struct {
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Transactional bool
	Codec         int8
	BaseOffset    int64
	LeaderEpoch   int32
	_             struct{}
}

const CodecGzip int8 = 1
const CodecLZ4 int8 = 3
const CodecNone int8 = 0
const CodecSnappy int8 = 2
const CodecZstd int8 = 4

type Control struct {
	Commit           bool
	CoordinatorEpoch int32
}

const DefaultLevel = 0

var ErrCorrupt error
var ErrShort error

type Header struct {
	Key   string
	Value []byte
}

const HeaderSize = 61

type Info struct {
	MaxTimestamp  int64
	RawBytes      int
	UnevenOffsets bool
}
type Invalid struct {
	Record   int32
	Reason   string
	Err      *kerr.Error
	More     []Rejected
	Framing  bool
	TooLarge bool
}

func (*Invalid) Error() string { panic(0) }
func (*Invalid) Unwrap() error { panic(0) }

const KeepCodec int8 = -1

type Limits struct {
	MaxBytes        int
	Now             int64
	TimestampBefore time.Duration
	TimestampAfter  time.Duration
	LogAppendTime   bool
	Compacted       bool
	NoZstd          bool
	Decompressed    int
	MaxRecord       int
	Budget          *Budget
}

const LogOverhead = 12

func NewBudget(maxBytes int64) *Budget                                                  { panic(0) }
func NewBuilder(options BuilderOptions) *Builder                                        { panic(0) }
func NewMarker(producerID int64, producerEpoch int16, c Control, timestamp int64) Batch { panic(0) }
func NoProducer() BuilderOptions                                                        { panic(0) }
func Peek(b []byte) (Batch, error)                                                      { panic(0) }

type Record struct {
	Offset    int64
	Timestamp int64
	Key       []byte
	Value     []byte
	Headers   []Header
}

func (*Record) Digest() uint64 { panic(0) }

type Rejected struct {
	Record int32
	Reason string
}

func Rewrite(b Batch, info Info, t Target) (Batch, error) { panic(0) }

type Target struct {
	LogAppendTime int64
	Codec         int8
	Level         int
	MaxBytes      int
	Budget        *Budget
}

func Validate(b []byte, l Limits) (Batch, Info, error) { panic(0) }
