package check

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance"
)

// recordBug returns a bug that calls edit for each fetched record that is no marker.
func recordBug(edit func(*kmsg.Record)) plantedBug {
	return batchBug(func(b *kmsg.RecordBatch) {
		var edited []byte
		for rest := b.Records; len(rest) > 0; {
			size, n := binary.Varint(rest)
			var r kmsg.Record
			if err := r.ReadFrom(rest[:n+int(size)]); err != nil {
				panic(err)
			}
			rest = rest[n+int(size):]
			edit(&r)
			r.Length = 0
			r.Length = int32(len(r.AppendTo(nil)) - 1)
			edited = r.AppendTo(edited)
		}
		b.Records = edited
	})
}

func TestWrongHeadersAfterCompactionFail(t *testing.T) {
	const id = "compaction/header/1"
	disruptedRun{bug: recordBug(func(*kmsg.Record) {})}.want(t, conformance.Pass, id)
	for name, edit := range map[string]func(*kmsg.Record){
		"reversed": func(r *kmsg.Record) { slices.Reverse(r.Headers) },
		"those of the replaced record": func(r *kmsg.Record) {
			if string(r.Value) == "new" {
				r.Headers = append(r.Headers, kmsg.Header{Key: "old", Value: []byte("1")})
			}
		},
		"null becomes empty": func(r *kmsg.Record) {
			for i, h := range r.Headers {
				r.Headers[i].Value = append([]byte{}, h.Value...)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			wantText(t, disruptedRun{bug: recordBug(edit)}.want(t, conformance.Fail, id), wrongRecordsHeading)
		})
	}
}

// emptiesFirstAbortMarker removes the record from the first abort marker of a response, and keeps its batch.
var emptiesFirstAbortMarker = fetchBug(func(p *kmsg.FetchResponseTopicPartition) {
	for start := 0; start < len(p.RecordBatches); {
		var b kmsg.RecordBatch
		if err := b.ReadFrom(p.RecordBatches[start:]); err != nil {
			panic(err)
		}
		end := start + 12 + int(b.Length)
		if b.Attributes&0x20 != 0 && bytes.Contains(b.Records, []byte{8, 0, 0, 0, 0}) { // the key and its length
			b.Length, b.NumRecords, b.Records = 49, 0, nil
			raw := b.AppendTo(nil)
			binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
			p.RecordBatches = slices.Concat(p.RecordBatches[:start], raw, p.RecordBatches[end:])
			return
		}
		start = end
	}
})

// KAFKA-14055, and its reverse.
func TestMarkerAndRecordWithOneKeyMustBothStay(t *testing.T) {
	const id = "compaction/txn/6"
	disruptedRun{}.want(t, conformance.Pass, id)
	for _, bug := range []plantedBug{emptiesFirstAbortMarker, delivering("abort-key", 0)} {
		wantText(t, disruptedRun{bug: bug}.want(t, conformance.Fail, id), wrongRecordsHeading)
	}
}

// KAFKA-16371.
func TestRejectedOffsetMustNotStayUnstable(t *testing.T) {
	const id = "group/offset/11"
	disruptedRun{}.want(t, conformance.Pass, id)
	bug := responseBug(func(resp *kmsg.OffsetFetchResponse) {
		if p := &resp.Groups[0].Topics[0].Partitions[0]; p.Partition == 0 {
			p.ErrorCode = kerr.UnstableOffsetCommit.Code
		}
	})
	wantText(t, disruptedRun{always: bug}.want(t, conformance.Fail, id), "UNSTABLE_OFFSET_COMMIT")
}

func TestEpochEndWithoutItsTopicFails(t *testing.T) {
	bug := responseBug(func(resp *kmsg.OffsetForLeaderEpochResponse) { resp.Topics[0].Topic = "" })
	wantText(t, disruptedRun{always: bug}.want(t, conformance.Fail, "offsets/epoch/1"), "topic in the response")
}
