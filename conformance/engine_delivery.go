package conformance

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The acknowledgement types of share groups.
const (
	typeGap     int8 = 0 // there is no record at this offset
	typeAccept  int8 = 1
	typeRelease int8 = 2
	typeReject  int8 = 3
	typeRenew   int8 = 4 // KIP-1222
)

// An ack acknowledges the offsets from first to last, with one type for all or with one for each.
type ack struct {
	first, last int64
	types       []int8
}

// A shareFetch holds the options of a ShareFetch of one partition. The zero value acquires whole batches and does not wait.
type shareFetch struct {
	records int32 // MaxRecords; 0 means 500
	exactly bool  // acquire no more than records, even if a batch has more (KIP-1206)
	wait    int32 // ms to wait for at least one record; 0 returns immediately
	acks    []ack // acknowledgements to send with the fetch
}

// fetchRequest builds a ShareFetch of one partition.
func (c *shareConsumer) fetchRequest(p partition, f shareFetch) *kmsg.ShareFetchRequest {
	req := newest(c.t, kmsg.NewPtrShareFetchRequest(), 2)
	req.GroupID, req.MemberID = &c.group, &c.id
	req.ShareSessionEpoch = c.session
	req.MaxWaitMillis = f.wait
	req.MinBytes = min(f.wait, 1)
	req.MaxBytes = 50 << 20
	req.MaxRecords, req.BatchSize = cmp.Or(f.records, 500), 500
	if f.exactly {
		req.ShareAcquireMode = 1
	}
	part := kmsg.ShareFetchRequestTopicPartition{Partition: p.index}
	for _, a := range f.acks {
		part.AcknowledgementBatches = append(part.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: a.first, LastOffset: a.last, AcknowledgeTypes: a.types,
		})
	}
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: p.topic.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{part}}}
	return req
}

// to returns the consumer's connection. On first use it connects to the leader of p.
func (c *shareConsumer) to(p partition) *conn {
	if c.conn == nil {
		c.conn = c.t.dialNode(p.leader())
	}
	return c.conn
}

// disconnect closes the connection without ending the share session, as a crashed process would, and resets the session epoch.
func (c *shareConsumer) disconnect() {
	c.conn.close()
	c.conn, c.session = nil, 0
}

// A delivery is the result of a ShareFetch for one partition. All its records are locked for the consumer.
type delivery struct {
	code     int16 // of the partition or of the whole request
	acks     int16 // code of the acknowledgements that were sent with the request
	acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	values   []string
	lock     time.Duration
}

// String lists the acquired offset ranges with their delivery counts, or returns the error's name or "nothing". It
// merges adjacent ranges, which a broker may list separately.
func (d delivery) String() string {
	if d.code != codeNone {
		return codeName(d.code)
	}
	if len(d.acquired) == 0 {
		return "nothing"
	}
	var ranges []string
	now := d.acquired[0]
	for _, next := range append(d.acquired[1:], kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{FirstOffset: -1}) {
		if next.FirstOffset == now.LastOffset+1 && next.DeliveryCount == now.DeliveryCount {
			now.LastOffset = next.LastOffset
			continue
		}
		ranges = append(ranges, fmt.Sprintf("%d-%d (delivery %d)", now.FirstOffset, now.LastOffset, now.DeliveryCount))
		now = next
	}
	return strings.Join(ranges, ", ")
}

// fetch sends one ShareFetch for p and returns the records that it acquired.
func (c *shareConsumer) fetch(p partition, f shareFetch) delivery { return c.startFetch(p, f)() }

// startFetch sends a ShareFetch and returns a function that waits for its result.
func (c *shareConsumer) startFetch(p partition, f shareFetch) func() delivery {
	result := send[*kmsg.ShareFetchResponse](c.t, c.to(p), c.fetchRequest(p, f))
	return func() delivery { return c.read(p, result()) }
}

// read extracts the delivery for p from a ShareFetch response, and advances the session epoch unless the whole request
// failed. The delivery is empty if the response omits p, as it does for partitions without changes.
func (c *shareConsumer) read(p partition, resp *kmsg.ShareFetchResponse) delivery {
	if resp.ErrorCode != codeNone {
		return delivery{code: resp.ErrorCode}
	}
	c.session++
	d := delivery{lock: time.Duration(resp.AcquisitionLockTimeoutMillis) * time.Millisecond}
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			if topic.TopicID == p.topic.id && part.Partition == p.index {
				d.code, d.acks = part.ErrorCode, part.AcknowledgeErrorCode
				d.acquired = part.AcquiredRecords
				d.values = c.t.acquiredValues(part)
			}
		}
	}
	return d
}

// acquiredValues returns the values of the acquired records in a ShareFetch response. The broker sends whole batches,
// even if the consumer acquired only some of their records.
func (t *T) acquiredValues(part kmsg.ShareFetchResponseTopicPartition) (values []string) {
	batches, err := readBatches(part.Records)
	t.must("record batches", "batches that read back", err)
	for _, b := range batches {
		for i, value := range b.values { // a control batch has none
			offset := b.FirstOffset + int64(i)
			for _, a := range part.AcquiredRecords {
				if a.FirstOffset <= offset && offset <= a.LastOffset {
					values = append(values, value)
				}
			}
		}
	}
	return values
}

// take repeats ShareFetch until it acquires records, and returns them. A leader may return none while it loads the
// partition's state, and does not wake a waiting fetch for records that were released.
func (c *shareConsumer) take(p partition, f shareFetch) (d delivery) {
	f.wait = 200
	c.t.until("records for a member", func() (string, bool) {
		d = c.fetch(p, f)
		return d.String(), len(d.acquired) > 0
	})
	return d
}

// acknowledgeRequest builds a ShareAcknowledge for one partition.
func (c *shareConsumer) acknowledgeRequest(p partition, all ...ack) *kmsg.ShareAcknowledgeRequest {
	req := newest(c.t, kmsg.NewPtrShareAcknowledgeRequest(), 2)
	req.GroupID, req.MemberID = &c.group, &c.id
	req.ShareSessionEpoch = c.session
	part := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.index}
	for _, a := range all {
		part.AcknowledgementBatches = append(part.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: a.first, LastOffset: a.last, AcknowledgeTypes: a.types,
		})
	}
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{
		TopicID: p.topic.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{part},
	}}
	return req
}

// sendAcks sends req, a ShareAcknowledge for the partition p, and returns the error code of the whole request or, if
// that is NONE, the partition's. In that case it also advances the session epoch.
func (c *shareConsumer) sendAcks(p partition, req *kmsg.ShareAcknowledgeRequest) int16 {
	resp := rpcOn[*kmsg.ShareAcknowledgeResponse](c.t, c.to(p), req)
	if resp.ErrorCode != codeNone {
		return resp.ErrorCode
	}
	c.session++
	topic := single(c.t, resp.Topics)
	return single(c.t, topic.Partitions).ErrorCode
}

// acknowledge sends a ShareAcknowledge for records of one partition and returns the error code.
func (c *shareConsumer) acknowledge(p partition, all ...ack) int16 {
	return c.sendAcks(p, c.acknowledgeRequest(p, all...))
}

// accept acknowledges the offsets first through last as processed, and returns the error code.
func (c *shareConsumer) accept(p partition, first, last int64) int16 {
	return c.acknowledge(p, ack{first, last, []int8{typeAccept}})
}

// release releases the offsets first through last for redelivery, and returns the error code.
func (c *shareConsumer) release(p partition, first, last int64) int16 {
	return c.acknowledge(p, ack{first, last, []int8{typeRelease}})
}

// renew extends the acquisition lock on the offsets first through last, and returns the error code.
func (c *shareConsumer) renew(p partition, first, last int64) int16 {
	req := c.acknowledgeRequest(p, ack{first, last, []int8{typeRenew}})
	req.IsRenewAck = true
	return c.sendAcks(p, req)
}

// endSession closes the share session and returns the error code.
func (c *shareConsumer) endSession() int16 {
	req := c.acknowledgeRequest(partition{topic: c.topics[0]})
	req.Topics, req.ShareSessionEpoch = nil, -1
	return rpcOn[*kmsg.ShareAcknowledgeResponse](c.t, c.conn, req).ErrorCode
}
