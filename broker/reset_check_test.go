package broker

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// The files of the topics that a reset deletes are free for the new ones, and no others.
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
	b.openFiles = func() (open, limit int, err error) { return 26, 256, nil } // 190 are free for the load, and 10 will be
	topics := []NewTopic{{Name: "a", Partitions: 50}, {Name: "b", Partitions: 50}, {Name: offsetsTopic}}
	if i, err := b.CheckAfterReset(t.Context(), rules, topics[:2]); i != -1 || err != nil {
		t.Errorf("100 partitions: topic %d, %v", i, err)
	}
	i, err := b.CheckAfterReset(t.Context(), rules, topics)
	if i != 2 || err == nil || !strings.Contains(err.Error(), "110 partitions need 220 open files, but only 200 of 256") {
		t.Errorf("110 partitions: topic %d, %v; want the last one to be refused", i, err)
	}
}
