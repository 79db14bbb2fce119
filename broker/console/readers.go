package console

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
)

// A Reader is a consumer's connection that reads a partition from one broker. Readers are known only in clusters with racks.
type Reader struct {
	Client     string `json:"client"`
	Rack       string `json:"rack"` // the consumer's; empty if it has none
	Node       int32  `json:"node"`
	Connection int64  `json:"connection"`
}

// maxPartitionReaders is how many readers of a partition a State lists.
const maxPartitionReaders = 20

type readerKey struct {
	TopicAndPart
	node       int32
	connection int64
}

// readers finds out from the events which consumers read from which broker. The zero value is ready.
type readers struct {
	after   uint64 // the newest event that it has seen
	reading map[readerKey]Reader
}

// update applies the events since the last call. If the ring has dropped some of them, it begins again with those that are kept:
// a reader that is missing is better than one that has left.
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
	key := readerKey{TopicAndPart{e.Topic, e.Partition}, e.Node, e.Conn}
	switch {
	case e.Kind == event.Broker && (e.State == "started" || e.State == "stopped" || e.State == "killed"):
		maps.DeleteFunc(r.reading, func(k readerKey, _ Reader) bool { return k.node == e.Node })
	case e.Kind != event.Reader:
	case e.State == event.AtFollower || e.State == event.AtLeader:
		r.reading[key] = Reader{Client: e.Client, Rack: e.Rack, Node: e.Node, Connection: e.Conn}
	default:
		delete(r.reading, key)
	}
}

// addTo lists the readers of each partition of a State.
func (r *readers) addTo(s *State) {
	byPartition := map[TopicAndPart][]Reader{}
	for key, reader := range r.reading {
		byPartition[key.TopicAndPart] = append(byPartition[key.TopicAndPart], reader)
	}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			all := byPartition[TopicAndPart{t.Name, t.Partitions[i].Partition}]
			slices.SortFunc(all, func(a, b Reader) int {
				return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Connection, b.Connection))
			})
			t.Partitions[i].Readers = all[:min(len(all), maxPartitionReaders)]
		}
	}
}
