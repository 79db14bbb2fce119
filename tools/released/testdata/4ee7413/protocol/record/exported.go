package record

import time "time"

type Limits struct {
	MaxBytes        int
	Now             int64
	TimestampBefore time.Duration
	TimestampAfter  time.Duration
	LogAppendTime   bool
	Compacted       bool
	NoZstd          bool
	Decompressed    int
	Budget          *Budget
}
type Budget struct {
	_ struct{}
}

func (*Budget) Used() int64 { panic(0) }
