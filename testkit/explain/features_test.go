package explain_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// Java's admin client first describes each group as one of the new protocol. Only a member of that protocol has a problem if it is off.
func TestAProtocolThatIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, map[string]string{"group.coordinator.rebalance.protocols": "classic"})
		warns := func(e event.Event) bool { cause, _ := explain.Warning(&e); return cause != "" }
		ask[*kmsg.ConsumerGroupDescribeResponse](s, "admin", 1, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}})
		if summary, text := s.summary(s.ring.Kept(), 5); len(summary.Entries) > 0 || slices.ContainsFunc(s.ring.Kept(), warns) {
			t.Errorf("an entry or a warning for a description:\n%s", text)
		}
		ask[*kmsg.ConsumerGroupHeartbeatResponse](s, "shop", 1, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g"})
		_, text := s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, "has not enabled the new consumer protocol", "group.coordinator.rebalance.protocols")
	})
}

func TestARecordThatIsTooLargeAfterDecompression(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, map[string]string{"max.decompressed.message.bytes": "1000"})
		client, err := kgo.NewClient(s.optionsFor("shop", kgo.ProducerBatchCompression(kgo.GzipCompression()))...)
		s.must(err)
		defer client.Close()
		if client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, 5000)}).FirstErr() == nil {
			t.Fatal("the record was accepted")
		}
		_, text := s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, "raise max.decompressed.message.bytes of the broker")
	})
}
