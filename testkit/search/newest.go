package search

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

var errKeyFound = errors.New("the key was found")

// NewestWithKey returns the newest record of a topic whose key has exactly these bytes, even if its transaction is open
// or aborted. It returns nil and no error only if it has searched all records. It has the memory limits of the page's search.
func NewestWithKey(ctx context.Context, client *kgo.Client, topic string, key []byte) (found *kgo.Record, err error) {
	asStored := func(context.Context, Serialized) (Deserialized, error) { return Deserialized{}, nil }
	searcher := Searcher{Client: client, Deserialize: asStored, Limits: ForServer}
	run, err := searcher.Start(ctx, Query{Topics: []string{topic}, Key: new(string(key))})
	if err != nil {
		return nil, err
	}
	end, err := run.Page(ctx, func(e Event) error {
		// The search also matches keys that are only shown alike, such as an integer and its digits.
		if e.Record == nil || e.Record.Stored.Key == nil || !bytes.Equal(e.Record.Stored.Key, key) {
			return nil
		}
		found = e.Record.Stored
		return errKeyFound
	})
	switch {
	case found != nil:
		return found, nil
	case err == nil && !end.Complete:
		return nil, fmt.Errorf("not all records were searched: %s", strings.Join(append(end.Warnings, end.Why), "; "))
	}
	return nil, err
}
