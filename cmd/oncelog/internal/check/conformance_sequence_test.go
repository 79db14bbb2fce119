package check

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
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

// seeds returns the ids of the first n random sequences.
func seeds(n int) (ids []string) {
	for seed := range n {
		ids = append(ids, fmt.Sprint("sequence/seed/", seed+1))
	}
	return ids
}

func TestSequencesShareTheCrash(t *testing.T) {
	for _, brokers := range sweep.Slice(0, []int{1, 3}) {
		crashes := 0
		d := disruptedRun{brokers: brokers, restart: crashing(func(*brokertest.Cluster, int32) { crashes++ })}
		d.want(t, conformance.Pass, append(sweep.Slice(0, seeds(20)), "sequence/seed/201", "sequence/restart", "crash/txn/1")...)
		if crashes != brokers {
			t.Errorf("%d crashes of %d brokers", crashes, brokers)
		}
	}
}

func produceBug(edit func(*kmsg.ProduceResponseTopicPartition)) plantedBug {
	return responseBug(func(resp *kmsg.ProduceResponse) { edit(&resp.Topics[0].Partitions[0]) })
}

func hidesError(hidden ...*kerr.Error) plantedBug {
	return produceBug(func(p *kmsg.ProduceResponseTopicPartition) {
		if slices.Contains(hidden, kerr.TypedErrorForCode(p.ErrorCode)) {
			p.ErrorCode = 0
		}
	})
}

// forgetsProducers stores each idempotent batch as one without a producer id.
var forgetsProducers = requestBug(func(req *kmsg.ProduceRequest) {
	if batch := req.Topics[0].Partitions[0].Records; req.TransactionID == nil {
		copy(batch[43:], bytes.Repeat([]byte{0xff}, 14)) // producer id, epoch and first sequence
		binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	}
})

func listBug(edit func(req *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition)) plantedBug {
	return requestBug(func(req *kmsg.ListOffsetsRequest) { edit(req, &req.Topics[0].Partitions[0]) })
}

var hidesFencedOffsets = responseBug(func(resp *kmsg.TxnOffsetCommitResponse) {
	if p := &resp.Topics[0].Partitions[0]; p.ErrorCode == kerr.InvalidProducerEpoch.Code {
		p.ErrorCode = 0
	}
})

// sequenceBugs has a bug for each kind of check of the sequences, by a pattern for the check and its actual value.
var sequenceBugs = map[string]struct {
	id  string
	bug plantedBug
}{
	"EndTxn: INVALID_PRODUCER_ID_MAPPING": {"sequence/written/2", refusesCommits},
	"DeleteGroups: NON_EMPTY_GROUP": {"sequence/restart/2",
		responseBug(func(resp *kmsg.DeleteGroupsResponse) { resp.Groups[0].ErrorCode = kerr.NonEmptyGroup.Code })},
	"high watermark, in ./0: 0": {"sequence/written/4",
		listBug(func(_ *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition) { p.Timestamp = -2 })},
	"Produce after a gap: NONE":                  {"sequence/seed/1", hidesError(kerr.OutOfOrderSequenceNumber)},
	"Produce with an old epoch: NONE":            {"sequence/seed/3", hidesError(kerr.InvalidProducerEpoch)},
	"TxnOffsetCommit with an old epoch: NONE":    {"sequence/seed/2", hidesFencedOffsets},
	"Produce of a fenced producer: NONE":         {"sequence/seed/201", hidesError(kerr.InvalidProducerEpoch)},
	"TxnOffsetCommit of a fenced producer: NONE": {"sequence/seed/204", hidesFencedOffsets},
	"commit of a transaction that the broker has aborted: NONE": {"sequence/seed/202", responseBug(func(resp *kmsg.EndTxnResponse) {
		if resp.ErrorCode != kerr.ConcurrentTransactions.Code {
			resp.ErrorCode = 0
		}
	})},
	"last stable offset reaches the high watermark: LSO 0": {"sequence/seed/201", delaysTimeouts(60_000)},
	"the first member hears of the rebalance: NONE": {"sequence/seed/201",
		responseBug(func(resp *kmsg.HeartbeatResponse) { resp.ErrorCode = 0 })},
	"LeaveGroup: UNKNOWN_MEMBER_ID": {"sequence/seed/201",
		responseBug(func(resp *kmsg.LeaveGroupResponse) { resp.ErrorCode = kerr.UnknownMemberID.Code })},
	"records that the retries added: a copy": {"sequence/seed/13", forgetsProducers},
	"base offset of a new batch: 0":          {"sequence/written/4", produceBug(func(p *kmsg.ProduceResponseTopicPartition) { p.BaseOffset = 0 })},
	"log start offset, in ./0: 0": {"sequence/written/1",
		requestBug(func(req *kmsg.DeleteRecordsRequest) { req.Topics[0].Partitions[0].Offset = 0 })},
	`records shown to read_uncommitted.*: \[\]`:     {"sequence/written/4", delivering("v", 0)},
	`records shown to read_uncommitted.*v1@0.*v1@0`: {"sequence/written/1", delivering("v", 2)},
	`records shown to read_committed.*: \[v`: {"sequence/written/1",
		requestBug(func(req *kmsg.FetchRequest) { req.IsolationLevel = 0 })},
	"last stable offset with an open transaction, in ./0: 2": {"sequence/written/1",
		listBug(func(req *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) { req.IsolationLevel = 0 })},
	"last stable offset without an open transaction, in ./0: 0": {"sequence/written/4",
		listBug(func(req *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition) {
			if req.IsolationLevel == 1 {
				p.Timestamp = -2 // the earliest offset
			}
		})},
	"committed offset, in .*: 1": {"sequence/restart/3",
		requestBug(func(req *kmsg.OffsetDeleteRequest) { req.Topics[0].Partitions = nil })},
	"committed offset with require_stable, in ./0 for the group .: -1": {"sequence/written/3",
		requestBug(func(req *kmsg.OffsetFetchRequest) { req.RequireStable = false })},
}

func TestEachCheckOfASequenceSaysNo(t *testing.T) {
	for pattern, tt := range sequenceBugs {
		t.Run(pattern, func(t *testing.T) {
			d := disruptedRun{always: tt.bug}
			if strings.HasPrefix(tt.id, "sequence/restart") {
				d.restart = crashing()
			}
			if text := d.want(t, conformance.Fail, tt.id); !regexp.MustCompile("actual      " + pattern).MatchString(text) {
				t.Error(text)
			}
		})
	}
}

// keepsHighest raises each offset that a group commits to the highest one that it was sent before.
func keepsHighest(inTransactions bool) plantedBug {
	highest := map[string]int64{}
	keep := func(offset *int64, raise bool, key ...any) {
		name := fmt.Sprint(key...)
		highest[name] = max(highest[name], *offset)
		if raise {
			*offset = highest[name]
		}
	}
	return requestBug(func(req *kmsg.OffsetCommitRequest) {
		p := &req.Topics[0].Partitions[0]
		keep(&p.Offset, !inTransactions, req.Group, p.Partition)
	}).and(requestBug(func(req *kmsg.TxnOffsetCommitRequest) {
		p := &req.Topics[0].Partitions[0]
		keep(&p.Offset, inTransactions, req.Group, p.Partition)
	}))
}

func TestASequenceFindsAnIgnoredLowerOffset(t *testing.T) {
	for id, inTransactions := range map[string]bool{"sequence/seed/203": false, "sequence/seed/207": true} {
		wantText(t, disruptedRun{always: keepsHighest(inTransactions)}.want(t, conformance.Fail, id), "actual      committed offset")
		disruptedRun{}.want(t, conformance.Pass, id)
	}
}

// reversesEndTxn turns one decision into the other while a group has this number of members.
func reversesEndTxn(commit bool, members int) plantedBug {
	joined := map[string]bool{}
	return plantedBug{request: func(req kmsg.Request) bool {
		switch req := req.(type) {
		case *kmsg.JoinGroupRequest:
			if req.MemberID != "" {
				joined[req.MemberID] = true
			}
		case *kmsg.LeaveGroupRequest:
			delete(joined, req.Members[0].MemberID)
		case *kmsg.EndTxnRequest:
			if len(joined) == members {
				req.Commit = !commit
			}
		}
		return false
	}}
}

// The group has one member while it waits for SyncGroup, and two while it waits for JoinGroup.
func TestEachDecisionCountsInEachPhaseOfARebalance(t *testing.T) {
	for _, tt := range []struct {
		commit  bool
		members int
		seed    string
	}{{true, 1, "201"}, {false, 1, "202"}, {true, 2, "201"}, {false, 2, "206"}} {
		phase := []string{1: "CompletingRebalance", 2: "PreparingRebalance"}[tt.members]
		for _, id := range []string{"txn/offset/7", "sequence/seed/" + tt.seed} {
			wantText(t, disruptedRun{always: reversesEndTxn(tt.commit, tt.members)}.want(t, conformance.Fail, id), phase)
		}
	}
}

func TestAFailedSequenceIsAShortBugReport(t *testing.T) {
	r, err := disruptedRun{always: hidesNoAbort, restart: crashing()}.run(t, "sequence/seed/3")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"Start an instance of the transactional producer y, with protocol 2.",
		"Create the topic a.",
		"Write v1 to a/0 in the transaction of y.",
		"Start an instance of the transactional producer y, with protocol 1.",
		"Read the records and the offsets.",
		"Expected [], but got [v1@0] (records shown to read_committed, in a/0 from offset 0).",
	}
	if got := r.Results[0]; !slices.Equal(got.Steps, want) || got.Rerun([]string{"h:1"}) != "oncelog conformance run -b h:1 "+got.ID {
		t.Fatal(got.Text([]string{"h:1"}))
	}
	for form, write := range report.Forms {
		var text strings.Builder
		if err := write(&text, r); err != nil || !strings.Contains(text.String(), "Create the topic a.") {
			t.Errorf("the report as %s lacks the steps: %v", form, err)
		}
	}
}

func TestAFailureAfterTheCrashKeepsItsRestart(t *testing.T) {
	isRestarted := false
	d := disruptedRun{restart: crashing(func(*brokertest.Cluster, int32) { isRestarted = true })}
	d.always = responseBug(func(resp *kmsg.OffsetFetchResponse) {
		if group := resp.Groups[0]; isRestarted && group.ErrorCode == 0 && strings.HasSuffix(group.Group, "-2-1-g") {
			group.Topics[0].Partitions[0].Offset = 1
		}
	})
	text := d.want(t, conformance.Fail, "sequence/restart/2")
	for _, part := range []string{"Delete the group g.", "Restart the broker.", "Expected -1, but got 1", " --restart COMMAND"} {
		wantText(t, text, part)
	}
}

// The broker is down until all open transactions have timed out.
func TestASequenceAllowsAnAbortInTheRestart(t *testing.T) {
	d := disruptedRun{timeout: time.Hour, restart: crashing(func(*brokertest.Cluster, int32) { time.Sleep(20 * time.Minute) })}
	d.want(t, conformance.Pass, seeds(4)...)
	wantText(t, d.want(t, conformance.Skip, "sequence/restart/1", "sequence/restart/5", "sequence/restart/6"), "has aborted it")
}

// showsOnce replaces the first committed offset of a response to OffsetFetch with this RequireStable.
func showsOnce(offset int64, stable bool) plantedBug {
	matches, hasFailed := false, false
	return requestBug(func(req *kmsg.OffsetFetchRequest) { matches = req.RequireStable == stable }).and(
		responseBug(func(resp *kmsg.OffsetFetchResponse) {
			if group := resp.Groups[0]; matches && !hasFailed && group.ErrorCode == 0 && group.Topics[0].Partitions[0].Offset > 0 {
				group.Topics[0].Partitions[0].Offset, hasFailed = offset, true
			}
		}))
}

// The second attempt would get the right offset. A consumer makes none, and processes its records again, or skips some.
func TestAWrongOffsetFailsAtOnce(t *testing.T) {
	for _, tt := range []struct {
		id, want string
		bug      plantedBug
	}{
		{"sequence/seed/1", "committed offset with require_stable", showsOnce(-1, true)},
		{"sequence/seed/1", "but got 1000", showsOnce(1000, false)},
		{"txn/offset/7", "after a commit of 7 and an abort of 9", showsOnce(9, true)},
	} {
		wantText(t, disruptedRun{always: tt.bug}.want(t, conformance.Fail, tt.id), tt.want)
	}
}

// The broker applies the markers correctly, but ignores RequireStable from the first JoinGroup until the next EndTxn.
func TestAPendingOffsetMustBeUnstableDuringARebalance(t *testing.T) {
	for _, id := range []string{"txn/offset/7", "sequence/seed/201"} {
		hasJoined := false
		bug := plantedBug{request: func(req kmsg.Request) bool {
			switch req := req.(type) {
			case *kmsg.JoinGroupRequest:
				hasJoined = true
			case *kmsg.EndTxnRequest, *kmsg.InitProducerIDRequest, *kmsg.LeaveGroupRequest:
				hasJoined = false
			case *kmsg.OffsetFetchRequest:
				req.RequireStable = req.RequireStable && !hasJoined
			}
			return false
		}}
		wantText(t, disruptedRun{always: bug}.want(t, conformance.Fail, id), "UNSTABLE_OFFSET_COMMIT")
	}
}

// One bug fails many seeds, and which of them are shortened depends on their timing.
func TestAnEarlierReportKnowsAFailureWhetherOrNotItIsShortened(t *testing.T) {
	d := disruptedRun{always: delivering("v", 2)}
	earlier, err := d.run(t, seeds(8)...)
	last := earlier.Results[7]
	if err != nil || !slices.Contains(last.Steps, "A rerun of this case alone shortens these steps.") {
		t.Fatalf("%v\n%s", err, last.Text(nil))
	}
	d.baseline = &earlier
	d.want(t, conformance.ExpectedFail, last.ID)
	d.always = delivering("v", 0)
	d.want(t, conformance.Fail, last.ID)
}

// A transaction that can still commit was not aborted, so it excuses nothing.
func TestATransactionThatSurvivesTheRestartMustBlockReaders(t *testing.T) {
	isRestarted := false
	d := disruptedRun{restart: crashing(func(*brokertest.Cluster, int32) { isRestarted = true })}
	d.always = listBug(func(req *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) {
		if isRestarted && strings.HasSuffix(req.Topics[0].Topic, "-1-1-a") { // and not the topics of shorter attempts
			req.IsolationLevel = 0
		}
	})
	wantText(t, d.want(t, conformance.Fail, "sequence/restart/1"), "was still open: a commit then succeeded.")

	isRestarted = false // now the transaction of the other topic cannot commit, which excuses nothing in this one
	d.always = d.always.and(requestBug(func(req *kmsg.EndTxnRequest) {
		if req.Version == 5 {
			req.ProducerID += 1000
		}
	}))
	wantText(t, d.want(t, conformance.Fail, "sequence/restart/1"), "was still open: a commit then succeeded.")
}

func TestABrokerRunsTheSequencesWithoutWhatItLacks(t *testing.T) {
	d := disruptedRun{always: without(kmsg.DeleteRecords, kmsg.DeleteGroups, kmsg.OffsetDelete, kmsg.DescribeTransactions, kmsg.TxnOffsetCommit)}
	d.want(t, conformance.Pass, seeds(3)...)
	wantText(t, d.want(t, conformance.Skip, "sequence/written/1"), "DeleteRecords")
	d.always = without(kmsg.InitProducerID, kmsg.OffsetCommit, kmsg.CreateTopics)
	wantText(t, d.want(t, conformance.Skip, "sequence/seed/3"), "its steps leave no record")
}

func TestANewSeedLeavesOnlyADoubt(t *testing.T) {
	for want, bug := range map[int]plantedBug{cli.ExitOK: {}, cli.ExitIncomplete: delivering("v", 2)} {
		for _, d := range []disruptedRun{{always: bug, explore: time.Nanosecond}, {always: bug}} {
			var ids []string
			if d.explore == 0 {
				ids = []string{"sequence/seed/1001"}
			}
			r, err := d.run(t, ids...)
			if err != nil || len(r.Results) == 0 || r.Count(conformance.Fail) > 0 || len(r.Results[0].Oracle) > 0 {
				t.Fatalf("%v; %s", err, r.Summary())
			}
			if err := reportError(r, false); (err == nil) != (want == cli.ExitOK) || err != nil && cli.ExitCode(t.Context(), err) != want {
				t.Errorf("%v, want the exit code %d: %s%s", err, want, r.Causes(), r.Summary())
			}
		}
	}
}
