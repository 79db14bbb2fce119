package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
	"github.com/oncelog/oncelog/testkit/logread"
)

// A survey collects the facts of package idle once. They are not read at one instant, so they hold only if the events that are
// read afterwards show no activity.
type survey struct {
	*Cluster
	idle.Facts
	admin *kadm.Client
	steps steps
	only  map[string]bool // the topics to look at; nil for all

	topics       kadm.TopicDetails // those of the work
	starts, ends kadm.ListedOffsets
	listed       kadm.ListedGroups
	committed    kadm.FetchOffsetsResponses
	partitions   map[progress.Place]*idle.Partition // those with records
	readings     map[string]*progress.Reading       // of the groups that may be behind
}

// newSurvey returns a survey that has only the facts that need no request.
func (c *Cluster) newSurvey(ctx context.Context) *survey {
	s := &survey{Cluster: c, admin: kadm.NewClient(c.Client), readings: map[string]*progress.Reading{}}
	var endless []string
	for _, rule := range c.rules() {
		if rule.Rule.Times == 0 {
			endless = append(endless, rule.ID)
		}
	}
	s.Scope, s.Now = idle.NewScope(c.Tests.Quiet, c.Tests.Ignore, endless), time.Now()
	s.readPast(ctx)
	return s
}

// historyOfReaders returns a history of only those events that package readers needs to find the groups of fetches.
// It has the batches only of the partitions that needsBatches selects.
func (s *survey) historyOfReaders(needsBatches map[progress.Place]bool) *history.History {
	var needed []event.Event
	for e := range s.Tests.Events.All {
		isBatch := e.Kind == event.Append && e.At >= s.Past.Began.At
		if e.Kind == event.Group || isBatch && needsBatches[progress.Place{Topic: e.Topic, Partition: e.Partition}] {
			needed = append(needed, *e)
		}
	}
	slices.SortStableFunc(needed, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	return history.New(needed)
}

// readPast reads the events, and the requests that rules have stalled.
func (s *survey) readPast(ctx context.Context) {
	s.steps = s.Tests.Journal.read()
	if s.Faults != nil {
		s.Stalls = traffic.Of(s.Faults).Stalls()
	}
	if s.Tests.CatchUp != nil {
		s.Tests.CatchUp(ctx)
	}
	s.Past = idle.PastOf(s.Tests.Events.All, s.Scope, s.steps.start, s.steps.idle.Stamp)
	s.Tests.Journal.update(func(steps *steps) {
		if !steps.start.Began.After(s.Past.Began) {
			steps.start = s.Past.Start
		}
	})
}

// collect adds all other facts. The history of fetches comes after the offsets, so that it explains each of them.
func (s *survey) collect(ctx context.Context) error {
	steps := []func(context.Context) error{s.listTopics, s.listGroups, s.readFetches, s.addGroups, s.addTails, s.addTransactions}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	s.addInputs()
	return nil
}

func (s *survey) listTopics(ctx context.Context) error {
	metadata, err := s.admin.Metadata(ctx)
	if err != nil {
		return err
	}
	if own := s.Tests.Brokers; own > 0 && len(metadata.Brokers) > own {
		return errOtherBrokers
	}
	s.topics = metadata.Topics
	if err := leaders.Missing(s.topics, leaders.Groups, leaders.Transactions); err != nil {
		return err
	}
	maps.DeleteFunc(s.topics, func(name string, _ kadm.TopicDetail) bool { return !s.HasTopic(name) || s.only != nil && !s.only[name] })
	if err := leaders.Missing(s.topics, s.topics.Names()...); err != nil || len(s.topics) == 0 {
		return err
	}
	starts, startErr := s.admin.ListStartOffsets(ctx, s.topics.Names()...)
	ends, endErr := s.admin.ListEndOffsets(ctx, s.topics.Names()...)
	s.starts, s.ends = starts, ends
	return cmp.Or(startErr, endErr, starts.Error(), ends.Error(), s.checkListed())
}

// checkListed returns an error if the offsets lack a partition, because the client has used older metadata.
func (s *survey) checkListed() error {
	for name, t := range s.topics {
		if min(len(s.starts[name]), len(s.ends[name])) < len(t.Partitions) {
			return fmt.Errorf("%s: %w", name, kerr.UnknownTopicOrPartition)
		}
	}
	return nil
}

// listGroups reads the groups and their offsets.
func (s *survey) listGroups(ctx context.Context) error {
	gap, err := leaders.List(ctx, s.Client, leaders.Groups, func() (err error) {
		s.listed, err = s.admin.ListGroups(ctx)
		return err
	})
	if err = cmp.Or(err, gap); err != nil {
		return err
	}
	maps.DeleteFunc(s.listed, func(name string, _ kadm.ListedGroup) bool { return s.Ignores(name) })
	s.committed = s.admin.FetchManyOffsets(ctx, s.listed.Groups()...)
	for _, one := range s.committed {
		if one.Err != nil && !errors.Is(one.Err, kerr.GroupIDNotFound) {
			return one.Err
		}
	}
	return nil
}

// readFetches reads the history of the partitions that have records.
func (s *survey) readFetches(ctx context.Context) error {
	s.partitions = map[progress.Place]*idle.Partition{}
	s.ends.Each(func(end kadm.ListedOffset) {
		if start := s.starts[end.Topic][end.Partition].Offset; start < end.Offset {
			s.partitions[progress.Place{Topic: end.Topic, Partition: end.Partition}] = &idle.Partition{Start: start, End: end.Offset}
		}
	})
	return addFetches(ctx, s.Cluster, s.partitions, s.historyOfReaders)
}

// addFetches adds the history of fetches to each of the partitions. historyOf returns the history of the events, which must have the
// batches of the given partitions.
func addFetches(
	ctx context.Context, c *Cluster, partitions map[progress.Place]*idle.Partition, historyOf func(map[progress.Place]bool) *history.History,
) error {
	topics := map[string]bool{}
	for place := range partitions {
		topics[place.Topic] = true
	}
	if len(topics) == 0 {
		return nil
	}
	now := time.Now()
	histories, err := logread.FetchHistories(ctx, c.Client, slices.Sorted(maps.Keys(topics))...)
	if err != nil {
		return err
	}
	needsBatches := map[progress.Place]bool{}
	for place, p := range partitions {
		p.PartitionHistory, p.Complete = histories[place.Topic].Partition(place.Partition), histories[place.Topic].Missing == ""
		foundNoOffset := func(lookup fetching.Entry) bool { return lookup.First < 0 } // and may have begun where it had stopped
		needsBatches[place] = !p.Complete || len(p.Lookups) > 1 && slices.ContainsFunc(p.Lookups[1:], foundNoOffset)
	}
	h := historyOf(needsBatches)
	for place, p := range partitions {
		fetches := histories[place.Topic]
		if !p.Complete {
			p.Known = firstOffsetAfter(h.Partition(history.PartitionID(place)), fetches.Since, p.End)
		}
		p.Readers = readers.Of(fetches, place.Topic, place.Partition, h, now)
	}
	return nil
}

// firstOffsetAfter returns the offset of the first batch that the events show to be stored after a time, or else end.
func firstOffsetAfter(p *history.Partition, since, end int64) int64 {
	if first := history.First(p.Batches, func(b *history.Batch) bool { return b.At > since }); first != nil {
		return first.Offset
	}
	return end
}

// addTransactions adds the transactions that have not ended, and have written to a topic of the work.
func (s *survey) addTransactions(ctx context.Context) error {
	var listed kadm.ListedTransactions
	gap, err := leaders.List(ctx, s.Client, leaders.Transactions, func() (err error) {
		listed, err = s.admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
		return err
	})
	if err = cmp.Or(err, gap); err != nil || len(listed) == 0 {
		return err
	}
	described, err := s.admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	for _, t := range described.Sorted() {
		if slices.ContainsFunc(t.Topics.Topics(), s.HasTopic) {
			s.Transactions = append(s.Transactions, t.TxnID)
		}
		if !errors.Is(t.Err, kerr.TransactionalIDNotFound) {
			err = cmp.Or(err, t.Err)
		}
	}
	return err
}

// addTails adds the topics that consumers without a group fetch, unless a group takes part.
func (s *survey) addTails(ctx context.Context) error {
	if len(s.Groups) > 0 {
		return nil
	}
	empty := map[progress.Place]*idle.Partition{}
	ofTopic := map[string][]*idle.Partition{}
	s.ends.Each(func(end kadm.ListedOffset) {
		place := progress.Place{Topic: end.Topic, Partition: end.Partition}
		if s.partitions[place] == nil {
			empty[place] = &idle.Partition{Start: end.Offset, End: end.Offset}
		}
		ofTopic[end.Topic] = append(ofTopic[end.Topic], cmp.Or(s.partitions[place], empty[place]))
	})
	err := addFetches(ctx, s.Cluster, empty, s.historyOfReaders)
	if err != nil {
		return err
	}
	for _, topic := range slices.Sorted(maps.Keys(ofTopic)) {
		tail := idle.TailOf(topic, ofTopic[topic], s.Scope)
		if tail != nil {
			s.Tails = append(s.Tails, *tail)
		}
	}
	return nil
}

// addInputs adds the topics that the test has written since it began, if they still have records.
func (s *survey) addInputs() {
	isOfTest := func(step idle.Stamp) bool { return step.At != 0 && !s.Past.Began.After(step) }
	for _, topic := range slices.Sorted(maps.Keys(s.steps.inputs)) {
		step := s.steps.inputs[topic]
		in := idle.Input{Topic: topic, Fixture: isOfTest(step.loaded), Sent: isOfTest(step.sent), IsTable: true}
		hasRecords, unfetched := false, false
		for number := range s.topics[topic].Partitions {
			p := s.partitions[progress.Place{Topic: topic, Partition: number}]
			if p == nil {
				continue
			}
			clients := p.ReadersWithoutGroup()
			hasRecords, unfetched = true, unfetched || len(clients) == 0
			in.Reader = cmp.Or(clients...)
			in.IsTable = in.IsTable && slices.ContainsFunc(clients, s.IsOfService)
		}
		if unfetched {
			in.Reader = ""
		}
		if hasRecords && (in.Fixture || in.Sent) {
			s.Inputs = append(s.Inputs, in)
		}
	}
}
