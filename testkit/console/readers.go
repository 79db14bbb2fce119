package console

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
)

// maxPartitionReaders limits the readers of a partition that a State lists.
const maxPartitionReaders = 20

type readerKey struct {
	TopicAndPart
	node       int32
	connection int64
}

// readers derives from the events which consumers read from which broker. The zero value is ready to use.
type readers struct {
	after   uint64 // the newest event that it has seen
	reading map[readerKey]Reader
}

// update applies the broker events in ring since the last call to r, the set of consumers that read from each broker.
// If the ring has dropped some, it rebuilds the set from the remaining ones: a missing consumer is better than a stale
// one.
func (r *readers) update(ring *event.Ring) {
	buffer, last := make([]event.Event, burst), ring.Last()
	if _, dropped := ring.Read(r.after, nil); dropped > 0 || r.reading == nil {
		*r = readers{reading: map[readerKey]Reader{}}
	}
	for r.after < last {
		n, _ := ring.Read(r.after, buffer)
		for i := range buffer[:n] {
			r.apply(&buffer[i])
		}
		r.after = buffer[n-1].N
	}
}

func (r *readers) apply(e *event.Event) {
	key := readerKey{TopicAndPart{Topic: e.Topic, Partition: e.Partition}, e.Node, e.Conn}
	switch {
	case e.Kind == event.Broker && (e.State == "started" || e.State == "stopped" || e.State == "killed"):
		maps.DeleteFunc(r.reading, func(k readerKey, _ Reader) bool { return k.node == e.Node })
	case e.Deletes(e.Topic):
		maps.DeleteFunc(r.reading, func(k readerKey, _ Reader) bool { return e.Deletes(k.Topic) })
	case e.Kind != event.Reader:
	case e.State == event.AtFollower || e.State == event.AtLeader:
		r.reading[key] = Reader{Client: e.Client, Rack: e.Rack, Node: e.Node, Connection: e.Conn}
	default:
		delete(r.reading, key)
	}
}

// addTo sets the Readers of each partition in s to the consumer connections that read it, sorted and limited to
// maxPartitionReaders.
func (r *readers) addTo(s *State) {
	byPartition := map[TopicAndPart][]Reader{}
	for key, reader := range r.reading {
		byPartition[key.TopicAndPart] = append(byPartition[key.TopicAndPart], reader)
	}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			all := byPartition[TopicAndPart{Topic: t.Name, Partition: t.Partitions[i].Partition}]
			slices.SortFunc(all, func(a, b Reader) int {
				return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Connection, b.Connection))
			})
			t.Partitions[i].Readers = all[:min(len(all), maxPartitionReaders)]
		}
	}
}
