package broker_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/memory"
)

func TestOnlyPartitionsInUseCauseTheMemoryWarning(t *testing.T) {
	before := *memory.Current()
	t.Cleanup(func() { memory.Use(before) })
	memory.Use(memory.For(16<<20, 1, 1)) // 128 partitions without Raft fit, or 38 on tmpfs
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	synctest.Test(t, func(t *testing.T) {
		server := brokertest.Start(t, brokertest.Options{Logger: slog.New(slog.NewTextHandler(file, nil))})
		client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for _, step := range []struct {
			topic          string
			used, warnings int
		}{{"a", 25, 0}, {"b", 25, 0}, {"c", 25, 0}, {"d", 140, 1}, {"e", 140, 1}} {
			useAndDelete(t, client, step.topic, step.used)
			synctest.Wait()
			lines, err := os.ReadFile(file.Name())
			if got := strings.Count(string(lines), "memory limit of 16 MiB"); err != nil || got != step.warnings {
				t.Fatalf("%+v: %d warnings, %v", step, got, err)
			}
		}
	})
}

// useAndDelete creates a topic with 150 partitions, writes to so many of them, and deletes it.
func useAndDelete(t *testing.T, client *kgo.Client, topic string, used int) {
	t.Helper()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(t.Context(), 150, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for partition := range int32(used) {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition})
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}
