package diagnosis_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAKilledMemberIsNamedUntilItsSessionExpires(t *testing.T) {
	for _, protocol := range protocols {
		onStage(t, protocol, nil, func(s stage) {
			first := s.join(protocol, "first")
			s.wantHealthy()
			first.kill()
			s.join(protocol, "second")
			s.want("member first has closed its connection", "session timeout of 45 s", "close the consumer", "!gets none")
			time.Sleep(40 * time.Second)
			s.wantHealthy("!first")
		})
	}
}

func TestARebalanceNamesTheMemberThatItWaitsFor(t *testing.T) {
	withEvents(t, "classic", func(s stage) {
		m := member{stage: s, client: s.client("busy", kgo.ConnIdleTimeout(time.Minute))}
		m.enter("orders")
		s.join("classic", "second")
		s.want("waits for member busy to join again, for 15 s so far and at most 285 s more", "poll more often")
		time.Sleep(20 * time.Second)
		s.want("member busy has sent no heartbeat for 35 s")
	})
	withEvents(t, "consumer", func(s stage) {
		s.fill("wide", 2)
		busy := s.join("consumer", "busy", kgo.ConsumeTopics("wide"), kgo.BlockRebalanceOnPoll())
		busy.PollFetches(s.Context())
		defer busy.AllowRebalance()
		s.join("consumer", "second", kgo.ConsumeTopics("wide"))
		s.want("waits for member busy to give up partitions", "poll more often")
	})
}

func TestAGroupThatCannotForm(t *testing.T) {
	withEvents(t, "session timeout", func(s stage) {
		c := s.join("classic", "worker", kgo.SessionTimeout(time.Hour))
		s.want("does not exist", "worker could not join", "INVALID_SESSION_TIMEOUT")
		c.Close()
		s.join("classic", "worker")
		s.wantHealthy()
	})
	withEvents(t, "assignors", func(s stage) {
		s.join("classic", "first")
		s.join("classic", "second", kgo.Balancers(kgo.RangeBalancer()))
		s.want("second could not join", "INCONSISTENT_GROUP_PROTOCOL")
	})
	withEvents(t, "rebalances", func(s stage) {
		c := s.join("classic", "worker")
		for range 5 {
			s.want("!has rebalanced")
			c.ForceRebalance()
			time.Sleep(5 * time.Second)
		}
		s.want("has rebalanced 5 times")
	})
}

// ordersOnly is an assignor that knows only the topic orders, as that of a KafkaJS leader does.
type ordersOnly struct{ kgo.GroupBalancer }

func (o ordersOnly) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	balancer, err := kgo.NewConsumerBalancer(o, members)
	return balancer, map[string]struct{}{"orders": {}}, err
}

func (ordersOnly) Balance(b *kgo.ConsumerBalancer, _ map[string]int32) kgo.IntoSyncAssignment {
	plan := b.NewPlan()
	b.EachMember(func(m *kmsg.JoinGroupResponseMember, subscription *kmsg.ConsumerMemberMetadata) {
		if slices.Contains(subscription.Topics, "orders") {
			plan.AddPartition(m, "orders", 0)
		}
	})
	return plan
}

func TestSubscriptionsAreComparedWithTopicsAndAssignments(t *testing.T) {
	onStage(t, "different topics", nil, func(s stage) {
		s.fill("refunds", 1)
		assignor := kgo.Balancers(ordersOnly{kgo.RangeBalancer()})
		s.process(s.join("classic", "first", assignor), 9)
		s.join("classic", "second", assignor, kgo.ConsumeTopics("refunds"))
		s.want("no member is assigned refunds-0", "member first leaves out refunds", "different group ids", "!auto.offset.reset")
	})
	onStage(t, "different topics, all assigned", nil, func(s stage) {
		s.fill("refunds", 1)
		s.join("classic", "first")
		s.join("classic", "second", kgo.ConsumeTopics("refunds"))
		s.wantHealthy("!group id")
	})
	for _, protocol := range append(protocols, "share") {
		withEvents(t, protocol+" misspelled", func(s stage) {
			s.join(protocol, "worker", kgo.ConsumeTopics("ordres"))
			s.want("topic ordres, which does not exist; did you mean orders?")
			s.must(s.server.EnsureTopic(s.Context(), "ordres", 1))
			time.Sleep(6 * time.Minute)
			s.wantHealthy("nothing was ever written to ordres; did you mean orders?")
		})
	}
	withEvents(t, "a member with a missing topic", func(s stage) {
		m := member{stage: s, client: s.client("worker")}
		m.enter("ordres")
		if !s.want("member worker subscribes to topic ordres, which does not exist; did you mean orders?").IsHindered() {
			s.Error("that does not count as a hindrance")
		}
	})
	withEvents(t, "a changelog is no backlog", func(s stage) {
		const changelog = "changelog__billing--orders--default"
		s.fill(changelog, 1)
		m := member{stage: s, client: s.client("engine")}
		m.enter("orders", changelog, "billing-new-repartition")
		s.wantHealthy("!changelog", "!repartition", "!other partition", "member engine was not sent")
	})
	withEvents(t, "an earlier topic", func(s stage) {
		s.fill("refunds", 1)
		c := s.join("classic", "worker")
		s.process(c, 1)
		c.Close()
		s.join("classic", "worker", kgo.ConsumeTopics("refunds"))
		s.want("subscribe to refunds, but not to orders")
	})
}

func TestMembersWithoutRecordsAreExplainedButNoTrouble(t *testing.T) {
	for protocol, want := range map[string]string{"classic": "2 members for 1 partition", "consumer": "gets none", "share": "!none"} {
		withEvents(t, protocol, func(s stage) {
			s.must(s.server.EnsureTopic(s.Context(), "empty", 1))
			s.join(protocol, "first", kgo.ConsumeTopics("empty"))
			s.join(protocol, "second", kgo.ConsumeTopics("empty"))
			s.wantHealthy(want)
		})
	}
	withEvents(t, "one key", func(s stage) {
		s.must(s.server.EnsureTopic(s.Context(), "wide", 2))
		s.join("classic", "first", kgo.ConsumeTopics("wide"))
		s.join("classic", "second", kgo.ConsumeTopics("wide"))
		s.wantHealthy("!nothing was written")
		s.must(s.tool.ProduceSync(s.Context(), &kgo.Record{Topic: "wide"}).FirstErr())
		s.wantHealthy("nothing was written to the partitions of member", "use more keys")
	})
	withEvents(t, "an empty topic", func(s stage) {
		s.must(s.server.EnsureTopic(s.Context(), "refunds", 1))
		s.join("classic", "first")
		s.join("classic", "second", kgo.ConsumeTopics("refunds"))
		s.wantHealthy("nothing was written to the partitions of member", "!more keys")
	})
}

func TestOnlyFetchesCanBlameTheOffsetReset(t *testing.T) {
	latest := kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())
	withEvents(t, "latest", func(s stage) {
		s.join("classic", "worker", latest)
		s.want("began at offset 9", "auto.offset.reset=earliest")
	})
	onStage(t, "latest without a history", nil, func(s stage) {
		s.join("classic", "worker", latest)
		s.want("has records left", "!auto.offset.reset")
	})
	withEvents(t, "earliest, with one partition committed", func(s stage) {
		s.fill("wide", 2)
		s.process(s.join("classic", "worker", kgo.ConsumeTopics("wide")), 9)
		time.Sleep(10 * time.Second)
		s.wantHealthy("!auto.offset.reset", "has not committed past it", "!check")
	})
}
