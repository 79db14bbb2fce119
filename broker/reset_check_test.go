package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// CheckAfterReset counts the file descriptors of the topics that a reset deletes, and no others, as free, and rejects
// the first new topic that does not fit.
func TestFilesAreCountedAsAfterAReset(t *testing.T) {
	properties := map[string]string{"log.dirs": t.TempDir(), "oncelog.reset.enable": "true", "offsets.topic.num.partitions": "10"}
	b, _ := openOn(t, vfs.OS, properties)
	rules, err := TopicRulesOf(properties)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.EnsureTopic(t.Context(), "old", 5); err != nil {
		t.Fatal(err)
	}
	if err := b.EnsureTopic(t.Context(), "unused", 50); err != nil { // it has no open files to release
		t.Fatal(err)
	}
	write := kmsg.NewPtrProduceRequest()
	write.Version, write.Acks = 9, -1
	write.TimeoutMillis = 30_000
	write.Topics = []kmsg.ProduceRequestTopic{{Topic: "old"}}
	for partition := range int32(5) {
		builder := record.NewBuilder(record.NoProducer())
		builder.Append(record.Record{Timestamp: time.Now().UnixMilli()})
		one := protocol.Append(&write.Topics[0].Partitions)
		one.Partition, one.Records = partition, builder.Build()
	}
	ask(t, b, write, kmsg.NewPtrProduceResponse())
	pretendOpenFiles(b, 26, 256) // 190 are free for the load, and 10 will be
	topics := []NewTopic{{Name: "a", Partitions: 50}, {Name: "b", Partitions: 50}, {Name: offsetsTopic}}
	if i, err := b.CheckAfterReset(t.Context(), rules, topics[:2]); i != -1 || err != nil {
		t.Errorf("100 partitions: topic %d, %v", i, err)
	}
	i, err := b.CheckAfterReset(t.Context(), rules, topics)
	if i != 2 || err == nil || !strings.Contains(err.Error(), "110 partitions need 220 open files, but only 200 of 256") {
		t.Errorf("110 partitions: topic %d, %v; want the last one to be refused", i, err)
	}
	pretendOpenFiles(b, 230, 256) // 6 of the reserved files are open
	if i, err := b.CheckAfterReset(t.Context(), rules, []NewTopic{{Name: "a", Partitions: 1}}); i != 0 || err == nil {
		t.Errorf("without free files: topic %d, %v; want it to be refused", i, err)
	}
}
