package broker

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// KIP-227: a session's responses contain only partitions with changes, and the client can forget partitions and close the session.
func TestFetchSessions(t *testing.T) {
	b, _ := open(t, nil)
	topic := withTopic(t, b, "t", 3)
	full := getting(12, topic, 0, 0, 0)
	full.SessionEpoch = 0
	resp := ask(t, b, full, kmsg.NewPtrFetchResponse())
	id := resp.SessionID
	if id == 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 3 {
		t.Fatalf("full fetch: session %d, %d topics", id, len(resp.Topics))
	}
	epoch := int32(0)
	next := func(change func(*kmsg.FetchRequest)) *kmsg.FetchResponse {
		t.Helper()
		epoch++
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.MaxBytes, r.SessionID, r.SessionEpoch = 12, 1<<20, id, epoch
		if change != nil {
			change(r)
		}
		return ask(t, b, r, kmsg.NewPtrFetchResponse())
	}
	told := func(resp *kmsg.FetchResponse) (partitions []int32) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				partitions = append(partitions, p.Partition)
			}
		}
		return partitions
	}
	if got := told(next(nil)); len(got) != 0 {
		t.Errorf("nothing is new, told %v", got)
	}
	put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil)
	put(t, b, "t", 2, batchOf(record.NoProducer(), "a"), nil)
	if diff := cmp.Diff([]int32{0, 2}, told(next(nil))); diff != "" {
		t.Error(diff)
	}
	put(t, b, "t", 1, batchOf(record.NoProducer(), "a"), nil)
	if diff := cmp.Diff([]int32{1, 0, 2}, told(next(nil))); diff != "" {
		t.Errorf("what was not sent last time comes first: %s", diff)
	}
	moved := func(r *kmsg.FetchRequest) { r.Topics = getting(12, topic, 1, 1, 1).Topics }
	if got := told(next(moved)); len(got) != 0 {
		t.Errorf("at the end of all, told %v", got)
	}
	forget := func(r *kmsg.FetchRequest) {
		gone := kmsg.NewFetchRequestForgottenTopic()
		gone.Topic, gone.Partitions = "t", []int32{0, 1}
		r.ForgottenTopics = append(r.ForgottenTopics, gone)
	}
	next(forget)
	put(t, b, "t", 0, batchOf(record.NoProducer(), "b"), nil)
	put(t, b, "t", 2, batchOf(record.NoProducer(), "b"), nil)
	if diff := cmp.Diff([]int32{2}, told(next(nil))); diff != "" {
		t.Error(diff)
	}
	closing := getting(12, topic, 0)
	closing.SessionID = id
	if resp := ask(t, b, closing, kmsg.NewPtrFetchResponse()); resp.SessionID != 0 || b.fetches.sessions.count() != 0 {
		t.Errorf("after the close: session %d, %d held", resp.SessionID, b.fetches.sessions.count())
	}
}

// A fetch session ends when the client forgets its last partition: the response has session id 0 and no error.
func TestFetchSessionEndsWithItsLastPartition(t *testing.T) {
	b, _ := open(t, nil)
	topic := withTopic(t, b, "t", 1)
	full := getting(12, topic, 0)
	full.SessionEpoch = 0
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes, r.SessionID, r.SessionEpoch = 12, 1<<20, ask(t, b, full, kmsg.NewPtrFetchResponse()).SessionID, 1
	r.MaxWaitMillis, r.MinBytes = 60_000, 1
	gone := kmsg.NewFetchRequestForgottenTopic()
	gone.Topic, gone.Partitions = "t", []int32{0}
	r.ForgottenTopics = append(r.ForgottenTopics, gone)
	resp := ask(t, b, r, kmsg.NewPtrFetchResponse())
	if resp.ErrorCode != 0 || resp.SessionID != 0 || len(resp.Topics) != 0 || b.fetches.sessions.count() != 0 {
		t.Errorf("code %d, session %d, %d topics, %d sessions held", resp.ErrorCode, resp.SessionID, len(resp.Topics), b.fetches.sessions.count())
	}
}

// A fetch session knows the name of each topic id, so it returns UNKNOWN_TOPIC_OR_PARTITION for a deleted topic and
// INCONSISTENT_TOPIC_ID for a recreated one.
func TestFetchSessionMeetsATopicMadeAgain(t *testing.T) {
	b, _ := open(t, nil)
	old := withTopic(t, b, "t", 2)
	full := getting(18, old, 0, 0)
	full.SessionEpoch = 0
	id := ask(t, b, full, kmsg.NewPtrFetchResponse()).SessionID
	epoch := int32(0)
	wantCodes := func(what string, maxWait int32, want ...int16) {
		t.Helper()
		epoch++
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.MaxBytes, r.SessionID, r.SessionEpoch = 18, 1<<20, id, epoch
		r.MinBytes, r.MaxWaitMillis = 1, maxWait
		var got []int16
		for _, p := range ask(t, b, r, kmsg.NewPtrFetchResponse()).Topics[0].Partitions {
			got = append(got, p.ErrorCode)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
	if err := b.metadata.DeleteTopic(t.Context(), old.ID); err != nil {
		t.Fatal(err)
	}
	if err := b.topics.awaitNewestMetadata(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantCodes("deleted", 0, kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicOrPartition.Code)
	withTopic(t, b, "t", 1)
	wantCodes("made again with one partition, which ends the wait", math.MaxInt32, kerr.InconsistentTopicID.Code, kerr.UnknownTopicOrPartition.Code)
}

// An incremental Fetch is rejected with the matching session error if it has the wrong epoch or an unknown session id,
// or uses topic ids in a session of topic names. The session stays usable, with the epoch and the partitions that it had.
func TestFetchSessionErrors(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*kmsg.FetchRequest)
		want   int16
	}{
		"an older epoch":   {func(r *kmsg.FetchRequest) { r.SessionEpoch-- }, kerr.InvalidFetchSessionEpoch.Code},
		"a newer epoch":    {func(r *kmsg.FetchRequest) { r.SessionEpoch++ }, kerr.InvalidFetchSessionEpoch.Code},
		"another session":  {func(r *kmsg.FetchRequest) { r.SessionID++ }, kerr.FetchSessionIDNotFound.Code},
		"no session":       {func(r *kmsg.FetchRequest) { r.SessionID = 0 }, kerr.FetchSessionIDNotFound.Code},
		"ids in a session": {func(r *kmsg.FetchRequest) { r.Version = 13 }, kerr.FetchSessionTopicIDError.Code},
	} {
		t.Run(name, func(t *testing.T) {
			b, _ := open(t, nil)
			full := getting(12, withTopic(t, b, "t", 1), 0)
			full.SessionEpoch = 0
			id := ask(t, b, full, kmsg.NewPtrFetchResponse()).SessionID
			incremental := func(epoch int32) *kmsg.FetchRequest {
				r := kmsg.NewPtrFetchRequest()
				r.Version, r.MaxBytes = 12, 1<<20
				r.SessionID, r.SessionEpoch = id, epoch
				return r
			}
			if resp := ask(t, b, incremental(1), kmsg.NewPtrFetchResponse()); resp.ErrorCode != 0 {
				t.Fatal(kerr.ErrorForCode(resp.ErrorCode))
			}
			put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil)
			wrong := incremental(2)
			c.change(wrong)
			if resp := ask(t, b, wrong, kmsg.NewPtrFetchResponse()); resp.ErrorCode != c.want || len(resp.Topics) != 0 {
				t.Errorf("%v with %d topics, want %v", kerr.ErrorForCode(resp.ErrorCode), len(resp.Topics), kerr.ErrorForCode(c.want))
			}
			resp := ask(t, b, incremental(2), kmsg.NewPtrFetchResponse())
			if resp.ErrorCode != 0 || resp.SessionID != id || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions[0].RecordBatches) == 0 {
				t.Errorf("after the rejection: %+v, want the record in session %d", resp, id)
			}
		})
	}
}

func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := open(t, map[string]string{"max.incremental.fetch.session.cache.slots": "2"})
		topic := withTopic(t, b, "t", 1)
		begin := func() int32 {
			r := getting(12, topic, 0)
			r.SessionEpoch = 0
			return ask(t, b, r, kmsg.NewPtrFetchResponse()).SessionID
		}
		for slot := range 2 {
			if begin() == 0 {
				t.Errorf("no session although slot %d is free", slot)
			}
		}
		if begin() != 0 {
			t.Error("a session although all slots are in use")
		}
		time.Sleep(minSessionEvictionIdle)
		if begin() == 0 {
			t.Error("a session unused for two minutes keeps its slot")
		}
	})
}
