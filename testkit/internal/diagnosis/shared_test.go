package diagnosis_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// joinBoth starts a member of billing and one of audit at the same moment, with one client id. Neither fetches before both have
// looked up their offsets, so their fetches cannot be told apart.
func (s stage) joinBoth(more ...kgo.Opt) (billing, audit client) {
	start := func(group string) client {
		hold := kgo.AdjustFetchOffsetsFn(func(_ context.Context, at map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			time.Sleep(time.Second)
			return at, nil
		})
		options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.DisableAutoCommit(), kgo.ConsumeTopics("orders"), hold}
		return s.client("shop", append(options, more...)...)
	}
	billing, audit = start("billing"), start("audit")
	time.Sleep(15 * time.Second)
	return billing, audit
}

func TestGroupsWithOneClientIDKeepTheirAdvice(t *testing.T) {
	const unknown = "was sent an unknown number of records"
	withEvents(t, "one too low", func(s stage) {
		billing, audit := s.joinBoth()
		s.process(audit, 9)
		records := billing.PollRecords(s.Context(), 9).Records()
		s.must(billing.CommitRecords(s.Context(), records[3]))
		s.wantTimeout("orders", unknown, "its offset for orders-0 is 4", "!plus 1", "!check")
		s.must(billing.CommitRecords(s.Context(), records[7]))
		s.wantTimeout("orders", unknown, "its offset for orders-0 is 8", "offset plus 1")
	})
	withEvents(t, "no commit", func(s stage) {
		s.joinBoth()
		s.wantTimeout("orders", unknown, "check that it commits")
	})
	withEvents(t, "latest", func(s stage) {
		s.joinBoth(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		s.wantTimeout("orders", "began at offset 9", "earliest", "was sent no record of orders", "!check that it commits")
	})
	withEvents(t, "seeks back", func(s stage) {
		billing, audit := s.joinBoth()
		s.process(audit, 9)
		s.retry(billing, "orders", 0, 5)
		s.wantHealthy("was sent to the group's client id at least", "the other groups with that id have committed past it", "dead-letter topic")
	})
	withEvents(t, "restarts", func(s stage) {
		billing, audit := s.joinBoth()
		s.process(audit, 9)
		billing.Close()
		for range 4 {
			s.join("classic", "shop").Close()
		}
		s.want("is stuck at offset 0 of orders-0", "left the group", "dead-letter topic")
	})
}

// The other group reads its records again and again, while billing is only slow.
func TestAGroupIsNotStuckByTheFetchesOfAnother(t *testing.T) {
	for _, commits := range []bool{false, true} {
		withEvents(t, "seeks back", func(s stage) {
			_, audit := s.joinBoth()
			if commits {
				s.process(audit, 1)
			}
			s.retry(audit, "orders", 0, 5)
			s.wantHealthy("!stuck", "!it was sent")
		})
	}
}
