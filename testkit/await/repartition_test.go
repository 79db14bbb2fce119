package await_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// engine runs the group bank, which takes a second to move a record from one topic of a chain to the next, in a transaction.
// It subscribes to the last topic too, but never reads it.
func (s stage) engine(chain []string) (stop func()) {
	for _, topic := range chain {
		s.must(s.server.EnsureTopic(s.Context(), topic, 1))
	}
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(s.server.Address()), kgo.Dialer(s.server.Dial), kgo.ConsumerGroup("bank"), kgo.ConsumeTopics(chain...),
		kgo.TransactionalID("bank"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)
	s.must(err)
	session.Client().PauseFetchTopics(chain[len(chain)-1])
	ctx, cancel := context.WithCancel(s.Context())
	s.delayed.Go(func() {
		defer session.Close()
		for ctx.Err() == nil {
			for _, r := range session.PollRecords(ctx, 1).Records() {
				time.Sleep(time.Second) // virtual
				s.must(session.Begin())
				next := &kgo.Record{Topic: chain[slices.Index(chain, r.Topic)+1], Key: r.Key}
				s.must(session.ProduceSync(s.Context(), next).FirstErr())
				_, err := session.End(s.Context(), kgo.TryCommit)
				s.must(err)
			}
		}
	})
	return cancel
}

func TestAWaitFollowsRepartitionTopics(t *testing.T) {
	t.Parallel()
	for _, topics := range sweep.Slice(0, []string{
		"orders bank-a-repartition bank-totals-changelog",
		"orders repartition__bank--orders--a changelog__bank--orders--default",
		"orders bank-c-repartition bank-a-repartition bank-b-repartition orders-retry",
	}) {
		expectNotes(t, func(s stage, notes *notebook) {
			s.must(s.server.EnsureTopic(s.Context(), "bank-eu-a-repartition", 1)) // of another group
			s.write("bank-eu-a-repartition")
			chain := strings.Fields(topics)
			defer s.engine(chain)()
			for _, want := range []string{"0", "00"} {
				s.produce(s.client(), 1)
				s.must(s.waitFor("bank")(s.Context()))
				last := chain[len(chain)-1]
				if got := s.keys(last, 0); got != want {
					s.Errorf("%s: the results are %q, want %q", topics, got, want)
				}
				if isOwnState := strings.HasPrefix(last, "changelog__"); strings.Contains(notes.take(), "has not committed all") == isOwnState {
					s.Errorf("%s: the read must have a note unless %s is the state of the group", topics, last)
				}
			}
		})
	}
}

func TestAnEngineThatStopsBeforeItsRepartitionTopic(t *testing.T) {
	t.Parallel()
	const topic = "bank-a-repartition"
	expectNotes(t, func(s stage, notes *notebook) {
		s.must(s.server.EnsureTopic(s.Context(), topic, 1))
		s.write("orders")
		s.write(topic)
		s.commit("bank", 1)
		notes.expect(0, "has committed nothing of "+topic, s.waitFor("bank"))
		offsets := kadm.Offsets{}
		offsets.AddOffset(topic, 0, 1, -1)
		s.must(kadm.NewClient(s.client()).CommitAllOffsets(s.Context(), "bank", offsets))
		s.write(topic)
		if got := s.hasRead("bank"); !strings.Contains(got, "1 of 2 records of "+topic) {
			s.Errorf("the wait ends with %q", got)
		}
	})
}
