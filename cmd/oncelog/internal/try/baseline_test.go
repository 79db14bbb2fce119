package try

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/protocol/record"
)

func init() { programs["one sequence"] = oneSequence }

// oneSequence is a test program that sends each of its records with sequence 0.
func oneSequence(ctx context.Context) error {
	c, err := kgo.NewClient(withBrokers(nil)[0])
	if err != nil {
		return err
	}
	defer c.Close()
	id, epoch, err := c.ProducerID(ctx)
	if err != nil {
		return err
	}
	lookup := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("receipts")}}}
	found, err := lookup.RequestWith(ctx, c)
	for i := 0; i < 3 && err == nil; i++ {
		batch := record.NewBuilder(record.BuilderOptions{ProducerID: id, ProducerEpoch: epoch})
		batch.Append(record.Record{Key: fmt.Append(nil, "order-", i)})
		_, err = c.Request(ctx, &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: "receipts", TopicID: found.Topics[0].TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}},
		}}})
	}
	return err
}

func TestARunThatLosesRecordsIsNoBaseline(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "one sequence")
	s.Inputs, s.Outputs = nil, []string{"receipts"}
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if !strings.Contains(fmt.Sprint(err), "loses records even without a failure") {
		t.Fatalf("the try ended with %v", err)
	}
	if len(r.Effects) > 0 || r.BaselineCauses[0].Name != judge.ReusedSequence {
		t.Errorf("verdicts %+v, causes %+v", r.Effects, r.BaselineCauses)
	}
}
