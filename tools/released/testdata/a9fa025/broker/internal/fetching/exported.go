package fetching

type Claim struct {
	Group      string
	Member     string
	Client     string
	Share      bool
	Gone       bool
	Joined     Stamp
	Partitions []Partition
}
type Stamp struct {
	At       int64
	Sequence int64
}
type Partition struct {
	Topic string
	Index int32
}
