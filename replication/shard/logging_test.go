package shard_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/replication/shard"
)

func TestOnlyAShardWithRecordsIsLogged(t *testing.T) {
	var logged strings.Builder
	bubble(t, "loaded empty, and unloaded with a record", func(t *testing.T) {
		r := open(t, shard.Options[*kv]{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
		if _, err := r.set(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
	})
	if got := logged.String(); strings.Contains(got, "shard loaded") || !strings.Contains(got, "shard unloaded") {
		t.Errorf("the log is %q, want only that the shard was unloaded", got)
	}
}
