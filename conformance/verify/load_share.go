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
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/internal/sharegroup"
)

// sharers is the number of workers in the share group.
const sharers = 10

// slowWorker is the worker that holds records longer than its locks last. It is never killed, because a broker releases
// the locks of a dead worker immediately.
const slowWorker = Share + "-0"

// idleWait is short because a worker fetches from one broker after the other, so a broker without records delays the
// rest. At any pace, a round of five brokers must take less time than a lock lasts.
const idleWait = 50 * time.Millisecond

// alwaysFails is the value suffix of the records, one in a hundred, that fail at every delivery and are given up.
const alwaysFails = "13"

// errNoShareGroups indicates that the brokers lack the features that the workload share needs.
var errNoShareGroups = errors.New("the brokers do not support share groups")

// startSharing configures the share group, with a dead-letter topic if the brokers support one, and records a Sharing
// event for each topic.
func (l *Load) startSharing(ctx context.Context) error {
	client, err := l.client()
	if err != nil {
		return err
	}
	defer client.Close()
	support, err := describeShareSupport(ctx, kadm.NewClient(client))
	if err != nil {
		return err
	}
	settings := map[string]string{
		sharegroup.OffsetReset:  "earliest",
		sharegroup.Isolation:    "read_committed",
		sharegroup.LockDuration: strconv.FormatInt(l.options.Lock.Milliseconds(), 10),
	}
	if support.deadLetters && !l.options.NoDeadLetters {
		l.names.deadLetters = support.deadLetterPrefix + l.names.base
		enabled := map[string]*string{"errors.deadletterqueue.group.enable": new("true")}
		if err := l.createTopics(ctx, enabled, l.names.deadLetters); err != nil {
			return err
		}
		settings["errors.deadletterqueue.topic.name"] = l.names.deadLetters
		settings["errors.deadletterqueue.copy.record.enable"] = "true"
	}
	if err := sharegroup.Configure(ctx, client, l.names.shared, settings); err != nil {
		return err
	}
	for _, topic := range l.names.topics {
		l.recorder.Add(Event{Kind: Sharing, Group: l.names.shared, Topic: topic, Deliveries: support.limit, To: l.names.deadLetters})
	}
	return nil
}

// shareSupport describes what the brokers offer to share groups.
type shareSupport struct {
	limit            int32  // how often they deliver a record before giving it up
	deadLetters      bool   // they write dead-letter topics (KIP-1191)
	deadLetterPrefix string // the name of such a topic must begin with it
}

// describeShareSupport reads the brokers' features and settings. The error wraps errNoShareGroups if they do not
// support share groups.
func describeShareSupport(ctx context.Context, admin *kadm.Client) (support shareSupport, err error) {
	versions, err := admin.ApiVersions(ctx)
	if err != nil {
		return support, err
	}
	for _, broker := range versions {
		if broker.Err != nil {
			continue
		}
		if _, known := broker.KeyMaxVersion(kmsg.ShareFetch.Int16()); !known {
			return support, errNoShareGroups
		}
		for _, feature := range broker.Raw().FinalizedFeatures {
			if feature.Name == "share.version" && feature.MaxVersionLevel >= 2 {
				support.deadLetters = true
			}
		}
	}
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return support, err
	}
	described, err := admin.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	if err != nil {
		return support, fmt.Errorf("ask for the delivery limit of share groups: %w", err)
	}
	settings := map[string]string{}
	for _, broker := range described {
		for _, config := range broker.Configs {
			settings[config.Key] = config.MaybeValue()
		}
	}
	text, known := settings["group.share.delivery.count.limit"]
	if !known {
		return support, fmt.Errorf("%w: they have no group.share.delivery.count.limit", errNoShareGroups)
	}
	limit, err := strconv.ParseInt(text, 10, 32)
	support.limit, support.deadLetterPrefix = int32(limit), settings["errors.deadletterqueue.topic.name.prefix"]
	return support, err
}

// share returns a function that consumes and acknowledges records as a member of the share group until its context is
// done. If slow is set, it releases them long after their locks have expired.
func (l *Load) share(slow bool) func(ctx context.Context, process string) error {
	return func(ctx context.Context, process string) error {
		admin, err := l.client()
		if err != nil {
			return err
		}
		defer admin.Close()
		return l.sessions(ctx, process, func(name string, sess *clientSession) error {
			sess.shares = true
			w := &worker{Load: l, sess: sess, slow: slow, random: l.random(name), results: map[partition]*ackResult{}}
			clientID := checkers.VerifyWorker(name)
			client, err := l.clientOf(sess, kgo.ClientID(clientID), kgo.ShareGroup(l.names.shared), kgo.ConsumeTopics(l.names.topics...),
				kgo.MaxConcurrentFetches(0), kgo.ShareMaxRecords(50), kgo.ConnIdleTimeout(10*time.Minute),
				kgo.FetchMaxWait(min(l.pause(idleWait), l.options.Lock/5)),
				kgo.WithHooks(w), kgo.ShareAckCallback(w.onAckResults))
			if err != nil {
				return err
			}
			for sess.ctx.Err() == nil && !w.needsNewClient() {
				w.work(sess.ctx, client)
			}
			if sess.body.Err() != nil && ctx.Err() == nil {
				burying, cancel := context.WithTimeout(ctx, requestTimeout)
				defer cancel()
				_ = sharegroup.Bury(burying, admin, l.names.shared, clientID) // otherwise the group waits for its session to expire
			}
			return nil
		})
	}
}

// A worker is one session of a share group worker.
type worker struct {
	*Load
	sess   *clientSession
	slow   bool
	random *rand.Rand

	fetchedFromSeed atomic.Bool // see needsNewClient

	mu      sync.Mutex // guards results, which the client's callback writes while the worker waits
	results map[partition]*ackResult
}

// An ackResult summarizes the responses to the acknowledgements of one partition, which may be sent in several requests.
type ackResult struct {
	taken  bool  // some succeeded
	failed error // the last failure
}

// OnFetchRecordBuffered is a franz-go hook that records a Take event when the client receives a record, which is locked
// for it from then on.
func (w *worker) OnFetchRecordBuffered(r *kgo.Record) {
	e := recordEvent(Take, w.sess.name, true, r)
	e.Group, e.Deliveries = w.names.shared, r.DeliveryCount()
	e.Since, e.Within = int(w.sess.fetchedAt.Load()), time.Until(r.AcquisitionDeadline())
	w.sess.record(e)
}

// OnBrokerWrite is a franz-go hook that notes a ShareFetch to a seed broker, which has a negative node id.
func (w *worker) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.ShareFetch.Int16() && broker.NodeID < 0 {
		w.fetchedFromSeed.Store(true)
	}
}

// needsNewClient reports whether the faults are over, and the client may have stopped fetching some of its partitions.
//
// franz-go 1.22.4 fetches partitions without a known leader from a seed broker, in a second share session. That replaces
// the member's first session on the same broker. If their epochs happen to be equal, the client does not notice, and
// the records that it never requests would be reported as lost.
func (w *worker) needsNewClient() bool { return w.calm.Load() && w.fetchedFromSeed.Load() }

// onAckResults is the franz-go callback for the responses to acknowledgements. It stores each partition's result in w.results.
func (w *worker) onAckResults(_ *kgo.Client, results kgo.ShareAckResults) {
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

// work polls the share group once, acknowledges each record, usually with accept but sometimes with release or reject,
// and records the acknowledgements and their responses in the history.
func (w *worker) work(ctx context.Context, client *kgo.Client) {
	polling, cancel := context.WithTimeout(ctx, time.Second)
	records := client.PollFetches(polling).Records()
	cancel()
	if len(records) == 0 {
		return
	}
	late := w.slow && !w.calm.Load()
	if late {
		w.eventually(ctx, 3*w.options.Lock, func(context.Context) bool { return w.calm.Load() })
	}
	w.mu.Lock()
	clear(w.results)
	w.mu.Unlock()
	var asked []Event
	for _, r := range records {
		how := w.chooseAck(r, late)
		e := Event{
			Kind: Acknowledge, Process: w.sess.name, Group: w.names.shared, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
			Deliveries: r.DeliveryCount(), Type: how.String(),
		}
		w.sess.record(e)
		asked = append(asked, e)
		r.Ack(how)
	}
	waiting, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if client.FlushAcks(waiting) != nil {
		return // the result is unknown
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range asked {
		e.Kind = Acknowledged
		result := w.results[e.partition()]
		switch {
		case result == nil: // there was no response
			continue
		case !result.taken && errors.Is(result.failed, kerr.InvalidRecordState):
			e.Error = result.failed.Error()
		case result.failed != nil: // the broker may have applied it
			continue
		}
		w.recorder.Add(e)
	}
}

// chooseAck returns the share group acknowledgement type for r: release if its value marks it as always failing,
// otherwise accept, or at random a release (5%) or reject (2%).
//
// A late worker, whose locks have expired, always releases. If the broker lost the record at the expiry, it would confirm
// a late acceptance. While brokers have faults, the checks cannot tell that from a lock that a paused broker still kept.
func (w *worker) chooseAck(r *kgo.Record, late bool) kgo.AckStatus {
	chance := w.random.IntN(100)
	switch {
	case late, strings.HasSuffix(string(r.Value), alwaysFails), chance < 5:
		return kgo.AckRelease
	case chance < 7:
		return kgo.AckReject
	}
	return kgo.AckAccept
}

// awaitShared waits until the share group has no lag in the partitions that have records in view, the final
// read_committed read. It gives up silently when the group stops making progress; the history then shows what is
// missing.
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

// awaitNoLag polls getLag until it returns 0, and gives up once the share group's lag stops falling and its consumers
// receive no records. Received records alone do not show progress: brokers also deliver transaction markers, one at a
// time near the delivery limit, and the client hides them.
func (l *Load) awaitNoLag(ctx context.Context, getLag func(context.Context) (int64, error)) {
	lowest := int64(math.MaxInt64)
	for ctx.Err() == nil {
		given, before := l.recorder.Tally().Shared, lowest
		l.eventually(ctx, l.options.Lock+waitTime, func(ctx context.Context) bool {
			if lag, err := getLag(ctx); err == nil {
				lowest = min(lowest, lag)
			}
			return lowest == 0
		})
		if lowest == 0 || lowest == before && l.recorder.Tally().Shared == given {
			return
		}
	}
}
