package rig

import broker "github.com/oncelog/oncelog/broker"
import context "context"
import fault "github.com/oncelog/oncelog/broker/fault"
import http "net/http"
import proxy "github.com/oncelog/oncelog/broker/proxy"

type Rig struct {
	_ [0]func()
}

func (*Rig) Check(rule fault.Rule) error { panic(0) }
func (*Rig) Do(ctx context.Context, rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	panic(0)
}
func (*Rig) OpenMemory(ctx context.Context, n int, common broker.Config) error      { panic(0) }
func (*Rig) Open(ctx context.Context, config broker.Config) (*broker.Broker, error) { panic(0) }
func (*Rig) Broker(id int32) *broker.Broker                                         { panic(0) }
func (*Rig) State(id int32) string                                                  { panic(0) }
func (*Rig) Handler(id int32) http.Handler                                          { panic(0) }
func (*Rig) Close(ctx context.Context) error                                        { panic(0) }
