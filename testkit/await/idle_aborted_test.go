package await_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestIdleAfterAnAbortedRecord(t *testing.T) {
	uncommitted := worker{work: 3 * sec, options: []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadUncommitted())}}
	abort := func(p *plant) {
		client := p.stage.client(kgo.TransactionalID("pay"), kgo.ProducerLinger(0))
		p.must(client.BeginTransaction())
		p.must(client.ProduceSync(p.ctx, &kgo.Record{Topic: "orders", Value: []byte("tea")}).FirstErr())
		p.must(client.EndTransaction(p.ctx, kgo.TryAbort))
	}
	skipping := uncommitted.with(func(w *worker) { w.options = append(slices.Clip(w.options), latest) })
	skipFirst := func(p *plant) {
		abort(p)
		p.start(skipping)
		time.Sleep(sec / 10)
	}
	runIdleCases(t, []idleCase{
		{name: "read_uncommitted owes it", workers: []worker{uncommitted}, steps: abort, ends: 3*sec + quiet, receipts: 1},
		{name: "also after a committed one", workers: []worker{uncommitted}, ends: 6*sec + quiet, receipts: 2, steps: func(p *plant) {
			p.send("rice")
			abort(p)
		}},
		{name: "read_committed does not", workers: []worker{{work: 3 * sec}}, steps: abort, ends: quiet},
		{name: "nor beside a group that does", workers: []worker{uncommitted, {group: "audit"}}, steps: abort, ends: 3*sec + quiet, receipts: 1},
		{name: "nor a group that has begun behind it", steps: skipFirst, ends: quiet},
		{name: "which owes the next one", ends: 3*sec + quiet, receipts: 1, steps: func(p *plant) {
			skipFirst(p)
			abort(p)
		}},
		{name: "it is never committed", workers: []worker{uncommitted.with(func(w *worker) { w.noCommit = "*" })}, steps: abort, receipts: 1,
			ends: timeout, fails: "group billing reads with read_uncommitted, and has not committed the aborted record at offset 0 of orders-0"},
		{name: "a share group", ends: 3*sec + quiet, steps: func(p *plant) {
			p.share(3 * sec)
			p.idle()
			abort(p)
		}},
		{name: "with read_committed", ends: quiet, steps: func(p *plant) {
			p.setGroupConfig("jobs", "share.isolation.level", "read_committed")
			p.share(3 * sec)
			p.idle()
			abort(p)
		}},
	})
}

func (p *plant) setGroupConfig(group, name, value string) {
	configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, Configs: configs},
	}}
	response, err := request.RequestWith(p.ctx, p.stage.client())
	p.must(err)
	p.must(kerr.ErrorForCode(response.Resources[0].ErrorCode))
}
