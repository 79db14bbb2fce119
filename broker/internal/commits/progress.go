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
	unconfirmed map[position]Content // the newest change of the offset has had no successful response
	fetchedFrom map[fetcher]int64    // the first offset that was seen
}

// A fetcher is a client ID, and a partition that it fetches.
type fetcher struct {
	client string
	Partition
}

// A position identifies an offset of a group. It has the ID of its topic only if the name is unknown.
type position struct {
	group, topic string
	topicID      [16]byte
	partition    int32
}

func positionOf(group string, topic *kmsg.OffsetCommitRequestTopic, partition int32) position {
	if topic.Topic != "" {
		return position{group: group, topic: topic.Topic, partition: partition}
	}
	return position{group: group, topicID: topic.TopicID, partition: partition}
}

// offsetLocked returns the newest offset that was committed for a position, also if the name of its topic was unknown then.
func (p *Progress) offsetLocked(at position, topicID [16]byte) (offset int64, known bool) {
	if offset, known = p.offsets[at]; !known {
		offset, known = p.offsets[position{group: at.group, topicID: topicID, partition: at.partition}]
	}
	return offset, known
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
	if api == kmsg.DeleteGroups || api == kmsg.OffsetDelete || api == kmsg.DeleteTopics {
		p.offsets = nil // the same offset can be a change again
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
		p.steps, p.last = p.steps+1, time.Now()
	}
}

// commitLocked reports whether a commit changes an offset. Idle consumers of some clients repeat their last commit.
// The first commit of a client that is no member does not count: tests set offsets and inspect results that way.
func (p *Progress) commitLocked(request *kmsg.OffsetCommitRequest) (moved bool) {
	for _, topic := range request.Topics {
		for _, partition := range topic.Partitions {
			at := positionOf(request.Group, &topic, partition.Partition)
			before, known := p.offsetLocked(at, topic.TopicID)
			moved = moved || before != partition.Offset && (known || request.MemberID != "")
			put(&p.offsets, at, partition.Offset)
		}
	}
	return moved
}

// put adds an entry to a map. A full map is emptied first.
func put[K comparable, V any](entries *map[K]V, key K, value V) {
	if *entries == nil || len(*entries) >= maxEntries {
		*entries = map[K]V{}
	}
	(*entries)[key] = value
}

// SeePosition records that a client fetches a partition from offset. A first commit above its first position counts as Work.
func (p *Progress) SeePosition(client string, partition Partition, offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, known := p.fetchedFrom[fetcher{client, partition}]; !known {
		put(&p.fetchedFrom, fetcher{client, partition}, offset)
	}
}

// BeginCommit must precede See for a commit whose response the caller will see. It returns the offsets that the commit changes. A first
// offset of 0 is no change, because it follows no record. Retries count as changes too, until the caller confirms that one has succeeded.
// confirm is nil if there is no change.
func (p *Progress) BeginCommit(client string, request *kmsg.OffsetCommitRequest) (changes Changes, confirm func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var changed []position
	changes = Changes{}
	for _, topic := range request.Topics {
		for _, one := range topic.Partitions {
			at, partition := positionOf(request.Group, &topic, one.Partition), Partition{topic.Topic, one.Partition}
			from, hasFetched := p.fetchedFrom[fetcher{client, partition}]
			content := Work
			switch before, known := p.offsetLocked(at, topic.TopicID); {
			case before == one.Offset:
				content = p.unconfirmed[at]
			case !known && (!hasFetched || one.Offset <= from):
				content = FirstCommit
			}
			if content != 0 {
				changed, changes[partition] = append(changed, at), content
				put(&p.unconfirmed, at, content)
			}
		}
	}
	if len(changed) == 0 {
		return nil, nil
	}
	return changes, func() {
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
	p.offsets, p.unconfirmed, p.fetchedFrom = nil, nil, nil
}
