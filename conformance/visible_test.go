package conformance

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestVisibleDropsAbortedTransactions(t *testing.T) {
	data := func(offset, pid int64, value string) stored {
		b := stored{FirstOffset: offset, ProducerID: pid, values: []string{value}}
		if pid > 0 {
			b.Attributes = attributeTransactional
		}
		return b
	}
	ended := func(offset, pid int64, commit bool) stored {
		b := kmsg.RecordBatch{FirstOffset: offset, ProducerID: pid, Attributes: attributeTransactional | attributeControl, NumRecords: 1}
		return stored{RecordBatch: b, commit: commit}
	}
	f := fetched{batches: []stored{
		data(0, 1, "aborted"), data(1, 2, "kept"), data(2, -1, "plain"), data(3, 1, "aborted too"),
		ended(4, 1, false), data(5, 1, "kept as well"), ended(6, 2, true), ended(7, 1, true),
	}}
	f.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 1, FirstOffset: 0}}
	if got, want := visible(f), []string{"kept", "plain", "kept as well"}; !slices.Equal(got, want) {
		t.Errorf("visible %q, want %q", got, want)
	}
}
