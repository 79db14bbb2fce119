package verify

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/sharegroup"
)

// sharers is how many workers the share group has.
const sharers = 10

// slowWorker is the one that works for longer than its locks last. It is never killed: a broker ends the locks of a dead
// worker at once.
const slowWorker = Share + "-0"

// idleWait is short because a worker asks one broker after the other: one without records holds up the rest.
// At any pace, a round of five brokers must take less time than a lock lasts.
const idleWait = 50 * time.Millisecond

// Records whose value ends like this fail whenever they are processed, and are given up: one in a hundred.
const alwaysFails = "13"

// errNoShareGroups says that the brokers cannot do what the workload share needs.
var errNoShareGroups = errors.New("the brokers do not support share groups")

// startSharing configures the share group, and says in the history what to expect of it.
func (l *Load) startSharing(ctx context.Context) error {
	client, err := l.client()
	if err != nil {
		return err
	}
	defer client.Close()
	limit, err := deliveryLimit(ctx, kadm.NewClient(client))
	if err != nil {
		return err
	}
	err = sharegroup.Configure(ctx, client, l.names.shared, map[string]string{
		sharegroup.OffsetReset:  "earliest",
		sharegroup.Isolation:    "read_committed",
		sharegroup.LockDuration: strconv.FormatInt(l.options.Lock.Milliseconds(), 10),
	})
	if err != nil {
		return err
	}
	for _, topic := range l.names.topics {
		l.recorder.Add(Event{Kind: Sharing, Group: l.names.shared, Topic: topic, Deliveries: limit})
	}
	return nil
}

// deliveryLimit asks how often the brokers deliver a record of a share group before they give it up.
func deliveryLimit(ctx context.Context, admin *kadm.Client) (int32, error) {
	versions, err := admin.ApiVersions(ctx)
	if err != nil {
		return 0, err
	}
	for _, broker := range versions {
		if _, known := broker.KeyMaxVersion(kmsg.ShareFetch.Int16()); broker.Err == nil && !known {
			return 0, errNoShareGroups
		}
	}
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return 0, err
	}
	described, err := admin.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	if err != nil {
		return 0, fmt.Errorf("ask for the delivery limit of share groups: %w", err)
	}
	for _, broker := range described {
		for _, config := range broker.Configs {
			if config.Key == "group.share.delivery.count.limit" {
				limit, err := strconv.ParseInt(config.MaybeValue(), 10, 32)
				return int32(limit), err
			}
		}
	}
	return 0, fmt.Errorf("%w: they have no group.share.delivery.count.limit", errNoShareGroups)
}

// share works as a worker of the share group. A slow one acknowledges its records long after their locks have ended.
func (l *Load) share(slow bool) func(ctx context.Context, process string) error {
	return func(ctx context.Context, process string) error {
		undertaker, err := l.client()
		if err != nil {
			return err
		}
		defer undertaker.Close()
		return l.sessions(ctx, process, func(name string, one *life) error {
			one.shares = true
			w := &worker{Load: l, life: one, slow: slow, random: l.random(name), results: map[partition]*ackResult{}}
			client, err := l.clientOf(one, kgo.ClientID(name), kgo.ShareGroup(l.names.shared), kgo.ConsumeTopics(l.names.topics...),
				kgo.MaxConcurrentFetches(0), kgo.ShareMaxRecords(50), kgo.ConnIdleTimeout(10*time.Minute),
				kgo.FetchMaxWait(min(l.pause(idleWait), l.options.Lock/5)),
				kgo.WithHooks(w), kgo.ShareAckCallback(w.answered))
			if err != nil {
				return err
			}
			for one.ctx.Err() == nil {
				w.work(one.ctx, client)
			}
			if one.body.Err() != nil && ctx.Err() == nil {
				burying, cancel := context.WithTimeout(ctx, answerTime)
				defer cancel()
				_ = sharegroup.Bury(burying, undertaker, l.names.shared, name) // else the group waits for its session to end
			}
			return nil
		})
	}
}

// A worker is one life of a worker of the share group.
type worker struct {
	*Load
	life   *life
	slow   bool
	random *rand.Rand

	mu      sync.Mutex // guards results: the client tells them while the worker waits
	results map[partition]*ackResult
}

// An ackResult is what brokers said to the acknowledgements of a partition, which may go out in several requests.
type ackResult struct {
	taken  bool  // some were
	failed error // the last one that was not
}

// OnFetchRecordBuffered is called when the client was given a record, which is locked from then on.
func (w *worker) OnFetchRecordBuffered(r *kgo.Record) {
	e := recordEvent(Take, w.life.name, true, r)
	e.Group, e.Deliveries = w.names.shared, r.DeliveryCount()
	e.Since, e.Within = int(w.life.asked.Load()), time.Until(r.AcquisitionDeadline())
	w.life.tell(e)
}

// answered is called with what the brokers say to acknowledgements.
func (w *worker) answered(_ *kgo.Client, results kgo.ShareAckResults) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range results {
		p := partition{r.Topic, r.Partition}
		if w.results[p] == nil {
			w.results[p] = new(ackResult)
		}
		if r.Err != nil {
			w.results[p].failed = r.Err
		} else {
			w.results[p].taken = true
		}
	}
}

// work takes a few records, and says what became of them.
func (w *worker) work(ctx context.Context, client *kgo.Client) {
	polling, cancel := context.WithTimeout(ctx, time.Second)
	records := client.PollFetches(polling).Records()
	cancel()
	if len(records) == 0 {
		return
	}
	if w.slow {
		w.eventually(ctx, 3*w.options.Lock, func(context.Context) bool { return w.calm.Load() })
	}
	w.mu.Lock()
	clear(w.results)
	w.mu.Unlock()
	var asked []Event
	for _, r := range records {
		how := w.judge(r)
		e := Event{
			Kind: Acknowledge, Process: w.life.name, Group: w.names.shared, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
			Deliveries: r.DeliveryCount(), Type: how.String(),
		}
		w.life.tell(e)
		asked = append(asked, e)
		r.Ack(how)
	}
	waiting, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if client.FlushAcks(waiting) != nil {
		return // nobody knows
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range asked {
		e.Kind = Acknowledged
		result := w.results[e.partition()]
		switch {
		case result == nil: // nobody said anything
			continue
		case !result.taken && errors.Is(result.failed, kerr.InvalidRecordState):
			e.Error = result.failed.Error()
		case result.failed != nil: // the broker may have taken it
			continue
		}
		w.recorder.Add(e)
	}
}

// judge decides what to do with a record.
func (w *worker) judge(r *kgo.Record) kgo.AckStatus {
	chance := w.random.IntN(100)
	switch {
	case strings.HasSuffix(string(r.Value), alwaysFails), chance < 5:
		return kgo.AckRelease
	case chance < 7:
		return kgo.AckReject
	}
	return kgo.AckAccept
}

// awaitShared waits until all committed records are acknowledged or given up, for as long as the group makes progress. What
// does not come shows in the history.
func (l *Load) awaitShared(ctx context.Context, client *kgo.Client, view []Event) {
	var written kadm.TopicsSet
	for i := range view {
		if !view[i].Control {
			written.Add(view[i].Topic, view[i].Partition)
		}
	}
	l.awaitNoLag(ctx, func(ctx context.Context) (lag int64, err error) {
		groups, err := kadm.NewClient(client).DescribeShareGroupOffsets(ctx, l.names.shared)
		if err != nil {
			return 0, err
		}
		offsets := groups[l.names.shared].Offsets
		written.Each(func(topic string, partition int32) {
			if offset, known := offsets.Lookup(topic, partition); known && offset.Lag >= 0 {
				lag += offset.Lag
			} else {
				lag++ // nothing was delivered yet
			}
		})
		return lag, errors.Join(groups.Error(), offsets.Error())
	})
}

// awaitNoLag waits until the lag is 0, for as long as it falls or workers get records. The latter alone is not enough: brokers
// also deliver transaction markers, one at a time near the delivery limit, and the client shows none of them to its worker.
func (l *Load) awaitNoLag(ctx context.Context, askLag func(context.Context) (int64, error)) {
	lowest := int64(math.MaxInt64)
	for ctx.Err() == nil {
		given, before := l.recorder.Tally().Shared, lowest
		l.eventually(ctx, l.options.Lock+patience, func(ctx context.Context) bool {
			if lag, err := askLag(ctx); err == nil {
				lowest = min(lowest, lag)
			}
			return lowest == 0
		})
		if lowest == 0 || lowest == before && l.recorder.Tally().Shared == given {
			return
		}
	}
}
