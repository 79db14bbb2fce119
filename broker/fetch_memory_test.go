package broker

import (
	"encoding/binary"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol/record"
)

// Fetch sends a batch of 10 MB whole to each consumer, but to one at a time if the memory budget for responses holds
// only one. Unread Fetch and ShareFetch responses do not block other consumers.
func TestLargeBatchesCountAgainstTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 10_000_000
		b, network := open(t, map[string]string{"message.max.bytes": "20000000", "oncelog.response.max.bytes": "9000000"})
		topic := withTopic(t, b, "t", 1)
		noError(t, put(t, b, "t", 0, batchOf(record.NoProducer(), strings.Repeat("v", size)), nil).ErrorCode)
		for range 4 { // they never read
			c := testutil.Dial(t, network)
			defer c.Close()
			testutil.Send(t, c, 1, getting(12, topic, 0))
			time.Sleep(3 * time.Second)
		}
		if held := b.server.Writing.Load(); held > size+1000 {
			t.Errorf("unread responses hold %d bytes", held)
		}

		var consumers sync.WaitGroup
		for range 3 { // each needs 20 s for the batch
			c := testutil.Dial(t, network)
			defer c.Close()
			consumers.Go(func() {
				for got := int64(0); got < size; {
					testutil.Send(t, c, 1, getting(12, topic, 0))
					var length uint32
					err := binary.Read(c, binary.BigEndian, &length)
					for got = 0; err == nil && got < int64(length); time.Sleep(time.Second) {
						var n int64
						n, err = io.CopyN(io.Discard, c, min(size/20, int64(length)-got))
						got += n
					}
					if err != nil || b.server.Writing.Load() > size+1000 {
						t.Errorf("a consumer that reads got %v, while responses hold %d bytes", err, b.server.Writing.Load())
						return
					}
				}
			})
		}
		consumers.Wait()

		shareFrom(t, b, topic)
		for _, member := range []string{"anna", "bert"} {
			c := testutil.Dial(t, network)
			defer c.Close()
			testutil.Send(t, c, 1, (&sharer{topic: topic, group: "g", member: member}).request())
			time.Sleep(3 * time.Second)
		}
		got := testutil.Ask(t, network, getting(12, topic, 0), new(kmsg.FetchResponse))
		if len(got.Topics[0].Partitions[0].RecordBatches) < size {
			t.Error("the batch was not sent")
		}
		synctest.Wait() // the broker releases that response after the client has read it
		if held := b.server.Writing.Load(); held > 1000 {
			t.Errorf("an unread ShareFetch response still holds %d bytes", held)
		}
	})
}
