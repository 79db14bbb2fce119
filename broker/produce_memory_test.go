package broker

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol/record"
)

func TestDecompressionFollowsTheMemoryLimit(t *testing.T) {
	before := *memory.Current()
	t.Cleanup(func() { memory.Use(before) })
	memory.Use(memory.For(32<<20, 1, 1)) // 8 MiB for decompression
	b, _ := open(t, nil)
	if err := b.EnsureNewTopic(t.Context(), NewTopic{Name: "orders", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	options := record.NoProducer()
	options.Codec = record.CodecZstd
	for size, want := range map[int]int16{7 << 20: 0, 9 << 20: kerr.MessageTooLarge.Code} {
		batch := batchOf(options, strings.Repeat("x", size))
		if got := put(t, b, "orders", 0, batch, nil); got.ErrorCode != want {
			t.Errorf("a batch of %d bytes got the code %d, want %d", size, got.ErrorCode, want)
		}
	}
}
