// Package store stores the records of schema registries in the topic _schemas.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// A registry reads the records and computes a change. The leader of the topic's only partition appends the change only
// if no other record was committed since the registry read. So if two registries make changes concurrently, one of them
// reads and computes again, and no schema id is assigned twice. leader.go implements this.
package store

// Topic is the name of the topic, which Confluent's registry uses too.
const Topic = "_schemas"

// A Position is how far a registry has read.
type Position struct {
	Topic  [16]byte `json:"topic"`  // the topic id, which changes with a reset; zero if the topic does not exist
	Offset int64    `json:"offset"` // of the next record
}

// A Record is a key and value that a registry stores.
type Record struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"` // nil for a tombstone
}

// A Request asks for the records after a position, and can first append records.
type Request struct {
	After  Position `json:"after"`
	Append []Record `json:"append,omitempty"`
}

// An Answer is the response to a Request, with committed records. If the topic id differs from the request's, they
// start at the topic's first record.
type Answer struct {
	End      Position `json:"end"`                // the end of all committed records, which can lie after the last of these batches
	Batches  []byte   `json:"batches"`            // whole record batches; the first one can begin before the position of the request
	Appended bool     `json:"appended,omitempty"` // the records of the request were stored
}
