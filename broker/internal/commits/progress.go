package commits

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NoProgress explains why an outage may have tested nothing, although clients have connected.
const NoProgress = "no client has written or committed progress during or after it. " +
	"Check that the service uses this cluster, and still has work when the fault begins"

// Progress records when clients try to write, or to commit something new. It is safe for concurrent use.
type Progress struct {
	mu          sync.Mutex // guards the fields below
	steps       int64
	last        time.Time
	offsets     map[position]int64
	unconfirmed map[position]bool // the newest change of the offset has had no successful response
}

// A position identifies an offset of a group. Requests have either the name or the ID of its topic.
type position struct {
	group, topic string
	topicID      [16]byte
	partition    int32
}

// Steps returns a number that grows with each progress, and the time of the last.
func (p *Progress) Steps() (count int64, last time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.steps, p.last
}

// MayBeProgress reports whether See needs the decoded request with this API key.
func MayBeProgress(api kmsg.Key) bool {
	return api == kmsg.OffsetCommit || api == kmsg.ShareFetch || api == kmsg.ShareAcknowledge
}

// See records a client's request. request is nil if it was not decoded.
func (p *Progress) See(api kmsg.Key, request kmsg.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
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
		p.steps, p.last = p.steps+1, time.Now()
	}
}

// commitLocked reports whether a commit changes an offset. Idle consumers of some clients repeat their last commit.
// The first commit of a client that is no member does not count: tests set offsets and inspect results that way.
func (p *Progress) commitLocked(request *kmsg.OffsetCommitRequest) (moved bool) {
	for _, topic := range request.Topics {
		for _, partition := range topic.Partitions {
			if p.offsets == nil || len(p.offsets) >= maxEntries {
				p.offsets = map[position]int64{}
			}
			at := position{request.Group, topic.Topic, topic.TopicID, partition.Partition}
			before, known := p.offsets[at]
			moved = moved || before != partition.Offset && (known || request.MemberID != "")
			p.offsets[at] = partition.Offset
		}
	}
	return moved
}

// BeginCommit must precede See for a commit whose response the caller will see. It returns nil if the commit changes no offset, where
// a first offset of 0 is no change. Otherwise its retries count as changes too, until the caller confirms that one has succeeded.
func (p *Progress) BeginCommit(request *kmsg.OffsetCommitRequest) (confirm func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var changed []position
	for _, topic := range request.Topics {
		for _, partition := range topic.Partitions {
			if p.unconfirmed == nil || len(p.unconfirmed) >= maxEntries {
				p.unconfirmed = map[position]bool{}
			}
			at := position{request.Group, topic.Topic, topic.TopicID, partition.Partition}
			if p.offsets[at] != partition.Offset || p.unconfirmed[at] {
				changed, p.unconfirmed[at] = append(changed, at), true
			}
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, at := range changed {
			delete(p.unconfirmed, at)
		}
	}
}

func (p *Progress) forgetOffsets() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offsets, p.unconfirmed = nil, nil
}
