package broker

import (
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A ShareFetch returns as many records as it requests, released ones and new ones, even if another member holds most of
// the records between them.
func TestShareFetchReadsOnBehindRecordsOfOthers(t *testing.T) {
	sharing(t, nil, nil, func(t *testing.T, b *core, member func(string) *sharer) {
		large := strings.Repeat("x", 40_000)
		for range 20 {
			put(t, b, "t", 0, batchOf(record.NoProducer(), large), nil)
		}
		few := func(r *kmsg.ShareFetchRequest) { r.MaxRecords = 8 }
		anna, bert := member("anna"), member("bert")
		want(t, "the first", anna.fetch(few), "0-7x1")
		for _, offset := range []int64{0, 5} {
			if resp := anna.acknowledge(anna.epoch, offset, offset, delivery.Release); resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Fatalf("release %d: %+v", offset, resp)
			}
		}
		want(t, "the released ones and new ones", bert.fetch(few), "0-0x2 5-5x2 8-13x1")
		short := func(r *kmsg.ShareFetchRequest) { r.MaxBytes = 100_000 }
		want(t, "as many bytes as it takes", bert.fetch(short), "14-15x1")
	})
}

// slowWrites is a disk that delays each write while on is set.
type slowWrites struct {
	vfs.FS
	on atomic.Bool
}

func (s *slowWrites) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := s.FS.OpenFile(name, flag, perm)
	return slowFile{f, s}, err
}

type slowFile struct {
	vfs.File
	s *slowWrites
}

func (f slowFile) WriteAt(b []byte, at int64) (int, error) {
	if f.s.on.Load() {
		time.Sleep(time.Millisecond) // in a bubble
	}
	return f.File.WriteAt(b, at)
}

// A record that a ShareFetch releases is not redelivered in the same response if there are other records, so that a
// failing member can continue with those.
func TestReleasedRecordComesBackLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &slowWrites{FS: vfs.NewMem()}
		b, _ := openOn(t, disk, nil)
		topic := withTopic(t, b, "t", 1)
		put(t, b, "t", 0, batchOf(record.NoProducer(), "a", "b"), nil)
		put(t, b, "t", 0, batchOf(record.NoProducer(), "c"), nil)
		shareFrom(t, b, topic)
		anna := &sharer{t: t, b: b, topic: topic, group: "g", member: "anna"}
		want(t, "the first", anna.fetch(func(r *kmsg.ShareFetchRequest) { r.MaxRecords = 1 }), "0-1x1")
		disk.on.Store(true)
		want(t, "released", anna.ack(0, 0, delivery.Release).ack(1, 1, delivery.Accept).fetch(), "2-2x1")
		want(t, "the next answer", anna.ack(2, 2, delivery.Accept).fetch(), "0-0x2")
		want(t, "there is no other", anna.ack(0, 0, delivery.Release).fetch(), "0-0x3")
		put(t, b, "t", 0, batchOf(record.NoProducer(), "d"), nil)
		want(t, "an error beside records", anna.ack(1, 1, delivery.Release).fetch(), "INVALID_RECORD_STATE 3-3x1")
	})
}

// A read_committed share group member that accepts everything gets each committed record once and in order, wherever
// aborted transactions and markers are.
func TestShareGroupDeliversInOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for range 20 {
		sharing(t, nil, nil, func(t *testing.T, b *core, member func(string) *sharer) {
			setGroup(t, b, "share.isolation.level", "read_committed")
			committed := writeTransactions(t, b, random)
			anna, got := member("anna"), []int64(nil)
			records, mode := 1+random.Int32N(120), int8(random.IntN(2))
			for more := true; more; {
				r := anna.request()
				r.MaxRecords, r.BatchSize = records, records
				r.ShareAcquireMode = mode
				more = false
				for _, topic := range anna.send(r).Topics {
					for _, a := range topic.Partitions[0].AcquiredRecords {
						more = true
						anna.ack(a.FirstOffset, a.LastOffset, delivery.Accept)
						for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
							got = append(got, offset)
						}
					}
				}
			}
			if !slices.IsSorted(got) {
				t.Fatalf("%d records a fetch, mode %d: got the offsets %v", records, mode, got)
			}
			got = slices.DeleteFunc(got, func(offset int64) bool { return !slices.Contains(committed, offset) }) // markers
			if !slices.Equal(got, committed) {
				t.Fatalf("%d records a fetch, mode %d: got %v, want %v", records, mode, got, committed)
			}
		})
	}
}

// writeTransactions writes transactions to topic t and aborts a quarter of them. It returns the offsets of the committed records.
func writeTransactions(t *testing.T, b *core, random *rand.Rand) (committed []int64) {
	id := "pay"
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorType = 4, 1
	find.CoordinatorKeys = []string{id}
	ask(t, b, find, kmsg.NewPtrFindCoordinatorResponse())
	for range 30 {
		producer := producerID(t, b, &id)
		producer.Transactional = true
		values := make([]string, 1+random.IntN(40))
		written := put(t, b, "t", 0, batchOf(producer, values...), &id)
		noError(t, written.ErrorCode)
		end := kmsg.NewPtrEndTxnRequest()
		end.Version, end.TransactionalID = 5, id
		end.ProducerID, end.ProducerEpoch = producer.ProducerID, producer.ProducerEpoch
		end.Commit = random.IntN(4) > 0
		noError(t, ask(t, b, end, kmsg.NewPtrEndTxnResponse()).ErrorCode)
		synctest.Wait() // its marker is written
		for i := 0; end.Commit && i < len(values); i++ {
			committed = append(committed, written.BaseOffset+int64(i))
		}
	}
	return committed
}
