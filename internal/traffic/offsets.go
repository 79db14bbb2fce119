package traffic

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Offsets finds out which offsets a commit changes. It is safe for concurrent use.
type Offsets struct {
	mu        sync.Mutex // guards the fields below
	confirmed map[position]int64
	starts    map[Fetcher]int64 // the first position of each connection, and for connection 0 the highest of these
}

// A Fetcher is a client ID, its connection, and a partition that it fetches.
type Fetcher struct {
	Client string
	Conn   int64
	Partition
}

// put adds an entry to a map. A full map is emptied first.
func put[K comparable](entries *map[K]int64, key K, value int64) {
	if *entries == nil || len(*entries) >= maxEntries {
		*entries = map[K]int64{}
	}
	(*entries)[key] = value
}

// SeePosition records that f fetches from offset. Consumers can share a client ID, so a first commit is certain to be new only if it
// is above the positions at which all their connections began. The proxy calls it only while a rule for OffsetCommit exists.
func (o *Offsets) SeePosition(f Fetcher, offset int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, known := o.starts[f]; !known {
		put(&o.starts, f, offset)
		f.Conn = 0
		put(&o.starts, f, max(o.starts[f], offset))
	}
}

// BeginCommit returns the partitions whose offsets differ from the last successful commit. A first offset of 0 is no change, because
// it follows no record. The caller calls confirm before the client gets a successful response.
//
// kafka-python commits offset 0 without having read a record.
func (o *Offsets) BeginCommit(client string, request *kmsg.OffsetCommitRequest) (changes Changes, confirm func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	changes, offsets := Changes{}, map[position]int64{}
	for _, topic := range request.Topics {
		for _, one := range topic.Partitions {
			partition := Partition{topic.Topic, one.Partition}
			at := position{group: request.Group, topicID: topic.TopicID, partition: one.Partition}
			before, known := o.confirmed[at]
			if topic.Topic != "" { // an earlier commit has the ID only if the name was unknown then
				at.topic, at.topicID = topic.Topic, [16]byte{}
				if offset, found := o.confirmed[at]; found {
					before, known = offset, true
				}
			}
			switch start, hasFetched := o.starts[Fetcher{client, 0, partition}]; {
			case one.Offset == before:
			case known, hasFetched && one.Offset > start:
				changes[partition] = Work
			default:
				changes[partition] = FirstCommit
			}
			offsets[at] = one.Offset
		}
	}
	return changes, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		for at, offset := range offsets {
			put(&o.confirmed, at, offset)
		}
	}
}

// Forget drops all offsets and positions, because groups or topics are deleted.
func (o *Offsets) Forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.confirmed, o.starts = nil, nil
}
