package broker

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/protocol/record"
)

func TestCompressedBatchesWaitForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := open(t, nil)
		withTopic(t, b, "t", 1)
		options := record.NoProducer()
		options.Codec = record.CodecGzip
		compressed := batchOf(options, strings.Repeat("a", 1000))
		for range cap(b.decompressing.running) {
			b.decompressing.acquire(compressed)
		}
		offset := make(chan int64, 1)
		go func() { offset <- put(t, b, "t", 0, compressed, nil).BaseOffset }()
		synctest.Wait()
		if got := put(t, b, "t", 0, batchOf(record.NoProducer(), "b"), nil).BaseOffset; got != 0 {
			t.Errorf("the uncompressed batch has the offset %d, want 0", got)
		}
		b.decompressing.release()
		if got := <-offset; got != 1 {
			t.Errorf("the compressed batch has the offset %d, want 1", got)
		}
	})
}
