package check

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance"
)

// wantCause checks that the case fails, and that the summary of the causes has the text.
func (d disruptedRun) wantCause(t *testing.T, id string, text ...string) {
	t.Helper()
	report, err := d.run(t, id)
	if err != nil || report.Count(conformance.Fail) != 1 {
		t.Fatalf("%v; %s", err, report.Summary())
	}
	for _, part := range text {
		wantText(t, report.Causes(), part)
	}
}

func TestLostOffsetIsReportedAsAWrongValue(t *testing.T) {
	const heading = "The broker returned other records or offsets"
	forgets := responseBug(func(resp *kmsg.OffsetFetchResponse) {
		for _, topic := range resp.Groups[0].Topics {
			topic.Partitions[0].Offset = -1
		}
	})
	crash := disruptedRun{restart: crashing(), bug: forgets}
	crash.wantCause(t, "crash/offset/1", heading, "committed offset: expected 3, actual -1")
	crash.wantCause(t, "crash/offset/3", heading, "offset before EndTxn: expected 3, actual -1")
	disruptedRun{always: forgets}.wantCause(t, "txn/flow/1", heading, "the committed offset: expected 10, actual -1")
}

// The broker keeps only the first 5 MiB of a group's commits, as Kafka 0.11.0.0 does in a restart (KAFKA-5600).
func TestOffsetsBeyondTheFirstBufferMustSurvive(t *testing.T) {
	var size atomic.Int64
	loadsOneBuffer := requestBug(func(req *kmsg.OffsetCommitRequest) {
		if size.Add(int64(len(req.AppendTo(nil)))) > 5<<20 {
			req.Topics[0].Partitions[0].Offset = 52
		}
	})
	d := disruptedRun{restart: crashing(), always: loadsOneBuffer}
	d.want(t, conformance.Pass, "crash/offset/1")
	d.wantCause(t, "crash/offset/5", "committed offset: expected 60, actual 52")
}

func TestRejectedMetadataSkipsTheCaseOfManyOffsets(t *testing.T) {
	for _, refusal := range []*kerr.Error{kerr.OffsetMetadataTooLarge, kerr.InvalidCommitOffsetSize} {
		rejects := responseBug(func(resp *kmsg.OffsetCommitResponse) { resp.Topics[0].Partitions[0].ErrorCode = refusal.Code })
		wantText(t, disruptedRun{restart: crashing(), always: rejects}.want(t, conformance.Skip, "crash/offset/5"), refusal.Message)
	}
}
