package shard

import context "context"
import record "github.com/oncelog/oncelog/protocol/record"
import replication "github.com/oncelog/oncelog/replication"
import slog "log/slog"
import time "time"

type AppendOptions struct {
	Epoch   int32
	Guard   Guard
	TV2     bool
	Timeout time.Duration
}
type Batch struct {
	BaseOffset    int64
	NextOffset    int64
	Timestamp     int64
	ProducerID    int64
	ProducerEpoch int16
	Transactional bool
	Control       *record.Control
	Records       []record.Record
}

var ErrBusy error
var ErrFenced error
var ErrRefused error

type Guard any
type Leadership struct {
	Leading bool
	Ready   bool
	Fenced  bool
	Epoch   int32
}

func OnReplica(p *replication.Partition, node int32, minInSync int16) Partition { panic(0) }
func Open[V View](ctx context.Context, p Partition, newView func(epoch int32) V, opts Options[V]) *Shard[V] {
	panic(0)
}

type Options[V View] struct {
	OnLoad       func(view V, epoch int32)
	OnUnload     func(view V, epoch int32)
	Persist      func(view V, next int64) error
	Follow       bool
	LimitCommits bool
	Park         time.Duration
	WakeInterval time.Duration
	Logger       *slog.Logger
}
type Partition interface {
	Append(ctx context.Context, batch record.Batch, opts AppendOptions) (baseOffset int64, err error)
	ConfirmFenced(ctx context.Context) bool
	EndOffset() int64
	Guard(producerID int64) Guard
	HighWatermark() int64
	Leadership() Leadership
	Moved() <-chan struct{}
	Read(dst []byte, from int64, upTo int64, maxBytes int) ([]byte, error)
	StartOffset() int64
}

func PartitionFor(id string, partitions int32) int32 { panic(0) }

type Resumer interface{ Resume() int64 }
type Shard[V View] struct {
	_ [0]func()
}

func (*Shard[V]) Close()                       { panic(0) }
func (*Shard[V]) Epoch() int32                 { panic(0) }
func (*Shard[V]) Ready() bool                  { panic(0) }
func (*Shard[V]) Guard(producerID int64) Guard { panic(0) }
func (*Shard[V]) Update(ctx context.Context, key string, decide func(view V, epoch int32) (Write, error)) (offset int64, err error) {
	panic(0)
}
func (*Shard[V]) View(ctx context.Context, fn func(view V)) error         { panic(0) }
func (*Shard[V]) ViewUnfenced(ctx context.Context, fn func(view V)) error { panic(0) }
func (*Shard[V]) Answer(ctx context.Context, fn func(view V)) error       { panic(0) }
func (*Shard[V]) WaitReady(ctx context.Context) error                     { panic(0) }

type View interface{ Apply(b Batch) error }
type Write struct {
	Records       []record.Record
	Limited       bool
	Transactional bool
	ProducerID    int64
	ProducerEpoch int16
	TV2           bool
	Guard         Guard
	Committed     func(offset int64)
	CommittedLate func()
}
