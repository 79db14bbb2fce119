package budget

import context "context"
import io "io"

type Account struct {
	_ [0]func()
}

func (*Account) Reserve(size int64) error                             { panic(0) }
func (*Account) ReserveWithin(least int64, most int64) (int64, error) { panic(0) }
func (*Account) Encoded(size int)                                     { panic(0) }
func (*Account) Write(w io.Writer, response []byte) error             { panic(0) }
func (*Account) Release()                                             { panic(0) }
func (*Account) Reserved() int64                                      { panic(0) }
func (*Account) Err() error                                           { panic(0) }

const Free = 65536

func From(ctx context.Context) *Account { panic(0) }
func Map[Q, R any](ctx context.Context, elements []Q, build func(Q) R, refuse func(Q, error) R) []R {
	panic(0)
}
func Measure(pointer any) Size  { panic(0) }
func NewPool(limit int64) *Pool { panic(0) }

type Pool struct {
	_ [0]func()
}

func (*Pool) Open(ctx context.Context, drop func()) (context.Context, *Account) { panic(0) }
func (*Pool) Unread() (size int64)                                              { panic(0) }

const Setting = "oncelog.response.max.bytes"

type Size struct {
	Structures int64
	Encoded    int64
}

func (Size) Total() int64 { panic(0) }
