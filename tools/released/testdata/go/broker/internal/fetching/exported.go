package fetching

import time "time"

type Claim struct {
	Group      string
	Member     string
	Client     string
	Share      bool
	Gone       bool
	Joined     Stamp
	Partitions []Partition
	Session    Session
}
type Entry struct {
	Node         int32
	Conn         int64
	Client       string
	Group        string
	Member       string
	Began        Stamp
	Last         Stamp
	First        int64
	End          int64
	Closed       int64
	Position     int64
	LogStart     int64
	Committed    bool
	Spans        []Span
	SessionEnded bool
}

func (*Entry) Contains(offset int64) bool { panic(0) }
func (*Entry) SentAt(offset int64) Span   { panic(0) }

type TopicHistory struct {
	Partitions map[int32]*PartitionHistory
	Missing    string
	Since      int64
}

func (*TopicHistory) Partition(index int32) *PartitionHistory { panic(0) }
func (*TopicHistory) Merge(other TopicHistory)                { panic(0) }

type Stamp struct {
	At       int64
	Sequence int64
}

func (Stamp) Compare(o Stamp) int { panic(0) }
func (Stamp) After(o Stamp) bool  { panic(0) }

type Partition struct {
	Topic string
	Index int32
}
type Session struct {
	Closed        bool
	Timeout       time.Duration
	Left          time.Duration
	Silent        time.Duration
	Awaited       time.Duration
	RebalanceLeft time.Duration
}
type Span struct {
	First int64
	From  int64
	To    int64
}
type PartitionHistory struct {
	Ranges      []Entry
	Assignments []Entry
	Lookups     []Entry
	Commits     []Entry
}
