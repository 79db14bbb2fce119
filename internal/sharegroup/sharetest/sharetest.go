// Package sharetest helps the project's own tests control which records a franz-go share consumer acquires.
package sharetest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// NoPrefetch returns an option that keeps a client with kgo.ShareMaxRecordsStrict from fetching again before its next poll.
//
// franz-go allows a fetch while a poll is in progress and no records are buffered. Both hold for a moment after a poll
// has taken its records, so a client on a busy machine sometimes acquires more. The option relies on how franz-go 1.22
// tracks polls, and on a broker that stays in the cluster, so it is only for tests.
func NoPrefetch(t testing.TB) kgo.Opt {
	return kgo.WithHooks(&pollEnder{t: t})
}

// A pollEnder is a franz-go hook that marks the current poll as ended before that poll takes its records.
type pollEnder struct {
	t      testing.TB
	client *kgo.Client
}

func (p *pollEnder) OnNewClient(client *kgo.Client) { p.client = client }

// OnFetchRecordBuffered runs before polls can see the record. Its own poll returns at once, which clears the flag that
// all polls of the client share.
func (p *pollEnder) OnFetchRecordBuffered(*kgo.Record) {
	//lint:ignore SA1012 with a nil context, franz-go does not wait
	if got := p.client.PollRecords(nil, 1); len(got) > 0 {
		p.t.Errorf("NoPrefetch took %d records and the error %v from the client", got.NumRecords(), got.Err())
	}
}
