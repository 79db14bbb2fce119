package await

import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import fault "github.com/oncelog/oncelog/broker/fault"
import http "net/http"
import kgo "github.com/twmb/franz-go/pkg/kgo"
import time "time"

const ClientID = "oncelog-wait"

type Cluster struct {
	Client *kgo.Client
	Events func(context.Context) []event.Event
	Note   func(text string)
	Faults *fault.Set
	Reads  *Reads
	_      [0]func()
}

func (*Cluster) Group(ctx context.Context, group string, topics ...string) error { panic(0) }
func (*Cluster) NoteUnread(ctx context.Context, topic string)                    { panic(0) }
func (*Cluster) Members(ctx context.Context, group string, members int) error    { panic(0) }
func (*Cluster) Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	panic(0)
}
func (*Cluster) GroupStatus(ctx context.Context, group string, topic string) (text string, lags bool, err error) {
	panic(0)
}
func (*Cluster) Transaction(ctx context.Context, id string) (committed bool, err error) { panic(0) }

const DefaultTimeout time.Duration = 30000000000

type Ended struct {
	Committed bool
}

func Handler(reach []kgo.Opt, events *event.Ring) http.Handler                              { panic(0) }
func HandlerWithFaults(reach []kgo.Opt, events *event.Ring, faults *fault.Set) http.Handler { panic(0) }

type MissingError struct {
	_ struct{}
}

func (*MissingError) Error() string { panic(0) }

type Reads struct {
	_ [0]func()
}

func (*Reads) Topics() []string { panic(0) }
