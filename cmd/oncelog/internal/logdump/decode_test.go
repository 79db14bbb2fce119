package logdump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestStoredRecordsAreReadable(t *testing.T) {
	key, commit := kmsg.NewOffsetCommitKey(), kmsg.NewOffsetCommitValue()
	key.Version, key.Group, key.Topic, key.Partition = 1, "readers", "orders", 2
	commit.Version, commit.Offset, commit.TopicID = 4, 1<<62+1, [16]byte{15: 1}
	gotKey, got := decodeOffsets(key.AppendTo(nil), commit.AppendTo(nil))
	if want := `{"Group":"readers","Partition":2,"Topic":"orders","Version":1}`; fmt.Sprint(gotKey) != want {
		t.Errorf("key %v, want %s", gotKey, want)
	}
	if want := `{"CommitTimestamp":0,"ExpireTimestamp":-1,"LeaderEpoch":-1,"Metadata":"","Offset":4611686018427387905,"TopicID":"AAAAAAAAAAAAAAAAAAAAAQ","Version":4}`; fmt.Sprint(got) != want {
		t.Errorf("value %v, want %s", got, want)
	}
	state := append(make([]byte, 38), 1, 0) // version, epochs, start and times are 0, and there are no batches
	gotKey, got = decodeShares([]byte("\x00\x00\x00\x07workers"+strings.Repeat("\x00", 15)+"\x01\x00\x00\x00\x02"), state)
	if want := "workers:AAAAAAAAAAAAAAAAAAAAAQ:2"; gotKey != want {
		t.Errorf("key %v, want %s", gotKey, want)
	}
	want := `{"SnapshotEpoch":0,"Snapshot":{"StateEpoch":0,"LeaderEpoch":0,"Start":0,"Complete":-1,"Batches":null}}`
	if fmt.Sprint(got) != want {
		t.Errorf("value %v, want %s", got, want)
	}
	if _, got := decodeTransactions([]byte{0, 0, 0}, []byte{1}); fmt.Sprint(got)[:len("undecodable")] != "undecodable" {
		t.Errorf("a broken value is shown as %v", got)
	}
}
