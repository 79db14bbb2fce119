package await_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestIdleWithoutMembers(t *testing.T) {
	table := worker{client: "table", from: "prices", to: "-", assigns: true, noCommit: "*"}
	ownTable := table.with(func(w *worker) { w.client = "billing-prices" })
	sendPrice := func(p *plant) { p.must(p.server.Send(p.ctx, "prices", "3")) }
	sendBoth := func(p *plant) {
		sendPrice(p)
		p.send("tea")
	}
	runIdleCases(t, []idleCase{
		{name: "assign with commits", workers: []worker{{assigns: true, work: 3 * sec}}, ends: 3*sec + quiet, receipts: 1},
		{name: "assign without commits", workers: []worker{{assigns: true, noCommit: "*"}}, receipts: 1,
			ends: timeout, fails: "client billing has fetched orders|with a count"},
		{name: "nor beside a group that reads no input", workers: []worker{{assigns: true, noCommit: "*"}, secondStage}, receipts: 1,
			ends: timeout, fails: "client billing has fetched orders"},
		{name: "a global table", workers: []worker{{}, table}, steps: sendBoth, ends: quiet, receipts: 1},
		{name: "only the table of the service", workers: []worker{{}, ownTable}, steps: sendPrice, ends: quiet},
		{name: "with the client id of Kafka Streams", steps: sendPrice, ends: quiet, workers: []worker{
			{client: "shop-StreamThread-1-consumer"}, table.with(func(w *worker) { w.client = "shop-global-consumer" })}},
		{name: "only the table of another program", workers: []worker{{}, table}, steps: sendPrice,
			ends: timeout, fails: "client table has fetched prices|begin its client id with the name of that group"},
		{name: "a table before its service has joined", workers: []worker{{late: 5 * sec}, ownTable}, steps: sendPrice, ends: 5*sec + quiet},
		{name: "a table that is not read", workers: []worker{{}}, steps: sendBoth, ends: timeout, fails: "no group has read prices", receipts: 1},
	})
}

func TestIdleWaitsForThePositionOfAConsumerWithoutAGroup(t *testing.T) {
	reader := worker{assigns: true, noCommit: "*", options: []kgo.Opt{latest}}
	late := reader.with(func(w *worker) { w.late = 5 * sec })
	nothing := func(*plant) {}
	runIdleCases(t, []idleCase{
		{name: "it starts late", workers: []worker{late}, steps: nothing, ends: 5*sec + quiet},
		{name: "its lookup is slow", ends: 3*sec + 2*sec, steps: func(p *plant) {
			p.server.Fault(p, "delay api=ListOffsets client=billing for=3s")
			p.start(reader)
		}},
		{name: "it begins behind the input", workers: []worker{late},
			ends: timeout, fails: "no group has read orders|Client billing has no group, and began behind these records"},
		{name: "it begins behind the record of a producer", workers: []worker{late}, steps: func(p *plant) { p.produce(p.stage.client(), 1) },
			ends: timeout, fails: "no group has read orders|began behind these records"},
		{name: "it runs on after a clear", workers: []worker{reader}, ends: quiet, steps: func(p *plant) {
			sendWhenIdle(p)
			time.Sleep(sec)
			p.must(p.server.Clear(p.ctx))
		}},
		{name: "it has ended", ends: timeout, fails: "no consumer has joined a group", steps: func(p *plant) {
			running := p.start(reader)
			time.Sleep(sec)
			running.stop()
		}},
		{name: "its topic is ignored", workers: []worker{reader}, settings: ignore + "orders", steps: nothing,
			ends: timeout, fails: "no consumer has joined a group"},
		{name: "its group is ignored", workers: []worker{{}}, settings: ignore + "billing", steps: nothing,
			ends: timeout, fails: "no consumer has joined a group"},
		{name: "it has got a record of a producer", workers: []worker{reader.with(func(w *worker) { w.work = time.Hour })},
			ends: timeout, fails: "client billing has fetched orders|with a count", steps: func(p *plant) {
				p.idle()
				p.produce(p.stage.client(), 1)
			}},
		{name: "it does not stand in for the reader of a producer's record",
			workers: []worker{reader.with(func(w *worker) { w.from = "dead" })},
			ends:    timeout, fails: "no group has read orders", steps: func(p *plant) { p.produce(p.stage.client(), 1) }},
		{name: "nor for a group that has died", workers: []worker{reader}, ends: timeout, fails: "group retries have ended", steps: func(p *plant) {
			stage := p.start(secondStage)
			p.must(p.server.Send(p.ctx, "retry", "tea"))
			p.idle()
			stage.kill()
		}, receipts: 1},
	})
}
