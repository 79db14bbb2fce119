package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var fetchEpochCases = []Case{{
	ID:          "fetch/epoch/1",
	Title:       "Fetch returns UNKNOWN_LEADER_EPOCH for a current_leader_epoch above the partition's leader epoch",
	Requirement: "KIP-320; Partition.getPartitionOrError",
	Needs:       []Need{api(keyFetch, 9)},
	Run: func(t *T) {
		log := t.oneLog()
		current := log.topic.epochs[0]
		newer, older := current+1, current-1
		t.code("current epoch", t.fetch(log, fetchCall{epoch: &current}).ErrorCode, codeNone)
		t.code("newer epoch", t.fetch(log, fetchCall{epoch: &newer}).ErrorCode, codeUnknownLeaderEpoch)
		if older >= 0 {
			t.code("older epoch", t.fetch(log, fetchCall{epoch: &older}).ErrorCode, codeFencedLeaderEpoch)
		}
	},
}, {
	ID:          "fetch/epoch/2",
	Title:       "Fetch returns diverging_epoch if fetch_offset is beyond the end of last_fetched_epoch",
	Requirement: "KIP-595; Partition.readRecords, Fetch 12",
	Needs:       []Need{api(keyFetch, 12)},
	Run: func(t *T) {
		log := t.oneLog()
		t.fill(log, 3)
		current := log.topic.epochs[0]
		fetch := func(offset int64, last int32) fetched {
			req := t.fetchRequest(log, fetchCall{offset: offset})
			req.Topics[0].Partitions[0].LastFetchedEpoch = last
			return t.readFetch(rpc[*kmsg.FetchResponse](t, log.leader(), req))
		}
		ends := func(f fetched) string {
			return fmt.Sprint(codeName(f.ErrorCode), " ", f.DivergingEpoch.Epoch, " ", f.DivergingEpoch.EndOffset)
		}
		for offset := range int64(4) {
			same := fetch(offset, current)
			t.equal(fmt.Sprintf("offset %d, read in the current epoch", offset), ends(same), "NONE -1 -1")
			t.equal("batches", len(same.batches), 3-offset)
		}
		behind := fetch(4, current)
		t.equal("offset 4 of 3, read in the current epoch", ends(behind), fmt.Sprint("NONE ", current, " 3"))
		t.equal("batches", len(behind.batches), 0)
		t.code("offset 4 of 3, read in no epoch", fetch(4, -1).ErrorCode, codeOffsetOutOfRange)
		t.code("read in an epoch to come", fetch(1, current+1).ErrorCode, codeOffsetOutOfRange)
	},
}}
