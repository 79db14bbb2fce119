package pages

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// storeBatch writes one batch with a record for each key.
func storeBatch(t *testing.T, b broker, keys ...string) *kgo.Client {
	t.Helper()
	client := producer(t, b, "shop", kgo.ManualFlushing())
	sent := kgo.AbortingFirstErrPromise(client)
	for _, key := range keys {
		client.Produce(t.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("v")}, sent.Promise())
	}
	if err := errors.Join(client.Flush(t.Context()), sent.Err()); err != nil {
		t.Fatal(err)
	}
	return client
}

// untilStored waits until the headline and both readers of the view of logs count n records.
func (tb *tab) untilStored(t *testing.T, n int) {
	t.Helper()
	const counts = `document.querySelector('[data-count=stored][data-value="%[1]d"]') &&
		document.querySelectorAll('.readers [data-records="%[1]d"]').length === 2`
	tb.until(t, soon, fmt.Sprint(n, " records"), fmt.Sprintf(counts, n))
}

func TestReadersGetNoDeletedRecordsOfABatch(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":1")
	client := storeBatch(t, b, "gone-1", "gone-2", "kept-1", "kept-2", "kept-3")
	request := kmsg.NewPtrDeleteRecordsRequest()
	request.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}
	if deleted, err := request.RequestWith(t.Context(), client); err != nil || deleted.Topics[0].Partitions[0].LowWatermark != 2 {
		t.Fatalf("DeleteRecords: %+v, %v", deleted, err)
	}
	tb := open(t, browse(t), b.HTTP+"#view=logs&topic="+topic, looks[2])
	tb.untilStored(t, 3)
	text := eval[string](t, tb, `document.querySelector('.readers tbody').textContent`)
	if strings.Contains(text, "gone") || !strings.Contains(text, "kept-1") || !strings.Contains(text, "… 2 records") {
		t.Errorf("the readers get %q, want kept-1 and 2 more records", text)
	}
}

func TestCompactedRecordsOfABatchAreNotCounted(t *testing.T) {
	t.Parallel()
	b := dev(t)
	printed(t, b, "topic", "create", topic, "--config", "cleanup.policy=compact", "--config", "segment.ms=60000")
	storeBatch(t, b, "a", "a", "a", "b", "b")
	printed(t, b, "clock", "+1h")
	storeBatch(t, b, "c") // begins a new segment, so that the first can be compacted
	printed(t, b, "clock", "+1h")
	tb := open(t, browse(t), b.HTTP+"#view=logs&topic="+topic, looks[2])
	tb.untilStored(t, 3)
	tb.untilText(t, "#lanes", "a +1 more")
}
