package await_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTheAdviceOfIdle(t *testing.T) {
	stuck := worker{work: time.Hour}
	audit := worker{group: "audit", to: "-"}
	ownProducer := func(p *plant) { p.produce(p.stage.client(), 1) }
	streams := worker{client: "billing-StreamThread-1-consumer", interval: 30 * sec}
	const interval = "shorten commit.interval.ms, which is 30 s by default"
	runIdleCases(t, []idleCase{
		{name: "the only group", workers: []worker{stuck}, ends: timeout, fails: "group billing|!" + ignore + "|!clear|!timer"},
		{name: "the only reader of a send", workers: []worker{stuck, secondStage}, ends: timeout, fails: "group billing|!" + ignore},
		{name: "the only reader of a producer", workers: []worker{stuck, secondStage}, steps: ownProducer,
			ends: timeout, fails: "group billing|!" + ignore},
		{name: "one of two readers", workers: []worker{stuck, audit}, ends: timeout, fails: "group billing|" + ignore + "billing"},
		{name: "the only reader has skipped", fails: "has skipped|!" + ignore, ends: anyTime, steps: func(p *plant) {
			p.send("tea")
			p.start(worker{options: []kgo.Opt{latest}})
		}},
		{name: "a clear has deleted the record at which it is stuck", workers: []worker{stuck}, ends: timeout,
			fails: "A clear has deleted offset 0 of orders-0, which the group had fetched|!" + ignore, steps: func(p *plant) {
				sendWhenIdle(p)
				time.Sleep(sec)
				p.must(p.server.Clear(p.ctx))
				p.send("rice")
			}},
		{name: "of an earlier consumer", ends: timeout, fails: "group billing|!A clear", steps: func(p *plant) {
			first := p.start(stuck)
			sendWhenIdle(p)
			time.Sleep(sec)
			first.stop()
			p.must(p.server.Clear(p.ctx))
			p.start(stuck)
			p.send("rice")
		}},
		{name: "or only records that it had committed", workers: []worker{{noCommit: "rice", to: "-"}}, ends: timeout,
			fails: "group billing|!A clear", steps: func(p *plant) {
				sendWhenIdle(p)
				p.idle()
				p.must(p.server.Clear(p.ctx))
				p.send("rice")
			}},
		{name: "two commits of Kafka Streams take too long", workers: []worker{streams}, ends: timeout, fails: interval, receipts: 2,
			steps: func(p *plant) {
				p.send("tea")
				p.writeAfter(31*sec, p.stage.client(), "orders")
			}},
		{name: "or end in the last quiet period", workers: []worker{streams}, ends: timeout, fails: "quiet period|" + interval, receipts: 2,
			steps: func(p *plant) {
				p.send("tea")
				p.writeAfter(31*sec, p.stage.client(), "orders")
				time.Sleep(3 * sec)
			}},
	})
}
