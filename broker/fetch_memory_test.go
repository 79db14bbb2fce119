package broker

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol/memnet"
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
		if held := b.server.UnreadBytes(); held > size+1000 {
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
					if err != nil || b.server.UnreadBytes() > size+1000 {
						t.Errorf("a consumer that reads got %v, while responses hold %d bytes", err, b.server.UnreadBytes())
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
		if held := b.server.UnreadBytes(); held > 1000 {
			t.Errorf("an unread ShareFetch response still holds %d bytes", held)
		}
	})
}

// withBacklog returns a topic with 12 partitions, each of which has the given number of batches of about size bytes.
func withBacklog(t *testing.T, b *core, batches, size int) *topic {
	topic := withTopic(t, b, "t", 12)
	batch := batchOf(record.NoProducer(), strings.Repeat("v", size))
	for partition := range int32(12) {
		for range batches {
			noError(t, put(t, b, "t", partition, slices.Clone(batch), nil).ErrorCode)
		}
	}
	return topic
}

// catchingUp returns a Fetch for all partitions of a backlog, with the default sizes of most clients.
func catchingUp(topic *topic, minBytes int32) *kmsg.FetchRequest {
	r := getting(12, topic, make([]int64, 12)...)
	r.MaxBytes, r.MinBytes, r.MaxWaitMillis = 50<<20, minBytes, 500
	return r
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// skipResponse reads one response, and returns its size. That is 0 if the connection has ended.
func skipResponse(c net.Conn) int64 {
	var length uint32
	if binary.Read(c, binary.BigEndian, &length) != nil {
		return 0
	}
	if _, err := io.CopyN(io.Discard, c, int64(length)); err != nil {
		return 0
	}
	return int64(length)
}

// Consumers that fetch at the same time and read late hold no more than the budget, and each of them gets records.
func TestManyFetchesStayWithinTheBudget(t *testing.T) {
	fetch := func(topic *topic, _ int) kmsg.Request { return catchingUp(topic, 1) }
	for name, c := range map[string]struct {
		limit     int64
		consumers int
		request   func(topic *topic, consumer int) kmsg.Request
	}{
		"the default limit": {96 << 20, 300, fetch},
		"a small limit":     {8 << 20, 40, fetch},
		"fetch.min.bytes":   {8 << 20, 40, func(topic *topic, _ int) kmsg.Request { return catchingUp(topic, 100_000) }},
		"a share group": {8 << 20, 20, func(topic *topic, consumer int) kmsg.Request {
			r := (&sharer{topic: topic, group: "g", member: fmt.Sprint("m", consumer)}).request()
			r.MaxBytes, r.MaxRecords, r.BatchSize = 50<<20, 2, 2
			return r
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, network := open(t, map[string]string{"oncelog.response.max.bytes": fmt.Sprint(c.limit)})
				topic := withBacklog(t, b, 4, 1_000_000)
				shareFrom(t, b, topic)
				before := liveHeap()
				var consumers sync.WaitGroup
				for i := range c.consumers {
					conn := testutil.Dial(t, network)
					defer conn.Close()
					testutil.Send(t, conn, 1, c.request(topic, i))
					consumers.Go(func() {
						<-time.After(time.Second)
						if size := skipResponse(conn); size < 1_000_000 {
							t.Errorf("consumer %d got %d bytes", i, size)
						}
					})
				}
				<-time.After(time.Second / 2)
				const perConnection = 300 << 10 // the buffer of the network in memory
				if used, most := liveHeap()-before, c.limit*9/4+int64(c.consumers)*perConnection; used > most {
					t.Errorf("unread responses take %d MiB, want at most %d", used>>20, most>>20)
				}
				consumers.Wait()
			})
		})
	}
}

// fetchedBatches sends r, and returns the number of batches of the given size in its response.
func fetchedBatches(t *testing.T, network *memnet.Network, r *kmsg.FetchRequest, size int) (batches int) {
	for _, p := range testutil.Ask(t, network, r, new(kmsg.FetchResponse)).Topics[0].Partitions {
		batches += len(p.RecordBatches) / size
	}
	return batches
}

// A response has at most 8 MiB unless MinBytes requires more. It gets smaller while others are unread, and these delay
// nobody whose first batch is small.
func TestFetchResponsesShrinkWhileOthersAreUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 50_000
		b, network := open(t, nil)
		topic := withBacklog(t, b, 20, size)
		if got := fetchedBatches(t, network, catchingUp(topic, 1), size) * size; got < 8_000_000 || got > largestReply {
			t.Errorf("a response that is alone has %d bytes", got)
		}
		if got := fetchedBatches(t, network, catchingUp(topic, 10_000_000), size) * size; got < 9_900_000 {
			t.Errorf("a response for a minimum of 10 MB has %d bytes", got)
		}
		synctest.Wait() // until the broker has released the memory of that response
		for range 100 { // they never read
			c := testutil.Dial(t, network)
			defer c.Close()
			testutil.Send(t, c, 1, catchingUp(topic, 1))
		}
		synctest.Wait()
		began := time.Now()
		if got := fetchedBatches(t, network, catchingUp(topic, 1), size) * size; got == 0 || got > 256<<10 || time.Since(began) > 0 {
			t.Errorf("beside unread responses, one has %d bytes after %v", got, time.Since(began))
		}
	})
}

// Consumers that never read lose their connections if their first batches take the memory that another one needs.
func TestUnreadFetchesStopNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1_000_000
		b, network := open(t, map[string]string{"oncelog.response.max.bytes": fmt.Sprint(8 << 20)})
		topic := withBacklog(t, b, 1, size)
		for range 25 {
			c := testutil.Dial(t, network)
			defer c.Close()
			testutil.Send(t, c, 1, catchingUp(topic, 1))
		}
		synctest.Wait()
		began := time.Now()
		if got := fetchedBatches(t, network, catchingUp(topic, 1), size); got == 0 || time.Since(began) > 5*time.Second {
			t.Errorf("a consumer that reads got %d batches after %v", got, time.Since(began))
		}
	})
}
