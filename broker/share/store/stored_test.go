package store

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/record"
)

// The bytes that ShareCoordinatorRecordSerde of Kafka 4.3.1 writes.
const (
	keyEnd        = "0007" + "776f726b657273" + "000102030405060708090a0b0c0d0e0f" + "00000003"
	kafkaSnapshot = "0000" + "00000004" + "00000002" + "00000005" + "000000000000000a" + "0000018bcfe56800" + "0000018bcfe56800" + "03" +
		"000000000000000a" + "000000000000000b" + "00" + "0002" + "00" + "000000000000000d" + "000000000000000d" + "04" + "0005" + "00" +
		"01" + "0004" + "00000001"
	kafkaUpdate = "0000" + "00000004" + "00000005" + "ffffffffffffffff" + "02" +
		"000000000000000a" + "000000000000000a" + "02" + "0001" + "00" + "00"
)

var (
	written = time.UnixMilli(1_700_000_000_000)
	someKey = delivery.Key{Group: "workers", Topic: [16]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, Partition: 3}
)

func TestStoredFormIsKafkas(t *testing.T) {
	snapshot := delivery.Snapshot{Created: written.UnixMilli(), StateEpoch: 2, LeaderEpoch: 5, Start: 10, Complete: 1}
	snapshot.Batches = []delivery.Batch{
		{First: 10, Last: 11, State: delivery.Available, Deliveries: 2},
		{First: 13, Last: 13, State: delivery.Archived, Deliveries: 5},
	}
	update := delivery.Update{LeaderEpoch: 5, Start: -1, Complete: -1, Batches: []delivery.Batch{
		{First: 10, Last: 10, State: delivery.Acknowledged, Deliveries: 1},
	}}
	for _, c := range []struct {
		stored     Stored
		key, value string
	}{
		{Stored{Key: someKey, SnapshotEpoch: 4, Snapshot: &snapshot}, "0000" + keyEnd, kafkaSnapshot},
		{Stored{Key: someKey, SnapshotEpoch: 4, Update: &update}, "0001" + keyEnd, kafkaUpdate},
		{Stored{Key: someKey}, "0000" + keyEnd, ""},
	} {
		r := c.stored.encode(written)
		if got := hex.EncodeToString(r.Key); got != c.key {
			t.Errorf("key   %s\nwant  %s", got, c.key)
		}
		if got := hex.EncodeToString(r.Value); got != c.value || (r.Value == nil) != (c.value == "") {
			t.Errorf("value %s\nwant  %s", got, c.value)
		}
		back, err := Decode(r)
		if diff := cmp.Diff(c.stored, back); err != nil || diff != "" {
			t.Errorf("%v: %s", err, diff)
		}
	}
}

// The key of a share partition maps to the same one of the 50 __share_group_state partitions as in Kafka 4.3.1
// (ShareCoordinatorService.partitionFor).
func TestPartitionIsKafkas(t *testing.T) {
	other := delivery.Key{Group: "g", Topic: someKey.Topic}
	c := New(Config{})
	defer c.Close()
	if c.Partition(someKey) != 6 || c.Partition(other) != 19 {
		t.Errorf("partitions %d and %d, want 6 and 19", c.Partition(someKey), c.Partition(other))
	}
}

// Decoding arbitrary bytes as a record of __share_group_state returns either an error or a value that survives another
// encode and Decode unchanged.
func FuzzDecode(f *testing.F) {
	for _, value := range []string{kafkaSnapshot, kafkaUpdate, ""} {
		for _, kind := range []string{"0000", "0001", "0002"} {
			k, err := hex.DecodeString(kind + keyEnd)
			if err != nil {
				f.Fatal(err)
			}
			v, err := hex.DecodeString(value)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(k, v)
		}
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		s, err := Decode(record.Record{Key: key, Value: value})
		if err != nil {
			return
		}
		back, err := Decode(s.encode(written))
		if diff := cmp.Diff(s, back); err != nil || diff != "" {
			t.Errorf("%v: %s", err, diff)
		}
	})
}

// A share batch in the state Archiving is encoded as Available with a tagged field, and decodes as Archiving again.
func TestArchivingIsStoredAsAvailableWithATag(t *testing.T) {
	waiting := delivery.Batch{First: 1, Last: 2, State: delivery.Archiving, Deliveries: 5}
	s := Stored{Update: &delivery.Update{Complete: -1, Batches: []delivery.Batch{waiting}}}
	r := s.encode(time.Time{})
	const batch = "0000000000000001" + "0000000000000002" + "00" + "0005" + "016400"
	if got := hex.EncodeToString(r.Value); !strings.HasSuffix(got, batch+"00") {
		t.Errorf("got %s, want the batch %s", got, batch)
	}
	if read, err := Decode(r); err != nil || !cmp.Equal(read, s) {
		t.Errorf("got %+v, %v; want %+v", read.Update, err, s.Update)
	}
}
