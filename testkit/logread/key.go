package logread

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/internal/search"
)

var errKeyFound = errors.New("the key was found")

// NewestWithKey returns the newest record of a topic whose key has exactly these bytes, even if its transaction is open
// or aborted. It returns nil and no error only if it has searched all records. It has the memory limits of the page's search.
func NewestWithKey(ctx context.Context, client *kgo.Client, topic string, key []byte) (found *kgo.Record, err error) {
	asStored := func(context.Context, string, [16]byte, bool, []byte) ([]byte, string, error) { return nil, "", nil }
	searcher := search.Searcher{Client: client, Decode: asStored, Limits: search.ForServer}
	run, err := searcher.Start(ctx, search.Query{Topics: []string{topic}, Key: new(string(key))})
	if err != nil {
		return nil, err
	}
	end, err := run.Page(ctx, func(e search.Event) error {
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
