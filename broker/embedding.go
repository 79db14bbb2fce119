package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/transient"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// An Access holds what a program in the same process needs to act as a proxy for a broker's first listener, and to
// connect to that listener.
type Access struct {
	Server *tls.Config // accepts clients as the listener does; nil without TLS
	// Client connects and logs in as the broker itself would: with username= and password= of the listener's login module
	// for PLAIN or SCRAM. Its User is empty if no module has them.
	Client auth.Client
}

// AsksLogin implements [Broker.AsksLogin].
func (b *core) AsksLogin() bool {
	return b.endpoints.AnyIdentifies()
}

// Access implements [Broker.Access].
func (b *core) Access() Access {
	e, s := b.endpoints.At(0), b.settings()
	var a Access
	if settings.UsesTLS(e.Protocol) {
		a.Server, a.Client.TLS = e.TLS.Server(), e.TLS.OwnClient()
	}
	if settings.UsesSASL(e.Protocol) {
		own := auth.ForListener(s.Values, e.Name)
		a.Client.Mechanism, a.Client.User, a.Client.Password = ownLogin(own, e.Mechanisms())
	}
	return a
}

// ownLogin returns the first of PLAIN, SCRAM-SHA-512 and SCRAM-SHA-256 that is offered and whose login module has a
// user and a password, with these credentials. If there is none, it returns only the mechanism for which they should be
// set.
func ownLogin(s auth.Settings, offered []string) (mechanism, user, password string) {
	for _, name := range []string{auth.Plain, auth.ScramSHA512, auth.ScramSHA256} {
		if !slices.Contains(offered, name) {
			continue
		}
		if user, password = auth.OwnLogin(s, name); user != "" && password != "" {
			return name, user, password
		}
		mechanism = cmp.Or(mechanism, name)
	}
	return cmp.Or(mechanism, offered[0]), "", ""
}

// A NewTopic describes a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32             // 0 means num.partitions
	Replicas   int16             // 0 means default.replication.factor
	Configs    map[string]string // topic configs by name, such as cleanup.policy
}

// EnsureTopic implements [Broker.EnsureTopic].
func (b *core) EnsureTopic(ctx context.Context, name string, partitions int32) error {
	return b.EnsureNewTopic(ctx, NewTopic{Name: name, Partitions: partitions})
}

// EnsureNewTopic implements [Broker.EnsureNewTopic].
func (b *core) EnsureNewTopic(ctx context.Context, t NewTopic) error {
	if _, ok := b.image().Topic(t.Name); ok {
		return nil
	}
	return ignoreExists(b.createNewTopic(ctx, t))
}

// createNewTopic creates t, and waits until it is served. It returns TOPIC_ALREADY_EXISTS if another has this name.
func (b *core) createNewTopic(ctx context.Context, t NewTopic) error {
	spec := cluster.TopicSpec{
		Name: t.Name, Partitions: cmp.Or(t.Partitions, -1), ReplicationFactor: cmp.Or(t.Replicas, -1), Configs: t.Configs,
	}
	var made cluster.Topic
	isRetry := false
	err := b.retryChange(ctx, func() (err error) {
		made, err = b.addTopic(ctx, spec, nil)
		if isRetry && errors.Is(err, kerr.TopicAlreadyExists) { // an earlier attempt may have created it, so it has no leaders yet
			made, err = b.knownTopic(t.Name)
		}
		isRetry = true
		return err
	})
	if err != nil {
		return err
	}
	return b.awaitCreated(ctx, made)
}

// knownTopic returns a topic that the controller has, or a retriable error if this broker has not learned of it yet.
func (b *core) knownTopic(name string) (cluster.Topic, error) {
	if t, ok := b.image().Topic(name); ok {
		return *t, nil
	}
	return cluster.Topic{}, fmt.Errorf("topic %s was created, but this broker has not learned of it yet: %w", name, kerr.RequestTimedOut)
}

// retryChange repeats a change of the metadata as transient.Retry does, unless the broker is closed.
func (b *core) retryChange(ctx context.Context, change func() error) error {
	retriable := func(err error) bool {
		select {
		case <-b.life.closed:
			return false
		default:
			return transient.Is(err)
		}
	}
	err := transient.RetryIf(ctx, retriable, change)
	if retriable(err) && ctx.Err() == nil {
		return fmt.Errorf("the cluster has no working controller; check that a majority of its brokers is running: %w", err)
	}
	return err
}

// ExpireTransaction implements [Broker.ExpireTransaction].
func (b *core) ExpireTransaction(ctx context.Context, transactionalID string) error {
	return b.txns.Expire(ctx, transactionalID)
}

// Leader implements [Broker.Leader].
func (b *core) Leader(ctx context.Context, topic string, partition int32) int32 {
	t, ok := b.topics.load().names[topic]
	if !ok || !t.has(partition) {
		return -1
	}
	return b.leaderOf(ctx, t, partition)
}

// A replica implements Replica.
type replica struct {
	p      *replication.Partition
	shares *share.Leader
}

// Replica implements [Broker.Replica].
func (b *core) Replica(topic string, partition int32) (Replica, bool) {
	p, err := b.partitionByName(topic, partition)
	return Replica{replica{p, b.shares}}, err == nil
}

// Leadership implements [Replica.Leadership].
func (r replica) Leadership() (leader, epoch int32) {
	l := r.p.Leadership()
	return l.Serving(), l.Epoch
}

// Ends implements [Replica.Ends].
func (r replica) Ends() (lastStable, highWatermark, end int64) {
	view := viewOf(r.p)
	return view.LastStableOffset(), view.HighWatermark(), view.EndOffset()
}

// Read implements [Replica.Read].
func (r replica) Read(from int64, maxBytes int) ([]byte, error) {
	l := r.p.Log()
	raw, err := l.Read(nil, from, l.EndOffset(), maxBytes, true)
	if errors.Is(err, log.ErrOutOfRange) {
		return nil, nil // the log was truncated since the caller got the offset
	}
	return raw, err
}

// Window implements [Replica.Window].
func (r replica) Window(producerID int64, each func(sequence, lastSequence int32, base int64)) {
	for _, b := range r.p.Log().Window(producerID) {
		each(b.Sequence, b.LastSequence, b.BaseOffset)
	}
}

// Shared implements [Replica.Shared].
func (r replica) Shared(
	group string, each func(first, last int64, state string, deliveries int16, member string, until time.Time),
) (start int64, known bool) {
	id := r.p.ID()
	start, ranges, known := r.shares.Records(delivery.Key{Group: group, Topic: id.TopicID, Partition: id.Partition})
	for _, one := range ranges {
		each(one.First, one.Last, one.State.String(), one.Deliveries, one.Member, one.Until)
	}
	return start, known
}
