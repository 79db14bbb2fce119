package broker

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
)

// A waiting fetch can wake so late that its topic is already replaced. No request can force that order, so the test
// makes the two checks of such a fetch itself.
func TestAFetchDoesNotCrossIntoANewTopic(t *testing.T) {
	for name, c := range map[string]struct {
		version           int16
		existed, replaced bool
		want              error
	}{
		"the same topic":     {12, true, false, nil},
		"recreated":          {12, true, true, kerr.UnknownTopicOrPartition},
		"recreated, by id":   {13, true, true, kerr.InconsistentTopicID},
		"missing until then": {12, false, true, kerr.UnknownTopicOrPartition},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, _ := open(t, nil)
			old := withTopic(t, b, "t", 1)
			remove := func() {
				if err := errors.Join(b.metadata.DeleteTopic(t.Context(), old.ID), b.topics.awaitNewestMetadata(t.Context())); err != nil {
					t.Fatal(err)
				}
			}
			if !c.existed {
				remove()
			}
			plan, err := b.fetches.sessions.useSession(getting(c.version, old, 0), 0)
			if err != nil {
				t.Fatal(err)
			}
			r := &fetchReply{b: b, version: c.version, plan: plan, items: make([]fetchItem, 1)}
			if !r.checkItems(t.Context(), time.Now(), time.Minute) {
				t.Fatalf("%s: the fetch does not wait: %v", name, r.items[0].err)
			}
			if c.existed && c.replaced {
				remove()
			}
			withTopic(t, b, "t", 1)
			put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil)
			waits, item := r.checkItems(t.Context(), time.Now(), time.Minute), &r.items[0]
			if !errors.Is(item.err, c.want) || item.available() == c.replaced || waits == c.replaced {
				t.Errorf("%s: error %v, want %v; it has records: %t, and may wait: %t", name, item.err, c.want, item.available(), waits)
			}
		})
	}
}
