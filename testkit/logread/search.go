package logread

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/internal/search"
)

// A Decoder converts a key or value that starts with a schema id to JSON, and returns the schema's format: "avro",
// "protobuf" or "json-schema". It returns no JSON and no error if the bytes should be used as they are. topicID
// distinguishes topics that have had the same name.
type Decoder = func(ctx context.Context, topic string, topicID [16]byte, key bool, b []byte) (json []byte, format string, err error)

// A Deserializer converts a key or value with a schema to JSON. Unlike a Decoder, it also gets those whose schema is
// named in a header, and can return dates as text.
type Deserializer = func(context.Context, Serialized) (Deserialized, error)

// Serialized is the argument of a Deserializer.
type Serialized = search.Serialized

// Deserialized is the result of a Deserializer.
type Deserialized = search.Deserialized

// A Query selects records. Its text has the syntax of oncelog find.
type Query struct {
	Text   string
	Topics []string // if empty, all topics except the internal ones
	Decode Decoder  // is used if Deserialize is nil
	// Progress, if not nil, is called a few times per second with the values of Searched so far. An error ends the search.
	Progress func(records, total int64) error
	// Deserialize decodes keys and values. It and Decode are nil if there is no schema registry.
	Deserialize Deserializer
	// Readable replaces the keys and values of matches by what the page shows, such as "int64 4711".
	Readable bool
}

// Searched describes how much a search has read.
type Searched struct {
	Topics   int
	Records  int64
	Total    int64    // an upper bound for the records of the topics
	Complete bool     // every record was searched
	Warnings []string // describes data that could not be read or decoded
	ReadAs   string   // describes how the text of the query was read, if nothing matches
}

// Search calls each for the records that match q, newest first. state is "committed", "aborted" or "open" for a record
// of a transaction, and otherwise empty. An error from each ends the search. The result is valid even if there is an
// error.
func Search(ctx context.Context, client *kgo.Client, q Query, each func(r *kgo.Record, state string) error) (Searched, error) {
	searcher := search.Searcher{Client: client, Deserialize: q.Deserialize, Decode: q.Decode, Limits: search.ForCommand}
	run, err := searcher.Start(ctx, search.Query{Text: q.Text, Topics: q.Topics})
	if err != nil {
		return Searched{}, err
	}
	end, err := run.Page(ctx, func(e search.Event) error {
		switch {
		case e.Record != nil:
			if q.Readable {
				run.MakeReadable(ctx, e.Record.Stored)
			}
			return each(e.Record.Stored, e.Record.State)
		case e.Progress != nil && q.Progress != nil:
			return q.Progress(e.Progress.Records, e.Progress.Total)
		}
		return nil
	})
	return Searched{end.Topics, end.Records, end.Total, end.Complete, end.Warnings, end.ReadAs}, err
}
