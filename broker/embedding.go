package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file has what programs in the same process can do with a broker beyond Kafka's protocol.

// An Access is what a program in the same process needs to stand before the first listener
// of a broker, and to connect to it.
type Access struct {
	Server *tls.Config // accepts clients as the listener does; nil: without TLS
	// Client connects and logs in as the broker itself would: with username= and password= of
	// the listener's login module for PLAIN or SCRAM. User is empty if no module has them.
	Client auth.Client
}

// AsksLogin says whether a listener asks clients who they are, by a login or a certificate.
func (b *Broker) AsksLogin() bool {
	return slices.ContainsFunc(b.endpoints, (*endpoint).identifies)
}

// Access is how clients reach the first listener.
func (b *Broker) Access() Access {
	e, s := b.endpoints[0], b.settings()
	var a Access
	if usesTLS(e.protocol) {
		a.Server, a.Client.TLS = e.tls.Server(), e.tls.OwnClient()
	}
	if usesSASL(e.protocol) {
		own := auth.ForListener(s.values, e.name)
		a.Client.Mechanism, a.Client.User, a.Client.Password = ownLogin(own, e.sasl.Load().Mechanisms)
	}
	return a
}

// ownLogin finds the first offered mechanism whose login module has a user and a password. If there is none, it returns only the
// mechanism for which they should be set.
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

// A NewTopic is a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32             // 0: num.partitions
	Replicas   int16             // 0: default.replication.factor
	Configs    map[string]string // by the names of topic configs, such as cleanup.policy
}

// EnsureTopic creates a topic unless it exists, and waits as long as ctx lasts
// until its partitions have leaders. partitions 0 is num.partitions.
func (b *Broker) EnsureTopic(ctx context.Context, name string, partitions int32) error {
	return b.EnsureNewTopic(ctx, NewTopic{Name: name, Partitions: partitions})
}

// EnsureNewTopic does what EnsureTopic does, for a topic with replicas and configs of its own.
// A topic that exists stays as it is.
func (b *Broker) EnsureNewTopic(ctx context.Context, t NewTopic) error {
	if _, ok := b.image().Topic(t.Name); ok {
		return nil
	}
	return ignoreExists(b.makeTopic(ctx, cluster.TopicSpec{
		Name: t.Name, Partitions: cmp.Or(t.Partitions, -1), ReplicationFactor: cmp.Or(t.Replicas, -1), Configs: t.Configs,
	}))
}

// ExpireTransaction aborts the open transaction of a transactional id that this broker
// coordinates, as its timeout does.
//
// Errors: TransactionalIDNotFound, InvalidTxnState when none is open; NotCoordinator.
func (b *Broker) ExpireTransaction(ctx context.Context, transactionalID string) error {
	return b.txns.Expire(ctx, transactionalID)
}

// Leader is the broker that leads a partition, as far as this one knows; -1 for none.
func (b *Broker) Leader(ctx context.Context, topic string, partition int32) int32 {
	t, ok := b.topics.load().names[topic]
	if !ok || !t.has(partition) {
		return -1
	}
	return b.leaderOf(ctx, t, partition)
}

// A Replica is this broker's copy of a partition, for those who look into the
// broker. What it tells is as of the moment of the call, and no lock is held for it.
type Replica struct {
	p      *replication.Partition
	shares *share.Leader
}

// Replica finds what this broker holds of a partition. false: nothing.
func (b *Broker) Replica(topic string, partition int32) (Replica, bool) {
	p, err := b.partitionByName(topic, partition)
	return Replica{p, b.shares}, err == nil
}

// Leadership is the leader, as far as this replica knows, -1 for none, and since
// which epoch.
func (r Replica) Leadership() (leader, epoch int32) {
	l := r.p.Leadership()
	return l.Serving(), l.Epoch
}

// Ends are up to where the log is stable, committed and written.
func (r Replica) Ends() (lastStable, highWatermark, end int64) {
	view := viewOf(r.p)
	return view.LastStableOffset(), view.HighWatermark(), view.EndOffset()
}

// Read returns the stored batches from an offset on, also those that are not
// committed and may vanish: whole batches, of at most maxBytes together unless one alone is larger.
func (r Replica) Read(from int64, maxBytes int) ([]byte, error) {
	l := r.p.Log()
	raw, err := l.Read(nil, from, l.EndOffset(), maxBytes, true)
	if errors.Is(err, log.ErrOutOfRange) {
		return nil, nil // the log was cut since the caller knew it
	}
	return raw, err
}

// Window calls each for the newest batches of a producer, oldest first, with their sequence numbers and base offset.
// The partition recognizes a retry of these batches.
func (r Replica) Window(producerID int64, each func(sequence, lastSequence int32, base int64)) {
	for _, b := range r.p.Log().Window(producerID) {
		each(b.Sequence, b.LastSequence, b.BaseOffset)
	}
}

// Shared tells what has become of the records in a share group. The group is done with those before start, and has not delivered
// those behind the last range yet. known is false if this broker does not deliver the partition to the group now: nobody is in the
// group, or another broker leads.
//
// It calls each for the ranges between, in order. state is "available", "acquired", "acknowledged", "archiving" or "archived".
// member has the
// records until the given time, if they are acquired.
func (r Replica) Shared(
	group string, each func(first, last int64, state string, deliveries int16, member string, until time.Time),
) (start int64, known bool) {
	id := r.p.ID()
	start, ranges, known := r.shares.Records(delivery.Key{Group: group, Topic: id.TopicID, Partition: id.Partition})
	for _, one := range ranges {
		each(one.First, one.Last, one.State.String(), one.Deliveries, one.Member, one.Until)
	}
	return start, known
}
