package check

import (
	"testing"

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
