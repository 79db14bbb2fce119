package store

type Request struct {
	After  Position
	Append []Record
}
type Answer struct {
	End      Position
	Batches  []byte
	Appended bool
}
type Position struct {
	Topic  [16]byte
	Offset int64
}
type Record struct {
	Key   []byte
	Value []byte
}
