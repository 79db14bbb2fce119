package logread

import context "context"
import kadm "github.com/twmb/franz-go/pkg/kadm"
import kgo "github.com/twmb/franz-go/pkg/kgo"
import record "github.com/oncelog/oncelog/protocol/record"

func Batches(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, from int64, each func(record.Batch) error) (Ends, error) {
	panic(0)
}
func ClientOptions() []kgo.Opt { panic(0) }

type Ends struct {
	LogStart      int64
	LastStable    int64
	HighWatermark int64
	Read          int64
}

func Records(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, from int64, each func(*kgo.Record) error) (Ends, error) {
	panic(0)
}
