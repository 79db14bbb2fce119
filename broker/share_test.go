package broker

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A sharer is a share group member that reads one topic with explicit requests.
type sharer struct {
	t             testing.TB
	b             *core
	topic         *topic
	group, member string
	epoch         int32
	acks          []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch // for partition 0, with the next fetch
}

// shareFrom initializes the group g to start at the first record of each partition of a topic.
func shareFrom(t testing.TB, b *core, topic *topic) {
	t.Helper()
	for i := range topic.partitions {
		if err := (shareStore{b}).Initialize(t.Context(), delivery.Key{Group: "g", Topic: topic.ID, Partition: int32(i)}, 1, 0); err != nil {
			t.Fatal(err)
		}
	}
}

func (s *sharer) request() *kmsg.ShareFetchRequest {
	r := kmsg.NewPtrShareFetchRequest()
	r.Version = 2
	r.GroupID, r.MemberID = &s.group, &s.member
	r.ShareSessionEpoch = s.epoch
	r.MaxWaitMillis, r.MinBytes = 1000, 1
	r.MaxRecords, r.BatchSize = 500, 500
	if s.epoch == 0 {
		all := kmsg.ShareFetchRequestTopic{TopicID: s.topic.ID}
		for i := range s.topic.partitions {
			all.Partitions = append(all.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: int32(i)})
		}
		r.Topics = append(r.Topics, all)
	}
	if len(s.acks) > 0 {
		one := kmsg.ShareFetchRequestTopicPartition{AcknowledgementBatches: s.acks}
		r.Topics = append(r.Topics, kmsg.ShareFetchRequestTopic{TopicID: s.topic.ID, Partitions: []kmsg.ShareFetchRequestTopicPartition{one}})
		s.acks = nil
	}
	return r
}

func (s *sharer) send(r *kmsg.ShareFetchRequest) *kmsg.ShareFetchResponse {
	s.t.Helper()
	resp := ask(s.t, s.b, r, kmsg.NewPtrShareFetchResponse())
	if resp.ErrorCode == 0 {
		s.epoch++
	}
	return resp
}

// fetch sends a ShareFetch request with the queued acknowledgements, after applying change to it. It returns the
// acquired ranges with their delivery counts, such as "0-4x1 9-9x2", and the names of any errors, including those of
// acknowledgements.
func (s *sharer) fetch(change ...func(*kmsg.ShareFetchRequest)) string {
	s.t.Helper()
	r := s.request()
	for _, do := range change {
		do(r)
	}
	resp := s.send(r)
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode).(*kerr.Error).Message
	}
	var got []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for _, code := range []int16{p.ErrorCode, p.AcknowledgeErrorCode} {
				if code != 0 {
					got = append(got, kerr.ErrorForCode(code).(*kerr.Error).Message)
				}
			}
			for _, a := range p.AcquiredRecords {
				got = append(got, fmt.Sprintf("%d-%dx%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
			}
		}
	}
	return strings.Join(got, " ")
}

// loadPartitions opens the member's session without acquiring a record, and waits until the broker has loaded the
// group's state of all partitions. Before that, a fetch that does not wait may get no record.
func (s *sharer) loadPartitions() {
	s.t.Helper()
	if got := s.fetch(func(r *kmsg.ShareFetchRequest) { r.MaxRecords = 0 }); got != "" {
		s.t.Errorf("a fetch of no records: got %q", got)
	}
	synctest.Wait()
}

// ack queues an acknowledgement of type typ for the offsets first to last of partition 0, which the next ShareFetch
// sends. It returns s.
func (s *sharer) ack(first, last int64, typ int8) *sharer {
	s.acks = append(s.acks, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
		FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{typ},
	})
	return s
}

// acknowledge sends a ShareAcknowledge of type typ for the offsets first to last of partition 0, in the share session
// epoch epoch, and returns the response.
func (s *sharer) acknowledge(epoch int32, first, last int64, typ int8) *kmsg.ShareAcknowledgeResponse {
	s.t.Helper()
	r := kmsg.NewPtrShareAcknowledgeRequest()
	r.Version = 2
	r.GroupID, r.MemberID = &s.group, &s.member
	r.ShareSessionEpoch, r.IsRenewAck = epoch, typ == delivery.Renew
	one := kmsg.ShareAcknowledgeRequestTopicPartition{}
	one.AcknowledgementBatches = append(one.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
		FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{typ},
	})
	of := kmsg.ShareAcknowledgeRequestTopic{TopicID: s.topic.ID}
	of.Partitions = append(of.Partitions, one)
	r.Topics = append(r.Topics, of)
	resp := ask(s.t, s.b, r, kmsg.NewPtrShareAcknowledgeResponse())
	if resp.ErrorCode == 0 {
		s.epoch++
	}
	return resp
}

// sharing runs the test body story in virtual time, with a broker whose share group g reads topic t from the start. The
// topic has one batch for each string in batches, with one record per character. member returns a new member of the
// group with the given id.
func sharing(t *testing.T, settings map[string]string, batches []string, story func(t *testing.T, b *core, member func(string) *sharer)) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := open(t, settings)
		topic := withTopic(t, b, "t", 1)
		for _, values := range batches {
			put(t, b, "t", 0, batchOf(record.NoProducer(), strings.Split(values, "")...), nil)
		}
		shareFrom(t, b, topic)
		story(t, b, func(name string) *sharer { return &sharer{t: t, b: b, topic: topic, group: "g", member: name} })
	})
}

func want(t *testing.T, what, got, wanted string) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %q, want %q", what, got, wanted)
	}
}

// ShareFetch returns stored batches unchanged, and later responses contain only partitions with changes.
func TestShareFetchAnswersStoredBatches(t *testing.T) {
	for _, version := range []int16{1, 2} {
		sharing(t, nil, []string{"abc", "de"}, func(t *testing.T, b *core, member func(string) *sharer) {
			anna := member("anna")
			r := anna.request()
			r.Version = version
			got := anna.send(r).Topics[0].Partitions[0]
			stored, err := anna.topic.partitions[0].Log().Read(nil, 0, 5, 1<<20, true)
			if err != nil || !bytes.Equal(got.Records, stored) {
				t.Errorf("v%d: got %d bytes, want the %d that are stored: %v", version, len(got.Records), len(stored), err)
			}
			r = anna.ack(0, 4, delivery.Accept).request()
			r.Version = version
			resp := anna.send(r)
			if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions[0].Records) > 0 || resp.AcquisitionLockTimeoutMillis != 30_000 {
				t.Errorf("v%d: the acknowledgement was answered by %+v", version, resp)
			}
			r = anna.request()
			r.Version = version
			if resp := anna.send(r); len(resp.Topics) != 0 {
				t.Errorf("v%d: an answer without news names %+v", version, resp.Topics)
			}
		})
	}
}

func TestShareGroupDeliversUntilAccepted(t *testing.T) {
	sharing(t, nil, []string{"abcde", "fghij"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna, bert := member("anna"), member("bert")
		want(t, "by batch", anna.fetch(func(r *kmsg.ShareFetchRequest) { r.MaxRecords = 1 }), "0-4x1")
		exact := func(r *kmsg.ShareFetchRequest) {
			r.MaxRecords = 2
			r.ShareAcquireMode = 1
		}
		want(t, "by record", bert.fetch(exact), "5-6x1")
		want(t, "not his", bert.ack(0, 0, delivery.Accept).fetch(), "INVALID_RECORD_STATE 7-9x1")
		want(t, "released", anna.ack(0, 1, delivery.Accept).ack(2, 3, delivery.Release).ack(4, 4, delivery.Reject).fetch(), "2-3x2")
		if resp := anna.acknowledge(anna.epoch, 2, 3, delivery.Accept); resp.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Errorf("accepting: %+v", resp.Topics)
		}
		want(t, "all are locked or done with", anna.fetch(), "")
		if resp := bert.acknowledge(-1, 5, 5, delivery.Accept); resp.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Errorf("leaving: %+v", resp.Topics)
		}
		want(t, "bert has left", anna.fetch(), "6-9x2")
		start, ranges, ok := b.shares.Records(delivery.Key{Group: "g", Topic: anna.topic.ID})
		if !ok || start != 6 || len(ranges) != 1 || ranges[0].Member != "anna" {
			t.Errorf("the records are %d, %+v, %v", start, ranges, ok)
		}
	})
}

// A ShareFetch that requests an exact number of records acquires that many, even across batches of any size.
func TestShareFetchReadsOnInTheNextBatch(t *testing.T) {
	large := strings.Repeat("x", 300)
	sharing(t, nil, []string{"abcde", "fghij", "k", "l", large, "m"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna := member("anna")
		exact := func(n int32) func(*kmsg.ShareFetchRequest) {
			return func(r *kmsg.ShareFetchRequest) { r.MaxRecords, r.ShareAcquireMode = n, 1 }
		}
		want(t, "part of a batch", anna.fetch(exact(3)), "0-2x1")
		want(t, "the rest and part of the next", anna.fetch(exact(3)), "3-5x1")
		want(t, "to the end of a batch", anna.fetch(exact(4)), "6-9x1")
		want(t, "two small batches and part of a large one", anna.fetch(exact(12)), "10-21x1")
		few := func(r *kmsg.ShareFetchRequest) { r.MaxBytes = 10 }
		want(t, "the first batch, however large", anna.fetch(few), "22-311x1")
		want(t, "the rest", anna.fetch(), "312-312x1")
	})
}

// A waiting ShareFetch returns as soon as a record is produced, or another member releases one or loses its lock on one.
func TestShareFetchWaits(t *testing.T) {
	sharing(t, nil, []string{"ab"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna, bert := member("anna"), member("bert")
		patient := func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 60_000 }
		want(t, "at once", anna.fetch(patient), "0-1x1")
		for _, c := range []struct {
			why, got string
			after    time.Duration
			do       func()
		}{
			{"a record is produced", "2-2x1", time.Second, func() { put(t, b, "t", 0, batchOf(record.NoProducer(), "c"), nil) }},
			{"a record is released", "1-1x2", time.Second, func() { anna.acknowledge(anna.epoch, 1, 1, delivery.Release) }},
			{"a lock ends", "0-0x2", 28 * time.Second, func() {}},
		} {
			began := time.Now()
			var meanwhile sync.WaitGroup
			meanwhile.Go(func() {
				time.Sleep(time.Second)
				c.do()
			})
			want(t, c.why, bert.fetch(patient), c.got)
			if took := time.Since(began); took != c.after {
				t.Errorf("%s: answered after %v, want %v", c.why, took, c.after)
			}
			meanwhile.Wait()
		}
		soon := func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 100 } // bert's locks hold for another second
		want(t, "the lock is lost", anna.ack(0, 0, delivery.Accept).fetch(soon), "INVALID_RECORD_STATE")
		b.shares.PassTime(time.Minute)
		synctest.Wait()
		want(t, "time passed at once", anna.fetch(), "0-1x3 2-2x2")
		b.shares.EndConnection(1)
		anna.epoch = 0
		want(t, "the connection ended", anna.fetch(func(r *kmsg.ShareFetchRequest) { r.MinBytes = 1 << 20 }), "0-0x4")
	})
}

func TestShareSessions(t *testing.T) {
	settings := map[string]string{"group.share.max.share.sessions": "1", "group.share.max.size": "1"}
	sharing(t, settings, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna := member("anna")
		with := func(epoch int32) func(*kmsg.ShareFetchRequest) {
			return func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = epoch }
		}
		want(t, "no session", anna.fetch(with(1)), "SHARE_SESSION_NOT_FOUND")
		want(t, "no session to end", anna.fetch(with(-1)), "SHARE_SESSION_NOT_FOUND")
		want(t, "an acknowledgement at the beginning", anna.ack(0, 0, delivery.Accept).fetch(), "INVALID_REQUEST")
		want(t, "a new one", anna.fetch(), "0-0x1")
		want(t, "a wrong epoch", anna.fetch(with(7)), "INVALID_SHARE_SESSION_EPOCH")
		began := time.Now()
		want(t, "too many", member("bert").fetch(), "SHARE_SESSION_LIMIT_REACHED")
		if took := time.Since(began); took != time.Second {
			t.Errorf("the refusal took %v, want the time that the client would wait", took)
		}
		if resp := anna.acknowledge(0, 0, 0, delivery.Accept); resp.ErrorCode != kerr.InvalidShareSessionEpoch.Code {
			t.Errorf("an acknowledgement began a session: %+v", resp)
		}
		want(t, "the end", anna.ack(0, 0, delivery.Accept).fetch(with(-1)), "")
		want(t, "after the end", anna.fetch(with(1)), "SHARE_SESSION_NOT_FOUND")
	})
}

func TestShareRequestsAreChecked(t *testing.T) {
	sharing(t, nil, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		long := strings.Repeat("m", 37)
		for name, c := range map[string]struct {
			change func(*kmsg.ShareFetchRequest)
			want   string
		}{
			"without a group":           {func(r *kmsg.ShareFetchRequest) { r.GroupID = nil }, "INVALID_REQUEST"},
			"without a member":          {func(r *kmsg.ShareFetchRequest) { r.MemberID = nil }, "INVALID_REQUEST"},
			"a long member id":          {func(r *kmsg.ShareFetchRequest) { r.MemberID = &long }, "INVALID_REQUEST"},
			"an unknown mode":           {func(r *kmsg.ShareFetchRequest) { r.ShareAcquireMode = 2 }, "INVALID_REQUEST"},
			"renews and reads":          {func(r *kmsg.ShareFetchRequest) { r.IsRenewAck = true }, "INVALID_REQUEST"},
			"a topic that is not":       {func(r *kmsg.ShareFetchRequest) { r.Topics[0].TopicID[3]++ }, "UNKNOWN_TOPIC_ID"},
			"a partition that is not":   {func(r *kmsg.ShareFetchRequest) { r.Topics[0].Partitions[0].Partition = 7 }, "UNKNOWN_TOPIC_OR_PARTITION"},
			"a group that has no state": {func(r *kmsg.ShareFetchRequest) { r.GroupID = new("other") }, "UNKNOWN_SERVER_ERROR"},
		} {
			want(t, name, member("anna").fetch(c.change), c.want)
		}
	})
}

// A share group's acknowledgements survive a broker restart, but its record locks do not.
func TestShareStateSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		b, _ := openOn(t, disk, nil)
		topic := withTopic(t, b, "t", 1)
		put(t, b, "t", 0, batchOf(record.NoProducer(), "a", "b", "c", "d"), nil)
		shareFrom(t, b, topic)
		anna := &sharer{t: t, b: b, topic: topic, group: "g", member: "anna"}
		want(t, "before", anna.fetch(), "0-3x1")
		want(t, "some", anna.ack(0, 0, delivery.Accept).ack(1, 1, delivery.Release).ack(3, 3, delivery.Reject).fetch(), "1-1x2")
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		b, _ = openOn(t, disk, nil)
		bert := &sharer{t: t, b: b, topic: withTopic(t, b, "t", 1), group: "g", member: "bert"}
		want(t, "after", bert.fetch(), "1-1x2 2-2x1")
	})
}

// setGroup changes a setting of the group g.
func setGroup(t *testing.T, b *core, name, value string) {
	t.Helper()
	setShareGroup(t, b, "g", name, value)
}

func setShareGroup(t *testing.T, b *core, group, name, value string) {
	t.Helper()
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r.Version = 1
	config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
	r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{config},
	})
	if got := ask(t, b, r, kmsg.NewPtrIncrementalAlterConfigsResponse()).Resources[0]; got.ErrorCode != 0 {
		t.Fatalf("%s=%s: %s", name, value, *got.ErrorMessage)
	}
}

// With share.isolation.level=read_committed, open transactions hold records back, and aborted records are skipped.
func TestShareGroupReadsCommittedRecords(t *testing.T) {
	for isolation, wanted := range map[string][2]string{
		"read_uncommitted": {"0-2x1", "3-4x1"},
		"read_committed":   {"0-0x1", "3-4x1"},
	} {
		sharing(t, nil, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
			setGroup(t, b, "share.isolation.level", isolation)
			txid := "pay"
			find := kmsg.NewPtrFindCoordinatorRequest()
			find.Version, find.CoordinatorType = 4, 1
			find.CoordinatorKeys = []string{txid}
			ask(t, b, find, kmsg.NewPtrFindCoordinatorResponse())
			producer := producerID(t, b, &txid)
			producer.Transactional = true
			noError(t, put(t, b, "t", 0, batchOf(producer, "b", "c"), &txid).ErrorCode)
			anna := member("anna")
			want(t, isolation+", open", anna.fetch(), wanted[0])
			end := kmsg.NewPtrEndTxnRequest()
			end.Version, end.TransactionalID = 5, txid
			end.ProducerID, end.ProducerEpoch = producer.ProducerID, producer.ProducerEpoch
			noError(t, ask(t, b, end, kmsg.NewPtrEndTxnResponse()).ErrorCode)
			synctest.Wait() // its marker is written
			put(t, b, "t", 0, batchOf(record.NoProducer(), "d"), nil)
			want(t, isolation+", aborted", anna.fetch(), wanted[1])
		})
	}
}

func TestShareGroupBeginsWhereItIsTold(t *testing.T) {
	for reset, wanted := range map[string][2]string{
		"latest":           {"", "2-2x1"},
		"earliest":         {"0-1x1", "2-2x1"},
		"by_duration:PT1H": {"", "2-2x1"}, // the first two records are from 1970
	} {
		synctest.Test(t, func(t *testing.T) {
			b, _ := open(t, nil)
			topic := withTopic(t, b, "t", 1)
			put(t, b, "t", 0, batchOf(record.NoProducer(), "a", "b"), nil)
			setGroup(t, b, "share.auto.offset.reset", reset)
			if err := (shareStore{b}).Initialize(t.Context(), delivery.Key{Group: "g", Topic: topic.ID}, 1, -1); err != nil {
				t.Fatal(err)
			}
			anna := &sharer{t: t, b: b, topic: topic, group: "g", member: "anna"}
			want(t, reset, anna.fetch(), wanted[0])
			put(t, b, "t", 0, batchOf(record.NoProducer(), "c"), nil)
			want(t, reset+", a new record", anna.fetch(), wanted[1])
		})
	}
}
