package traffic

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NoClient explains why an outage has tested nothing.
const NoClient = "no client has ever connected to this cluster. Check that the service uses its bootstrap address"

// NoProgress explains why an outage may have tested nothing, although clients have connected.
const NoProgress = "no client has written or committed progress during or after it. " +
	"Check that the service uses this cluster, and still has work when the fault begins"

// Progress counts how often clients try to write, or to commit something new. It is safe for concurrent use.
type Progress struct {
	mu      sync.Mutex // guards the fields below
	steps   int64
	polls   int64
	offsets map[position]int64
}

// A position identifies an offset of a group. Requests have either the name or the ID of its topic.
type position struct {
	group, topic string
	topicID      [16]byte
	partition    int32
}

// Steps returns a number that grows with each progress.
func (p *Progress) Steps() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.steps
}

// Polls returns a number that grows when a client fetches or asks for metadata, as it does while it waits for input.
func (p *Progress) Polls() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.polls
}

// MayBeProgress reports whether See needs the decoded request with this API key.
func MayBeProgress(api kmsg.Key) bool {
	return api == kmsg.OffsetCommit || api == kmsg.ShareFetch || api == kmsg.ShareAcknowledge
}

// See records a client's request. request is nil if it was not decoded.
func (p *Progress) See(api kmsg.Key, request kmsg.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if api == kmsg.Fetch || api == kmsg.ShareFetch || api == kmsg.Metadata {
		p.polls++
	}
	moved := api == kmsg.Produce || api == kmsg.TxnOffsetCommit || api == kmsg.EndTxn
	switch request := request.(type) {
	case *kmsg.OffsetCommitRequest:
		moved = p.commitLocked(request)
	case *kmsg.ShareAcknowledgeRequest:
		moved = len(request.Topics) > 0
	case *kmsg.ShareFetchRequest:
		for _, topic := range request.Topics {
			for _, partition := range topic.Partitions {
				moved = moved || len(partition.AcknowledgementBatches) > 0
			}
		}
	}
	if moved {
		p.steps++
	}
}

// commitLocked reports whether a commit changes an offset. Idle consumers of some clients repeat their last commit.
// The first commit of a client that is no member does not count: tests set offsets and inspect results that way.
func (p *Progress) commitLocked(request *kmsg.OffsetCommitRequest) (moved bool) {
	for _, topic := range request.Topics {
		for _, partition := range topic.Partitions {
			at := position{request.Group, topic.Topic, topic.TopicID, partition.Partition}
			before, known := p.offsets[at]
			moved = moved || before != partition.Offset && (known || request.MemberID != "")
			put(&p.offsets, at, partition.Offset)
		}
	}
	return moved
}

func (p *Progress) forgetOffsets() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offsets = nil
}
