package check

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// A disruptedRun runs cases against a cluster in virtual time.
type disruptedRun struct {
	brokers    int
	properties map[string]string
	features   map[string]int16
	baseline   *conformance.Report
	timeout    time.Duration
	repeat     int
	explore    time.Duration
	restart    func(context.Context, *brokertest.Cluster) error
	bug        plantedBug // begins with the restart, the first election or the first Fetch, so after the state was prepared
	always     plantedBug // acts from the start
}

// crashing returns a restart that kills all brokers, calls down for each of them, and starts them again.
func crashing(down ...func(*brokertest.Cluster, int32)) func(context.Context, *brokertest.Cluster) error {
	return func(ctx context.Context, c *brokertest.Cluster) error {
		for i := range int32(len(c.Servers)) {
			c.Crash(i+1, vfs.Killed, 1)
			for _, do := range down {
				do(c, i+1)
			}
		}
		return c.StartAll(ctx)
	}
}

func (d disruptedRun) run(t *testing.T, ids ...string) (report conformance.Report, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		options := brokertest.Options{Logger: slog.New(slog.DiscardHandler), Properties: d.properties, Features: d.features}
		c := brokertest.StartCluster(t, max(1, d.brokers), options)
		var active atomic.Bool
		config := conformance.Config{Brokers: c.Addresses(), Filter: ids, Parallel: 4, Destructive: true, Timeout: d.timeout}
		config.Repeat, config.Baseline, config.Explore = d.repeat, d.baseline, d.explore
		if d.explore > 0 {
			config.Seed = 1
		}
		config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.Network.Dial(ctx, network, address)
			return &buggyConn{Conn: conn, bug: d.bug.afterDisruption(&active).and(d.always), dead: new(atomic.Bool)}, err
		}
		if d.restart != nil {
			config.Restart = func(ctx context.Context) error {
				active.Store(true)
				return d.restart(ctx, c)
			}
		}
		report, err = conformance.Run(t.Context(), config)
	})
	return report, err
}

func (bug plantedBug) afterDisruption(active *atomic.Bool) plantedBug {
	return plantedBug{request: func(req kmsg.Request) bool {
		if key := kmsg.Key(req.Key()); key == kmsg.ElectLeaders || key == kmsg.Fetch {
			active.Store(true)
		}
		return active.Load() && bug.request != nil && bug.request(req)
	}, response: func(resp kmsg.Response) {
		if active.Load() && bug.response != nil {
			bug.response(resp)
		}
	}}
}

// want checks that all cases get the verdict, and returns the report as text.
func (d disruptedRun) want(t *testing.T, verdict conformance.Verdict, ids ...string) string {
	t.Helper()
	report, err := d.run(t, ids...)
	var text strings.Builder
	if err := errors.Join(err, report.WriteText(&text)); err != nil {
		t.Fatal(err)
	}
	if report.Count(verdict) != len(report.Results) || slices.ContainsFunc(report.Results, conformance.Result.SetupFailed) {
		t.Errorf("want %s for each rule:\n%s", verdict, &text)
	}
	return text.String()
}

func requestBug[R kmsg.Request](edit func(R)) plantedBug {
	return plantedBug{request: func(req kmsg.Request) bool {
		if req, ok := req.(R); ok {
			edit(req)
		}
		return false
	}}
}

func responseBug[R kmsg.Response](edit func(R)) plantedBug {
	return plantedBug{response: func(resp kmsg.Response) {
		if resp, ok := resp.(R); ok {
			edit(resp)
		}
	}}
}

// lostStates has bugs that lose a state, and the cases that must find each.
var lostStates = map[string]struct {
	ids string
	bug plantedBug
}{
	"producers": {"crash/sequence crash/fencing/1 leader/sequence leader/fencing compaction/sequence",
		requestBug(func(req *kmsg.ProduceRequest) {
			batch := req.Topics[0].Partitions[0].Records
			batch[44]++ // in the producer id
			binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
		})},
	"aborted transactions": {"crash/txn/1 crash/txn/3 leader/txn/1 leader/txn/3 endurance/txn recovery",
		fetchBug(func(p *kmsg.FetchResponseTopicPartition) { p.AbortedTransactions = nil })},
	"records": {"compaction/txn compaction/key", fetchBug(func(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches = nil })},
	"the last stable offset": {"crash/txn/2 leader/txn/2 compaction/key/1",
		requestBug(func(req *kmsg.FetchRequest) { req.IsolationLevel = 0 })},
	"commits": {"crash/txn/2 crash/txn/4 crash/txn/5 crash/offset/3 leader/txn/4",
		requestBug(func(req *kmsg.EndTxnRequest) { req.Commit = false })},
	"headers":                   {"compaction/header", recordBug(func(r *kmsg.Record) { r.Headers = nil })},
	"records of new partitions": {"crash/topic", delivering("first", 0)},
	"fencing of writes": {"crash/fencing/2 crash/fencing/3 crash/txn/3 leader/txn/3", responseBug(func(resp *kmsg.ProduceResponse) {
		p := &resp.Topics[0].Partitions[0]
		if !kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)) && p.ErrorCode != kerr.ConcurrentTransactions.Code {
			p.ErrorCode = 0
		}
	})},
	"fencing": {"crash/fencing/2 crash/fencing/3 crash/txn/3 leader/txn/3 crash/timeout",
		responseBug(func(resp *kmsg.EndTxnResponse) { resp.ErrorCode = 0 })},
	"epochs":                 {"crash/fencing/3", responseBug(func(resp *kmsg.InitProducerIDResponse) { resp.ProducerEpoch = 0 })},
	"blocks of producer ids": {"crash/id", responseBug(func(resp *kmsg.InitProducerIDResponse) { resp.ProducerID %= 1000 })},
	"pending offsets":        {"crash/offset/3", requestBug(func(req *kmsg.OffsetFetchRequest) { req.RequireStable = false })},
	"offsets":                {"crash/offset", requestBug(func(req *kmsg.OffsetFetchRequest) { req.Groups[0].Group = "another" })},
	"topics, but not offsets": {"crash/offset/1 crash/txn/1", responseBug(func(resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			resp.Topics[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
	})},
}

func selectCases(t *testing.T, ids string) []conformance.Case {
	t.Helper()
	cases, err := conformance.Select(conformance.Cases(), strings.Fields(ids))
	if err != nil {
		t.Fatal(err)
	}
	return cases
}

func TestLostStateFailsItsCases(t *testing.T) {
	for name, lost := range sweep.Map("offsets", lostStates) {
		for _, c := range selectCases(t, lost.ids) {
			t.Run(name+"/"+c.ID, func(t *testing.T) {
				d := disruptedRun{restart: crashing(), bug: lost.bug}
				if strings.HasPrefix(c.ID, "leader/") {
					d.brokers = 3
				}
				d.want(t, conformance.Fail, c.ID)
			})
		}
	}
}

func TestEachCaseOfADisruptionHasAPlantedBug(t *testing.T) {
	planted := map[string]bool{}
	for _, lost := range lostStates {
		for _, c := range selectCases(t, lost.ids) {
			planted[c.ID] = true
		}
	}
	for _, c := range selectCases(t, "crash leader compaction") {
		if !planted[c.ID] {
			t.Errorf("lostStates has no bug for %s", c.ID)
		}
	}
}

func TestCasesShareOneCrash(t *testing.T) {
	for _, brokers := range sweep.Slice(0, []int{1, 3}) {
		crashes := 0
		d := disruptedRun{brokers: brokers, restart: crashing(func(*brokertest.Cluster, int32) { crashes++ })}
		if text := d.want(t, conformance.Pass, "crash"); crashes != brokers || strings.Contains(text, "left out") {
			t.Errorf("%d crashes of %d brokers:\n%s", crashes, brokers, text)
		}
	}
}

// The broker is down until all open transactions have timed out.
func TestSafeAbortAtARestartBreaksNoMust(t *testing.T) {
	d := disruptedRun{timeout: time.Hour, restart: crashing(func(*brokertest.Cluster, int32) { time.Sleep(20 * time.Minute) })}
	report, err := d.run(t, "crash")
	if err != nil || report.Count(conformance.Note) != 1 || report.Count(conformance.Pass) != len(report.Results)-1 {
		t.Errorf("want only a note for crash/txn/4: %v\n%s%s", err, report.Causes(), report.Summary())
	}
}

func TestWhatWasNotObservedIsSkipped(t *testing.T) {
	late := func(ctx context.Context, c *brokertest.Cluster) error {
		time.Sleep(11 * time.Second)
		return crashing()(ctx, c)
	}
	for _, tt := range []struct {
		run      disruptedRun
		id, line string
	}{
		{disruptedRun{}, "crash", "a crash; needs a command"},
		{disruptedRun{}, "leader", "a change of the partition's leader; needs 3 brokers"},
		{disruptedRun{restart: crashing((*brokertest.Cluster).Wipe)}, "crash/offset", "a crash; needs a broker that stores its data"},
		{disruptedRun{restart: crashing(), timeout: 5 * time.Second}, "crash/timeout", "a crash; needs a longer --timeout"},
		{disruptedRun{restart: crashing(), properties: map[string]string{"auto.create.topics.enable": "false"}}, "crash/topic/1",
			"a crash; needs auto.create.topics.enable"},
		{disruptedRun{restart: crashing(), always: without(kmsg.CreatePartitions)}, "crash/topic/2", "a crash; needs CreatePartitions"},
		{disruptedRun{restart: late}, "crash/timeout", "a crash; needs a crash within"},
		{disruptedRun{properties: map[string]string{"log.cleaner.backoff.ms": "3600000"}}, "compaction", "compaction; needs compaction"},
	} {
		wantText(t, tt.run.want(t, conformance.Skip, tt.id), "\nleft out: "+tt.line)
	}
}

func TestFailedRestartIsAnErrorAndKeepsOtherResults(t *testing.T) {
	for message, d := range map[string]disruptedRun{
		"was still open":    {restart: func(context.Context, *brokertest.Cluster) error { return nil }},
		"no such container": {restart: func(context.Context, *brokertest.Cluster) error { return errors.New("no such container") }},
		"did not end within 1s": {timeout: time.Second, restart: func(ctx context.Context, _ *brokertest.Cluster) error {
			<-ctx.Done()
			return nil
		}},
		"waiting for a lock": {timeout: time.Second, restart: func(ctx context.Context, _ *brokertest.Cluster) error {
			<-ctx.Done()
			return errors.New("waiting for a lock")
		}},
		"must kill every broker": {brokers: 3, restart: func(ctx context.Context, c *brokertest.Cluster) error {
			c.Crash(1, vfs.Killed, 1)
			return c.StartAll(ctx)
		}},
	} {
		report, err := d.run(t, "crash/sequence", "idempotence/wrap/1")
		if !errors.Is(err, conformance.ErrRestart) || report.NotRun() != 2 || report.Count(conformance.Pass) != 1 {
			t.Fatalf("%s: %v; %s", message, err, report.Summary())
		}
		wantText(t, err.Error(), message)
	}
}

func TestBrokerThatDoesNotReturnFails(t *testing.T) {
	d := disruptedRun{restart: func(_ context.Context, c *brokertest.Cluster) error { return c.Kill(1) }}
	wantText(t, d.want(t, conformance.Fail, "crash/txn/5"), "--restart must also start the broker")
}

func TestRejectedProbeIsNoRestart(t *testing.T) {
	closesOnV0 := plantedBug{request: func(req kmsg.Request) bool { return req.Key() == kmsg.ApiVersions.Int16() && req.GetVersion() == 0 }}
	d := disruptedRun{restart: func(context.Context, *brokertest.Cluster) error { return nil }, bug: closesOnV0}
	if report, err := d.run(t, "crash/id"); !errors.Is(err, conformance.ErrRestart) || report.NotRun() != 1 {
		t.Errorf("%v; %s", err, report.Summary())
	}
}

func TestDuplicateSequenceNumberAcknowledgesARetry(t *testing.T) {
	for code, verdict := range map[*kerr.Error]conformance.Verdict{
		kerr.DuplicateSequenceNumber:  conformance.Pass,
		kerr.OutOfOrderSequenceNumber: conformance.Fail,
	} {
		bug := responseBug(func(resp *kmsg.ProduceResponse) {
			p := &resp.Topics[0].Partitions[0]
			p.ErrorCode, p.BaseOffset = code.Code, -1
		})
		disruptedRun{restart: crashing(), bug: bug}.want(t, verdict, "crash/sequence/1")
	}
}

func TestPassedRoundHidesNoOtherRound(t *testing.T) {
	restarts := map[string]func(context.Context, *brokertest.Cluster) error{
		"keeps": crashing(),
		"loses": crashing((*brokertest.Cluster).Wipe),
		"fails": func(context.Context, *brokertest.Cluster) error { return errors.New("no such container") },
	}
	for rounds, want := range sweep.Map("keeps loses", map[string]string{
		"keeps keeps": "PASS", "keeps loses": "FAIL", "loses keeps": "SKIP", "loses loses": "SKIP",
		"keeps fails": "NOT RUN", "fails keeps": "NOT RUN",
	}) {
		round := -1
		d := disruptedRun{repeat: 2, restart: func(ctx context.Context, c *brokertest.Cluster) error {
			round++
			return restarts[strings.Fields(rounds)[round]](ctx, c)
		}}
		report, err := d.run(t, "crash/offset/1")
		if got := report.Results[0].Label(); got != want || (err != nil) != (want == "NOT RUN") {
			t.Errorf("%s: %s, %v; want %s", rounds, got, err, want)
		}
	}
}

func TestOffsetMayLagOnlyWithoutRequireStable(t *testing.T) {
	for _, tt := range sweep.Slice(0, []struct {
		id    string
		first int64 // the offset of the first response after the crash
		want  conformance.Verdict
	}{
		{"crash/offset/1", -1, conformance.Pass},
		{"crash/offset/3", -1, conformance.Pass},
		{"crash/offset/3", 7, conformance.Fail}, // the pending offset
		{"crash/offset/2", -1, conformance.Fail},
	}) {
		var responded atomic.Bool
		bug := responseBug(func(resp *kmsg.OffsetFetchResponse) {
			group := resp.Groups[0]
			served := group.ErrorCode == 0 && group.Topics[0].Partitions[0].ErrorCode == 0
			if served && !responded.Swap(true) {
				group.Topics[0].Partitions[0].Offset = tt.first
			}
		})
		disruptedRun{restart: crashing(), bug: bug}.want(t, tt.want, tt.id)
	}
}
