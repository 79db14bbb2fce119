package fetching

import (
	"slices"
	"time"
)

// maxSpans limits the times that one Entry keeps.
const maxSpans = 8

// An Entry describes what one connection did with one partition. PartitionHistory explains its four uses.
type Entry struct {
	Node   int32
	Conn   int64
	Client string `json:",omitempty"`
	Group  string `json:",omitempty"`
	Member string `json:",omitempty"`

	Began, Last Stamp // when its first and its latest request arrived
	First, End  int64
	Closed      int64 `json:",omitempty"` // when the connection was closed, in Unix nanoseconds

	// Only a range has the fields below.
	Position  int64  `json:",omitempty"` // the offset of the latest fetch, which confirms that earlier records have arrived
	LogStart  int64  `json:",omitempty"` // the log start offset at the first fetch
	Committed bool   `json:",omitempty"` // read_committed
	Spans     []Span `json:",omitempty"`
	// SessionEnded is true if the latest fetch of the connection has ended its fetch session.
	SessionEnded bool `json:",omitempty"`
}

// A Span holds the times, in Unix nanoseconds, between which the offsets from First up to the next span were sent.
type Span struct{ First, From, To int64 }

// Contains reports whether the range e includes offset.
func (e *Entry) Contains(offset int64) bool { return e.First <= offset && offset < e.End }

// SentAt returns the span in which an offset of the range e was sent.
func (e *Entry) SentAt(offset int64) Span {
	for _, s := range slices.Backward(e.Spans) {
		if s.First <= offset {
			return s
		}
	}
	return Span{e.First, e.Began.At, e.Last.At}
}

// extend adds the offsets up to end, which are sent at now, to the range e. Each second has a span, until there are too many.
func (e *Entry) extend(end, now int64) {
	first := e.End
	e.End = end
	if n := len(e.Spans); n > 0 && e.Spans[n-1].From/int64(time.Second) == now/int64(time.Second) {
		e.Spans[n-1].To = now
		return
	}
	if len(e.Spans) == maxSpans {
		e.mergeSpans(now)
	}
	e.Spans = append(e.Spans, Span{first, now, now})
}

// mergeSpans joins the two adjacent spans that are shortest for their age, so that recent times stay precise.
func (e *Entry) mergeSpans(now int64) {
	loss := func(i int) float64 {
		return float64(e.Spans[i+1].To-e.Spans[i].From) / float64(max(now-e.Spans[i].From, 1))
	}
	best := 0
	for i := range len(e.Spans) - 1 {
		if loss(i) < loss(best) {
			best = i
		}
	}
	e.Spans[best].To = e.Spans[best+1].To
	e.Spans = slices.Delete(e.Spans, best+1, best+2)
}

// A PartitionHistory holds the entries of one partition.
type PartitionHistory struct {
	// Ranges has the consecutive fetches, which were sent the offsets from First up to, but not including, End. Only those
	// of share groups name a Group and a Member.
	Ranges []Entry `json:",omitempty"`
	// Assignments has an entry for each time that the partition was assigned to a Member of a Group.
	Assignments []Entry `json:",omitempty"`
	// Lookups has the requests for the committed offset of a Group. First is the first result, and End the latest.
	Lookups []Entry `json:",omitempty"`
	// Commits has the commits outside of transactions. First is the first offset, and End the latest.
	Commits []Entry `json:",omitempty"`
}

// A TopicHistory holds the entries of a topic's partitions, and the limits of that knowledge.
type TopicHistory struct {
	Partitions map[int32]*PartitionHistory
	// Missing is the reason why entries may be missing. It is empty if the history is complete.
	Missing string `json:",omitempty"`
	// Since is the Unix time in nanoseconds after which no range is missing.
	Since int64 `json:",omitempty"`
}

// Partition returns the history of a partition, and adds an empty one if there is none.
func (t *TopicHistory) Partition(index int32) *PartitionHistory {
	if t.Partitions == nil {
		t.Partitions = map[int32]*PartitionHistory{}
	}
	if t.Partitions[index] == nil {
		t.Partitions[index] = new(PartitionHistory)
	}
	return t.Partitions[index]
}

// Merge adds the history that another broker has of the topic.
func (t *TopicHistory) Merge(other TopicHistory) {
	if other.Since > t.Since {
		t.Missing, t.Since = other.Missing, other.Since
	}
	for index := range other.Partitions {
		p, more := t.Partition(index), other.Partition(index)
		p.Ranges = append(p.Ranges, more.Ranges...)
		p.Assignments = append(p.Assignments, more.Assignments...)
		p.Lookups = append(p.Lookups, more.Lookups...)
		p.Commits = append(p.Commits, more.Commits...)
	}
}

// A HistoryReport is the tagged field of a DescribeProducers response: one broker's history of the requested topics.
type HistoryReport struct {
	Node    int32
	Brokers []int32 // all registered brokers, also those that are down
	Topics  map[string]TopicHistory
	Error   string `json:",omitempty"` // why there are no topics
}
