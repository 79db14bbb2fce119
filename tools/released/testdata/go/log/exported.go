package log

import context "context"
import record "github.com/oncelog/oncelog/protocol/record"
import slog "log/slog"
import time "time"
import vfs "github.com/oncelog/oncelog/log/vfs"

type AbortedTxn struct {
	ProducerID       int64
	FirstOffset      int64
	LastOffset       int64
	LastStableOffset int64
}
type BatchMetadata struct {
	Sequence     int32
	LastSequence int32
	BaseOffset   int64
}
type Boundary struct {
	Index              uint64
	Term               uint64
	NextOffset         int64
	Configuration      []byte
	ConfigurationIndex uint64
}
type CheckResult struct {
	Duplicate  bool
	Pending    bool
	BaseOffset int64
	LastOffset int64
	AppendTime int64
}
type Clock struct {
	Ahead time.Duration
	Moves []ClockMove
}
type ClockMove struct {
	Ahead time.Duration
	From  int64
	At    int64
}
type CompactLimits struct {
	HighWatermark    int64
	LastStableOffset int64
	Applied          uint64
	MinMatch         int64
	Now              time.Time
}
type CompactResult struct {
	Ran         bool
	UpTo        int64
	BytesBefore int64
	BytesAfter  int64
}
type Config struct {
	SegmentBytes       int32
	SegmentAge         time.Duration
	SegmentJitter      time.Duration
	IndexIntervalBytes int32
	IndexMaxBytes      int32
	Preallocate        bool
	CleanupCompact     bool
	CleanupDelete      bool
	Retention          time.Duration
	RetentionBytes     int64
	MinCompactionLag   time.Duration
	MaxCompactionLag   time.Duration
	DeleteRetention    time.Duration
	MinCleanableRatio  float64
	CompactionKeys     int
	ProducerExpiration time.Duration
	MaxMessageBytes    int32
	FlushMessages      int64
	FlushInterval      time.Duration
	Clock              Clock
	_                  struct{}
}

func DecodeSnapshot(b []byte) (Snapshot, error) { panic(0) }
func Empty(cfg Config, leaderEpoch int32) *Log  { panic(0) }

type Entry struct {
	Index        uint64
	Term         uint64
	Kind         Kind
	Data         []byte
	LeaderAppend bool
	BaseOffset   int64
}
type EpochStart struct {
	Epoch       int32
	StartOffset int64
}

var ErrClosed error
var ErrCorrupt error
var ErrFailed error
var ErrMismatch error
var ErrNewerFormat error
var ErrNotFound error
var ErrOutOfRange error

type Kind uint8

func (Kind) String() string { panic(0) }

const KindBarrier Kind = 4
const KindBatch Kind = 1
const KindConfiguration Kind = 5
const KindLogStart Kind = 6
const KindNoop Kind = 3
const KindVoid Kind = 2

type Log struct {
	_ [0]func()
}

func (*Log) Aborted(from int64, upTo int64, dst []AbortedTxn) (list []AbortedTxn, err error) {
	panic(0)
}
func (*Log) Append(entries []Entry) error                                               { panic(0) }
func (*Log) Applied() Boundary                                                          { panic(0) }
func (*Log) NoteApplied(index uint64) error                                             { panic(0) }
func (*Log) ForgetApplied() error                                                       { panic(0) }
func (*Log) Close() error                                                               { panic(0) }
func (*Log) Remove() error                                                              { panic(0) }
func (*Log) Compact(ctx context.Context, limits CompactLimits) (CompactResult, error)   { panic(0) }
func (*Log) CheckBatch(b record.Batch, info ProduceInfo) (CheckResult, error)           { panic(0) }
func (*Log) CheckMarker(m Marker) (needAppend bool, err error)                          { panic(0) }
func (*Log) Segments() []SegmentInfo                                                    { panic(0) }
func (*Log) Sync() error                                                                { panic(0) }
func (*Log) FirstIndex() uint64                                                         { panic(0) }
func (*Log) LastIndex() uint64                                                          { panic(0) }
func (*Log) LastTerm() uint64                                                           { panic(0) }
func (*Log) Boundary() Boundary                                                         { panic(0) }
func (*Log) StartOffset() int64                                                         { panic(0) }
func (*Log) EndOffset() int64                                                           { panic(0) }
func (*Log) Size() int64                                                                { panic(0) }
func (*Log) SizeBefore(offset int64) (size int64, err error)                            { panic(0) }
func (*Log) EpochEnd(epoch int32) (int32, int64)                                        { panic(0) }
func (*Log) LatestEpoch() int32                                                         { panic(0) }
func (*Log) Epochs() []EpochStart                                                       { panic(0) }
func (*Log) EpochFor(offset int64) int32                                                { panic(0) }
func (*Log) LastStableOffset(highWatermark int64) int64                                 { panic(0) }
func (*Log) OpenTransaction(producerID int64) (firstOffset int64, epoch int16, ok bool) { panic(0) }
func (*Log) Producers() []ProducerState                                                 { panic(0) }
func (*Log) Window(producerID int64) []BatchMetadata                                    { panic(0) }
func (*Log) ExpireProducers(now time.Time) (dropped int)                                { panic(0) }
func (*Log) SetConfig(cfg Config)                                                       { panic(0) }
func (*Log) Config() Config                                                             { panic(0) }
func (*Log) Read(dst []byte, from int64, upTo int64, maxBytes int, minOne bool) (read []byte, err error) {
	panic(0)
}
func (*Log) Row(index uint64) (Row, error)               { panic(0) }
func (*Log) BytesFrom(index uint64) int64                { panic(0) }
func (*Log) Payload(row Row, buf []byte) ([]byte, error) { panic(0) }
func (*Log) Snapshot() (Snapshot, error)                 { panic(0) }
func (*Log) ResetTo(s Snapshot) error                    { panic(0) }
func (*Log) SyncFailed() bool                            { panic(0) }
func (*Log) ReadPiece(p Piece) ([]byte, error)           { panic(0) }
func (*Log) Stage(ctx context.Context, s Snapshot, pull func(context.Context, Piece) ([]byte, error)) (err error) {
	panic(0)
}
func (*Log) ApplyStart(offset int64, highWatermark int64, applied uint64) error        { panic(0) }
func (*Log) RetentionStart(now time.Time, highWatermark int64) (offset int64, ok bool) { panic(0) }
func (*Log) TentativeProducers() *TentativeProducers                                   { panic(0) }
func (*Log) OffsetForTime(ts int64, upTo int64) (offset int64, timestamp int64, leaderEpoch int32, ok bool, err error) {
	panic(0)
}
func (*Log) MaxTimestamp(upTo int64) (offset int64, timestamp int64, leaderEpoch int32, ok bool, err error) {
	panic(0)
}
func (*Log) TruncateSuffix(fromIndex uint64) error { panic(0) }
func (*Log) View(highWatermark int64) View         { panic(0) }
func LogStartOffset(payload []byte) (int64, error) { panic(0) }
func LogStartPayload(offset int64) []byte          { panic(0) }

type Marker struct {
	ProducerID       int64
	Epoch            int16
	CoordinatorEpoch int32
	Commit           bool
	TV2              bool
}

const MaxPiece = 262144

func NewPermits() Permits { panic(0) }

const Nothing = -2

func Open(dir string, cfg Config, opts Options) (*Log, error) { panic(0) }

type Options struct {
	FS              vfs.FS
	Logger          *slog.Logger
	RewriteUnsynced bool
	OnlyMember      string
	Permits         Permits
}
type OutOfOrder struct {
	error
	Want int32
}

func (*OutOfOrder) Unwrap() error { panic(0) }

type Permits struct {
	_ struct{}
}
type Piece struct {
	Index    uint64
	Term     uint64
	Segment  int64
	File     PrefixFile
	Position int64
}
type PrefixFile uint8
type ProduceInfo struct {
	Coordinator    bool
	TV2            bool
	Verifying      bool
	LowestSequence int32
}
type ProducerState struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32
	LastTimestamp    int64
	CoordinatorEpoch int32
	TxnFirstOffset   int64
}

func RemovedFolder(name string) (of string, removed bool) { panic(0) }

type Row struct {
	Index            uint64
	Term             uint64
	Kind             Kind
	Position         int64
	Size             int32
	PayloadPosition  int32
	BaseOffset       int64
	Count            int32
	CRC              uint32
	MaxTimestamp     int64
	ProducerID       int64
	ProducerEpoch    int16
	BaseSequence     int32
	Attributes       int16
	CoordinatorEpoch int32
	Commit           bool
	_                struct{}
}

func (Row) Inline() bool          { panic(0) }
func (Row) WithoutPosition() Row  { panic(0) }
func (Row) NextOffset() int64     { panic(0) }
func (Row) IsTransactional() bool { panic(0) }
func (Row) IsControl() bool       { panic(0) }
func (Row) LastSequence() int32   { panic(0) }

type SegmentInfo struct {
	BaseOffset   int64
	NextOffset   int64
	Size         int64
	MaxTimestamp int64
	FirstIndex   uint64
	LastIndex    uint64
	Clean        bool
	Active       bool
}
type Snapshot struct {
	Boundary  Boundary
	LogStart  int64
	Producers []byte
	Epochs    []EpochStart
	_         [0]func()
}

func (Snapshot) Encode() []byte { panic(0) }
func (Snapshot) HasFiles() bool { panic(0) }

type TentativeProducers struct {
	_ [0]func()
}

func (*TentativeProducers) Check(b record.Batch, info ProduceInfo) (CheckResult, error) { panic(0) }
func (*TentativeProducers) CheckMarker(m Marker) (needAppend bool, err error)           { panic(0) }
func (*TentativeProducers) OpenTransaction(producerID int64) (firstOffset int64, epoch int16, ok bool) {
	panic(0)
}
func (*TentativeProducers) Install(b record.Batch) (baseOffset int64, err error) { panic(0) }

const Unlimited = -1

type View struct {
	_ struct{}
}

func (*View) StartOffset() int64                  { panic(0) }
func (*View) LastStableOffset() int64             { panic(0) }
func (*View) HighWatermark() int64                { panic(0) }
func (*View) EndOffset() int64                    { panic(0) }
func (*View) EpochFor(offset int64) int32         { panic(0) }
func (*View) EpochEnd(epoch int32) (int32, int64) { panic(0) }
func (*View) Outdated() bool                      { panic(0) }
func (*View) Read(dst []byte, from int64, upTo int64, maxBytes int, minOne bool) (read []byte, err error) {
	panic(0)
}
func (*View) BatchSize(from int64) (size int, err error) { panic(0) }
func (*View) ReadCommitted(dst []byte, aborted []AbortedTxn, from int64, upTo int64, maxBytes int, minOne bool) (read []byte, list []AbortedTxn, err error) {
	panic(0)
}
