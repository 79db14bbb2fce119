package history_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

func TestTheHistoryTellsServedTopicsFromRejectedOnes(t *testing.T) {
	for keys, want := range map[string]string{
		"topic=audit":             "map[audit:rejected orders:acknowledged=true]",
		"topic=audit at=response": "map[audit:acknowledged=falserejected orders:acknowledged=true]",
		"times=all":               "map[audit:rejected orders:rejected]",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders"}, {Name: "audit"}}})
			producer, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.ManualFlushing())
			if err != nil {
				t.Fatal(err)
			}
			defer producer.Close()
			s.Fault(t, "error api=Produce code=INVALID_RECORD "+keys)
			producer.Produce(t.Context(), &kgo.Record{Topic: "orders"}, nil)
			producer.Produce(t.Context(), &kgo.Record{Topic: "audit"}, nil)
			<-time.After(time.Second) // virtual, for the metadata
			if err := producer.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			h, got := history.New(s.Events().Kept()), map[string]string{}
			for _, b := range h.Batches {
				got[b.Topic] += fmt.Sprint("acknowledged=", b.Acknowledged)
			}
			for _, r := range h.Rejections {
				got[r.Topic] += "rejected"
			}
			if fmt.Sprint(got) != want {
				t.Errorf("%s: %v, want %s", keys, got, want)
			}
		})
	}
}
