package main

import (
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/tools/internal/server"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// An oncelogCluster is the three brokers of one oncelog dev --faults.
type oncelogCluster struct {
	server *server.Server // nil until it has started
}

func (o *oncelogCluster) start() {
	var err error
	o.server, err = harness.StartBrokers(*program, "--brokers", "3", "--faults")
	harness.Must("start oncelog", err)
}

func (o *oncelogCluster) bootstrap() string {
	first, _, _ := strings.Cut(o.server.Bootstrap, ",")
	return first
}

func (o *oncelogCluster) fail(a *harness.Attempt, f fault) {
	control := &harness.Attempt{Ctx: a.Ctx, Server: o.server} // the end of a would stop its server
	control.AwaitHit(control.AddFault(fmt.Sprintf("%s node=%d for=%v", f.act, victim, f.length)))
	pause(a, f.length)
}

func (o *oncelogCluster) stop() { harness.Stop(o.server) }
