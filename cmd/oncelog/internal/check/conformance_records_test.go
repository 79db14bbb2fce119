package check

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/report"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

const wrongRecordsHeading = "Records are missing, duplicated or wrongly visible"

// batchBug returns a bug that calls edit for each fetched batch with data. It drops a batch without records.
func batchBug(edit func(*kmsg.RecordBatch)) plantedBug {
	return fetchBug(func(p *kmsg.FetchResponseTopicPartition) {
		var edited []byte
		for rest := p.RecordBatches; len(rest) > 0; {
			var b kmsg.RecordBatch
			if err := b.ReadFrom(rest); err != nil {
				panic(err)
			}
			rest = rest[12+b.Length:]
			if b.Attributes&0x20 == 0 {
				edit(&b)
			}
			if b.NumRecords > 0 {
				b.Length = int32(49 + len(b.Records))
				raw := b.AppendTo(nil)
				binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
				edited = append(edited, raw...)
			}
		}
		p.RecordBatches = edited
	})
}

// delivering returns a bug that delivers each batch that contains the text so many times.
func delivering(text string, times int) plantedBug {
	return batchBug(func(b *kmsg.RecordBatch) {
		if strings.Contains(string(b.Records), text) {
			b.Records, b.NumRecords = slices.Repeat(b.Records, times), b.NumRecords*int32(times)
		}
	})
}

// and returns a bug with the effects of both.
func (bug plantedBug) and(other plantedBug) plantedBug {
	return plantedBug{request: func(req kmsg.Request) bool {
		return bug.request != nil && bug.request(req) || other.request != nil && other.request(req)
	}, response: func(resp kmsg.Response) {
		for _, edit := range []func(kmsg.Response){bug.response, other.response} {
			if edit != nil {
				edit(resp)
			}
		}
	}}
}

var (
	refusesCommits = requestBug(func(req *kmsg.EndTxnRequest) { req.ProducerID += 1000 })
	hidesNoAbort   = fetchBug(func(p *kmsg.FetchResponseTopicPartition) { p.AbortedTransactions = nil })
)

// harms has bugs that give consumers wrong records, also in the SHOULD case txn/4 of a disruption.
var harms = map[string]plantedBug{
	"lost":               delivering("committed", 0),
	"lost and refused":   delivering("committed", 0).and(refusesCommits),
	"truncated":          responseBug(func(resp *kmsg.ListOffsetsResponse) { resp.Topics[0].Partitions[0].Offset = 0 }),
	"twice":              delivering("committed", 2),
	"aborted":            hidesNoAbort.and(refusesCommits),
	"half a transaction": delivering("open", 0),
}

func exitCode(t *testing.T, err error) int {
	if err == nil {
		return cli.ExitOK
	}
	return cli.ExitCode(t.Context(), err)
}

// wantExit checks the exit code of a run, and returns its report as it is read from JSON.
func (d disruptedRun) wantExit(t *testing.T, want int, ids ...string) conformance.Report {
	t.Helper()
	r, err := d.run(t, ids...)
	if got := exitCode(t, reportError(r, false)); err != nil || got != want {
		t.Fatalf("exit code %d, want %d: %v\n%s%s", got, want, err, r.Causes(), r.Summary())
	}
	if r, err = report.Read(strings.NewReader(reportJSON(t, r))); err != nil {
		t.Fatal(err)
	}
	return r
}

func wantDiffExit(t *testing.T, want int, before, after conformance.Report) {
	t.Helper()
	if got := exitCode(t, diff(&cli.App{Out: io.Discard}, report.Diff(before, after), false)); got != want {
		t.Errorf("diff has the exit code %d, want %d: %+v", got, want, report.Diff(before, after))
	}
}

func TestWrongRecordAlwaysFailsTheRun(t *testing.T) {
	for _, id := range sweep.Slice(0, []string{"crash/txn/4", "leader/txn/4", "crash/txn"}) {
		for _, protocol := range []int16{1, 2} {
			sound := disruptedRun{restart: crashing(), features: map[string]int16{"transaction.version": protocol}}
			if strings.HasPrefix(id, "leader") {
				sound.brokers = 3
			}
			passed := sound.wantExit(t, cli.ExitOK, id)
			for name, bug := range sweep.Map("half a transaction", harms) {
				t.Run(fmt.Sprintf("%s/protocol %d/%s", id, protocol, name), func(t *testing.T) {
					d := sound
					d.bug = bug
					harmed := d.wantExit(t, cli.ExitFailed, id)
					if causes := harmed.Causes(); !strings.HasPrefix(causes, wrongRecordsHeading) {
						t.Errorf("the causes begin with something else:\n%s", causes)
					}
					wantDiffExit(t, cli.ExitFailed, passed, harmed)
					d.baseline = &passed
					d.wantExit(t, cli.ExitFailed, id)
				})
			}
		}
	}
}

func TestRefusalIsNotedUntilRecordsAreWrong(t *testing.T) {
	for _, id := range sweep.Slice(0, []string{"crash/txn/4", "crash/txn/5"}) {
		noted := disruptedRun{restart: crashing(), bug: refusesCommits}.wantExit(t, cli.ExitOK, id)
		wantText(t, noted.Summary(), "1 noted")
		harmful := disruptedRun{restart: crashing(), bug: harms["lost and refused"]}
		wantDiffExit(t, cli.ExitFailed, noted, harmful.wantExit(t, cli.ExitFailed, id))
		harmful.baseline = &noted
		harmful.wantExit(t, cli.ExitFailed, id)
	}
}

func TestShouldExcusesNoWrongRecords(t *testing.T) {
	losesAll := delivering("", 0)
	for _, tt := range sweep.Slice(0, []struct {
		ids string
		bug plantedBug
	}{
		{"read/aborted/3 read/control/2 recovery", hidesNoAbort},
		{"produce/batch/5 produce/batch/6 produce/codec/5 read/aborted/3 read/control/2 recovery/epoch/1", losesAll},
		{"produce/batch/5 produce/batch/6 produce/codec/5 read/control/2 recovery/epoch/1", delivering("", 2)},
	}) {
		for _, c := range selectCases(t, tt.ids) {
			wantText(t, tt.bug.run(t, cli.ExitFailed, "", c.ID).Causes(), wrongRecordsHeading)
		}
	}
}

func TestShouldExcusesARefusedBatch(t *testing.T) {
	spoils := requestBug(func(req *kmsg.ProduceRequest) { req.Topics[0].Partitions[0].Records[17]++ }) // the CRC
	r := spoils.run(t, cli.ExitOK, "", "produce/batch/5", "produce/batch/6", "produce/codec/5", "produce/codec/6")
	wantText(t, r.Summary(), "4 noted")
}

func TestLossOfAllDataIsWorseThanAnEarlierResult(t *testing.T) {
	ids := []string{"crash/txn/4", "crash/offset/1"}
	empty := disruptedRun{restart: crashing((*brokertest.Cluster).Wipe)}
	skipped := empty.wantExit(t, cli.ExitIncomplete, ids...)
	for _, bug := range sweep.Slice(0, []plantedBug{{}, refusesCommits}) {
		earlier := disruptedRun{restart: crashing(), bug: bug}.wantExit(t, cli.ExitOK, ids...)
		wantDiffExit(t, cli.ExitFailed, earlier, skipped)
		wantDiffExit(t, cli.ExitOK, skipped, earlier)
		empty.baseline = &earlier
		failed := empty.wantExit(t, cli.ExitFailed, ids...)
		wantText(t, failed.Causes(), wrongRecordsHeading+" (2 cases)")
		wantDiffExit(t, cli.ExitOK, failed, skipped)
	}
	empty.baseline = &skipped
	empty.wantExit(t, cli.ExitIncomplete, ids...)
}

func TestLossOfAllDataIsNoSuccessBesidePassedCases(t *testing.T) {
	r := disruptedRun{restart: crashing((*brokertest.Cluster).Wipe)}.wantExit(t, cli.ExitIncomplete, "txn/empty/1", "crash/offset/1")
	if r.OK() || r.Count(conformance.Pass) != 1 {
		t.Errorf("OK is %v with %s, want false with one passed case", r.OK(), r.Summary())
	}
}

func TestSkipForALateCrashIsNotWorse(t *testing.T) {
	passed := disruptedRun{restart: crashing()}.wantExit(t, cli.ExitOK, "crash/timeout")
	late := disruptedRun{baseline: &passed, restart: func(ctx context.Context, c *brokertest.Cluster) error {
		time.Sleep(11 * time.Second) // in virtual time
		return crashing()(ctx, c)
	}}
	skipped := late.wantExit(t, cli.ExitIncomplete, "crash/timeout")
	wantText(t, skipped.Summary(), "1 skipped")
	wantDiffExit(t, cli.ExitIncomplete, passed, skipped)
}

// without returns a bug that removes API keys from ApiVersions.
func without(keys ...kmsg.Key) plantedBug {
	return responseBug(func(resp *kmsg.ApiVersionsResponse) {
		resp.ApiKeys = slices.DeleteFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return slices.Contains(keys, kmsg.Key(k.ApiKey))
		})
	})
}

func TestCrashNeedsNoCreateTopics(t *testing.T) {
	ids := sweep.Slice(0, []string{"crash/txn/1", "crash"})
	d := disruptedRun{restart: crashing(), always: without(kmsg.CreateTopics, kmsg.DeleteTopics)}
	report, err := d.run(t, ids...)
	unchecked := func(r conformance.Result) bool { // that case needs a topic with many partitions
		return r.Verdict != conformance.Pass && (r.ID != "crash/offset/5" || r.Verdict != conformance.Skip)
	}
	if err != nil || slices.ContainsFunc(report.Results, unchecked) {
		t.Errorf("%v; %s%s", err, report.Causes(), report.Summary())
	}
	d.bug = hidesNoAbort
	d.want(t, conformance.Fail, "crash/txn/1")
	d.restart = crashing((*brokertest.Cluster).Wipe)
	d.want(t, conformance.Skip, "crash/txn/1")
}

func TestLostAutoCreatedTopicIsNoSkip(t *testing.T) {
	bug := responseBug(func(resp *kmsg.MetadataResponse) {
		for i, topic := range resp.Topics {
			if strings.Contains(*topic.Topic, "-auto") {
				resp.Topics[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
			}
		}
	})
	wantText(t, disruptedRun{restart: crashing(), bug: bug}.want(t, conformance.Fail, "crash/topic/1"), wrongRecordsHeading)
}

// A stored report can have only a note for wrong records in a SHOULD case, with no mark on the check.
func TestEarlierNoteExcusesNoWrongRecords(t *testing.T) {
	d := disruptedRun{restart: crashing(), bug: harms["half a transaction"]}
	failed, noted := d.wantExit(t, cli.ExitFailed, "crash/txn/4"), d.wantExit(t, cli.ExitFailed, "crash/txn/4")
	noted.Results[0].Verdict = conformance.Note
	for i := range noted.Results[0].Checks {
		noted.Results[0].Checks[i].WrongRecords = false
	}
	d.baseline = &noted
	again := d.wantExit(t, cli.ExitFailed, "crash/txn/4")
	wantText(t, again.Causes(), wrongRecordsHeading)
	wantDiffExit(t, cli.ExitFailed, noted, again)

	d.baseline = &failed
	wantDiffExit(t, cli.ExitOK, failed, d.wantExit(t, cli.ExitOK, "crash/txn/4"))
}

func TestLossOfAllDataIsWorseThanAnEarlierFailure(t *testing.T) {
	earlier := disruptedRun{restart: crashing(), bug: hidesNoAbort}.wantExit(t, cli.ExitFailed, "crash/txn/1")
	empty := disruptedRun{restart: crashing((*brokertest.Cluster).Wipe), baseline: &earlier}
	failed := empty.wantExit(t, cli.ExitFailed, "crash/txn/1")
	wantDiffExit(t, cli.ExitFailed, earlier, failed)
	wantDiffExit(t, cli.ExitOK, failed, earlier)
	wantDiffExit(t, cli.ExitOK, failed, failed)
}

func TestLossAtTheStartOfTheLogFails(t *testing.T) {
	for _, c := range sweep.Slice(0, selectCases(t, "crash/txn/4 crash/txn/2 crash/txn/3 crash/sequence crash/fencing/1 crash/fencing/2 "+
		"leader/txn/4 leader/sequence compaction/sequence")) {
		d := disruptedRun{restart: crashing(), bug: delivering("first", 0)}
		if strings.HasPrefix(c.ID, "leader/") {
			d.brokers = 3
		}
		wantText(t, d.want(t, conformance.Fail, c.ID), "older segment: from offset 0: records")
	}
	dropsSegment := requestBug(func(req *kmsg.FetchRequest) {
		if p := &req.Topics[0].Partitions[0]; p.FetchOffset == 0 {
			p.FetchOffset = 1 << 40 // gets OFFSET_OUT_OF_RANGE
		}
	})
	wantText(t, disruptedRun{restart: crashing(), bug: dropsSegment}.want(t, conformance.Fail, "crash/txn/1"), wrongRecordsHeading)
}

func TestUnknownOutcomeAllowsAllOrNothing(t *testing.T) {
	answers := func(code *kerr.Error) plantedBug {
		return responseBug(func(resp *kmsg.EndTxnResponse) { resp.ErrorCode = code.Code })
	}
	timesOut := answers(kerr.RequestTimedOut)
	for name, tt := range sweep.Map("all", map[string]struct {
		bug  plantedBug
		want conformance.Verdict
	}{
		"all":               {timesOut, conformance.Note},
		"nothing":           {timesOut.and(refusesCommits), conformance.Note},
		"half":              {timesOut.and(harms["half a transaction"]), conformance.Fail},
		"all after refusal": {answers(kerr.InvalidTxnState), conformance.Fail},
	}) {
		t.Run(name, func(t *testing.T) { disruptedRun{restart: crashing(), bug: tt.bug}.want(t, tt.want, "crash/txn/4") })
	}
}

func TestBatchWithAnUnknownOutcomeMayBeStored(t *testing.T) {
	answers := func(code *kerr.Error) plantedBug {
		return responseBug(func(resp *kmsg.ProduceResponse) { resp.Topics[0].Partitions[0].ErrorCode = code.Code })
	}
	ids, timesOut := []string{"produce/batch/5", "produce/batch/6", "produce/codec/5"}, answers(kerr.RequestTimedOut)
	disruptedRun{always: timesOut}.want(t, conformance.Note, ids...)
	disruptedRun{always: timesOut.and(delivering("", 0))}.want(t, conformance.Note, ids...)
	disruptedRun{always: timesOut.and(delivering("", 2))}.want(t, conformance.Fail, ids...)
	disruptedRun{always: answers(kerr.InvalidRecord)}.want(t, conformance.Fail, ids...)
}

func TestReadingBackFailsOnlyIfAnErrorLasts(t *testing.T) {
	var left atomic.Int64 // errors to return
	var committed atomic.Bool
	hits := func() bool { return left.Add(-1) >= 0 }
	for name, tt := range sweep.Map("Fetch", map[string]struct {
		id  string
		bug plantedBug
	}{
		"Fetch": {"recovery/epoch/1", fetchBug(func(p *kmsg.FetchResponseTopicPartition) {
			if hits() {
				p.ErrorCode, p.RecordBatches = kerr.NotLeaderForPartition.Code, nil
			}
		})},
		"ListOffsets": {"read/control/2", responseBug(func(resp *kmsg.ListOffsetsResponse) {
			if committed.Load() && hits() {
				resp.Topics[0].Partitions[0].ErrorCode = kerr.OffsetNotAvailable.Code
			}
		}).and(requestBug(func(*kmsg.EndTxnRequest) { committed.Store(true) }))},
		"connection": {"recovery/abort/1", plantedBug{request: func(req kmsg.Request) bool {
			return req.Key() == kmsg.Fetch.Int16() && hits()
		}}},
	}) {
		t.Run(name, func(t *testing.T) {
			for errors, want := range map[int64]conformance.Verdict{3: conformance.Pass, 1 << 40: conformance.Fail} {
				left.Store(errors)
				committed.Store(false)
				disruptedRun{always: tt.bug}.want(t, want, tt.id)
				if want == conformance.Pass && left.Load() > 0 {
					t.Errorf("%d errors were not returned", left.Load())
				}
			}
		})
	}
}

func TestOtherRecordInPlaceOfTheCommittedOneFails(t *testing.T) {
	swaps := batchBug(func(b *kmsg.RecordBatch) { b.Records[len(b.Records)-2] = 'x' }) // the end of the value
	wantText(t, disruptedRun{always: swaps}.want(t, conformance.Fail, "recovery/epoch/1"), wrongRecordsHeading)
}
