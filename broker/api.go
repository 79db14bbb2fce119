package broker

import (
	"context"
	"net"
	"net/http"
	"time"

	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Broker is one running Kafka broker.
type Broker struct{ core brokerAPI }

// Open starts a broker and returns once it is listening. ctx limits only the startup.
//
// Errors: ErrConfig for invalid settings, which are reported together; a data directory that another process has locked
// or that a newer release wrote; a listener that cannot be opened.
func Open(ctx context.Context, cfg Config) (*Broker, error) {
	b, err := openCore(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Broker{b}, nil
}

// Close stops the broker. In a cluster, it first transfers its leaderships, and refers connected
// clients to the new leaders for up to 1.5 s. It then stops accepting connections, ends waiting
// requests, and lets requests in progress finish until ctx is done. Further calls do nothing.
func (b *Broker) Close(ctx context.Context) error { return b.core.Close(ctx) }

// Addr returns the address of the first listener, with the port that it is actually bound to.
func (b *Broker) Addr() net.Addr { return b.core.Addr() }

// NodeID returns the broker's id (node.id).
func (b *Broker) NodeID() int32 { return b.core.NodeID() }

// ClusterID returns the id of the cluster.
func (b *Broker) ClusterID() string { return b.core.ClusterID() }

// Events returns the ring buffer that records this broker's events, or nil if it records none.
func (b *Broker) Events() *event.Ring { return b.core.Events() }

// Handler returns an HTTP handler for GET /metrics, /healthz (the process responds) and /readyz (a Produce request would succeed).
func (b *Broker) Handler() http.Handler { return b.core.Handler() }

// Ready reports whether a Produce request would succeed: the broker is running, and the metadata and every partition
// with a local replica have a leader that serves requests.
func (b *Broker) Ready() bool { return b.core.Ready() }

// MetadataOffset returns the offset up to which this broker has applied the cluster metadata.
func (b *Broker) MetadataOffset() int64 { return b.core.MetadataOffset() }

// WaitReady blocks until this broker has applied the metadata up to the offset upTo, such as another broker's
// MetadataOffset, and each partition that it holds has a leader.
func (b *Broker) WaitReady(ctx context.Context, upTo int64) error {
	return b.core.WaitReady(ctx, upTo)
}

// WaitReaches blocks until another broker responds to this one, as after a partition of the network.
// It returns an error when ctx ends, or after about a minute.
func (b *Broker) WaitReaches(ctx context.Context, node int32) error {
	return b.core.WaitReaches(ctx, node)
}

// Unregister removes the broker with the given node id from the cluster. That broker must hold no replicas.
//
// Errors: BROKER_ID_NOT_REGISTERED, INVALID_REQUEST, NOT_CONTROLLER.
func (b *Broker) Unregister(ctx context.Context, node int32) error {
	return b.core.Unregister(ctx, node)
}

// AsksLogin reports whether any listener authenticates its clients, with SASL or a client certificate.
func (b *Broker) AsksLogin() bool { return b.core.AsksLogin() }

// Access returns the TLS configuration and the credentials for the broker's first listener.
func (b *Broker) Access() Access { return b.core.Access() }

// SetPassword sets a user's password for SCRAM-SHA-256 and SCRAM-SHA-512, creating the user if necessary.
func (b *Broker) SetPassword(ctx context.Context, user, password string) error {
	return b.core.SetPassword(ctx, user, password)
}

// AddUser creates a user's credential for one SCRAM mechanism. It does nothing if the user already has a credential for
// that mechanism.
func (b *Broker) AddUser(ctx context.Context, mechanism, user, password string, iterations int32) error {
	return b.core.AddUser(ctx, mechanism, user, password, iterations)
}

// AddHashedUser creates a user's credential for one SCRAM mechanism from a salted password and its salt. It does
// nothing if the user already has a credential for that mechanism.
func (b *Broker) AddHashedUser(ctx context.Context, mechanism, user string, salt, salted []byte, iterations int32) error {
	return b.core.AddHashedUser(ctx, mechanism, user, salt, salted, iterations)
}

// EnsureTopic creates a topic unless it exists, and waits until the new partitions have leaders or ctx is done. If
// partitions is 0, num.partitions applies.
func (b *Broker) EnsureTopic(ctx context.Context, name string, partitions int32) error {
	return b.core.EnsureTopic(ctx, name, partitions)
}

// EnsureNewTopic creates the topic that t describes unless it exists, and waits until the new partitions have leaders
// or ctx is done. An existing topic is not changed. While the cluster has no working controller, it retries for about a minute.
func (b *Broker) EnsureNewTopic(ctx context.Context, t NewTopic) error {
	return b.core.EnsureNewTopic(ctx, t)
}

// Leader returns the id of the broker that leads a partition, as far as this broker knows, or -1 if there is none.
func (b *Broker) Leader(ctx context.Context, topic string, partition int32) int32 {
	return b.core.Leader(ctx, topic, partition)
}

// ExpireTransaction aborts the open transaction of a transactional id as if it had timed out. This broker must be the
// id's coordinator.
//
// Errors: TransactionalIDNotFound; InvalidTxnState if no transaction is open; NotCoordinator.
func (b *Broker) ExpireTransaction(ctx context.Context, transactionalID string) error {
	return b.core.ExpireTransaction(ctx, transactionalID)
}

// Clear deletes the records of all topics, for use between two tests that share a running application. Topics, settings,
// schemas, groups, members, producers and committed offsets stay, and the offsets of new records continue the old ones.
//
// Each partition is deleted up to its last committed record, also in a compacted topic. The markers and the aborted
// records after it stay, so the offset of a group that has read everything is still in range. An open transaction stays
// whole, with all that follows it. Internal topics, _schemas and the changelogs of a running Kafka Streams application
// are not cleared. The deletion survives a crash, and the start offset of a share group follows it.
//
// Clear returns a note for each group whose connected members had not committed the deleted records, and for each open
// transaction. It waits at most 30 s for partitions without a leader.
//
// Errors: ErrResetDisabled; ErrClosed; LEADER_NOT_AVAILABLE, with the name of the partition.
func (b *Broker) Clear(ctx context.Context) (notes []string, err error) {
	return b.core.Clear(ctx)
}

// ResetAllowed reports whether Reset and Clear are enabled (oncelog.reset.enable).
func (b *Broker) ResetAllowed() bool { return b.core.ResetAllowed() }

// Reset returns the cluster to the state of a new one while clients stay connected, for use between two tests. It
// deletes all topics, including the internal ones, so no group, transaction or producer state remains. Dynamic broker
// configs, quotas, transaction.version and share.version return to their values at the first start.
//
// Producer ids are not reused, so an old producer cannot be mistaken for a new one. If a leader has changed, later
// partitions begin above all earlier leader epochs. Clients get the errors that Kafka returns for a deleted topic, and
// members of groups get UNKNOWN_MEMBER_ID. Requests that still wait on a connection which its client has closed
// are discarded.
//
// Reset returns once no running broker serves the old data. Files are removed afterwards.
//
// Errors: ErrResetDisabled; ErrClosed; NOT_CONTROLLER if no majority of the brokers is running.
func (b *Broker) Reset(ctx context.Context) error { return b.core.Reset(ctx) }

// ResetWithTopics is like Reset, and then creates the topics as EnsureNewTopic does. Call it within WhileClientsWait, or a
// client can create them first.
func (b *Broker) ResetWithTopics(ctx context.Context, topics []NewTopic) error {
	return b.core.ResetWithTopics(ctx, topics)
}

// CheckAfterReset returns an error if the broker's own client (see Access) could not create these topics after a Reset,
// or could not write to them. For the coordinators' topics, only the name is used. index is the position in topics that
// the error is about, or -1.
func (b *Broker) CheckAfterReset(ctx context.Context, rules TopicRules, topics []NewTopic) (index int, err error) {
	return b.core.CheckAfterReset(ctx, rules, topics)
}

// WhileClientsWait calls do with a new client id. Until do returns, but for at most 30 s, all running brokers serve
// only clients with this id, and the requests of other clients wait. A broker that loses contact with this one serves
// all clients again.
//
// Errors: that of do; or that of a broker that cannot hold its clients, in which case do is not called.
func (b *Broker) WhileClientsWait(ctx context.Context, do func(ctx context.Context, clientID string) error) error {
	return b.core.WhileClientsWait(ctx, do)
}

// ClockAhead returns how far PassTime has moved the cluster's clock ahead of real time.
func (b *Broker) ClockAhead() time.Duration { return b.core.ClockAhead() }

// PassTime moves the clock of the whole cluster forward by d, and returns when all running brokers have done the work
// that is then due: records, offsets, transactions, transactional ids and producer ids expire as if the time had
// passed. Live members of groups do not expire. Records that clients write afterwards count as new. Reset sets the
// clock back.
//
// If several transactions time out, all count as aborted at the latest of their timeouts. An abort
// marker can reach a replica just before the move does; that replica then forgets the producer
// early, by at most the transaction's timeout. If the move removes a group's last member, the
// retention of its offsets counts from the end of that member's session, and the next move or the
// next regular check deletes them.
//
// Errors: ErrClosed; INVALID_REQUEST if d is too long; NOT_CONTROLLER if no majority of the brokers is running.
func (b *Broker) PassTime(ctx context.Context, d time.Duration) error {
	return b.core.PassTime(ctx, d)
}

// ExchangeSchemas lets a schema registry in this process read records of the topic _schemas and append its own. It
// forwards the request to the topic's leader, which may be another broker. The first append creates the topic.
//
// Errors: COORDINATOR_NOT_AVAILABLE if no leader responded in time. The records may have been stored nevertheless.
func (b *Broker) ExchangeSchemas(ctx context.Context, r registrystore.Request) (registrystore.Answer, error) {
	return b.core.ExchangeSchemas(ctx, r)
}

// AdmitToSchemas returns an error unless the HTTP request r may read the schemas or, if change is set, modify them. The
// sender authenticates as clients of the first listener do: with a user name and a password (Basic), a token (Bearer)
// or a certificate. It needs the permission to read or write the topic _schemas.
//
// Errors: SASL_AUTHENTICATION_FAILED, TOPIC_AUTHORIZATION_FAILED.
func (b *Broker) AdmitToSchemas(r *http.Request, change bool) error {
	return b.core.AdmitToSchemas(r, change)
}

// Replica returns this broker's replica of a partition, and reports whether it has one.
func (b *Broker) Replica(topic string, partition int32) (Replica, bool) {
	return b.core.Replica(topic, partition)
}

// A Replica gives read access to this broker's copy of a partition, for tools that inspect the broker. Its methods
// return the state at the time of the call, and it holds no lock.
type Replica struct{ replica replicaAPI }

// Leadership returns the partition's leader as this replica knows it, or -1 if there is none, and the leader epoch.
func (r Replica) Leadership() (leader, epoch int32) { return r.replica.Leadership() }

// Ends returns the replica's last stable offset, high watermark and log end offset.
func (r Replica) Ends() (lastStable, highWatermark, end int64) { return r.replica.Ends() }

// Read returns the stored batches from offset from on, including uncommitted ones that may still be truncated. It
// returns whole batches of at most maxBytes in total, unless the first alone is larger. An offset out of range yields
// nil and no error.
func (r Replica) Read(from int64, maxBytes int) ([]byte, error) {
	return r.replica.Read(from, maxBytes)
}

// Window calls each for the newest batches of a producer, oldest first, with their sequence numbers and base offset.
// The partition recognizes a retry of these batches.
func (r Replica) Window(producerID int64, each func(sequence, lastSequence int32, base int64)) {
	r.replica.Window(producerID, each)
}

// Shared reports the delivery state of the partition's records in a share group. The group has finished all records
// before start, and has not yet delivered those after the last range. known is false if this broker does not currently
// deliver the partition to the group, because the group has no members or another broker is the leader.
//
// It calls each for every range of records from start on, in order. state is "available", "acquired", "acknowledged",
// "archiving" or "archived". For acquired records, member holds the lock, which expires at until.
func (r Replica) Shared(
	group string, each func(first, last int64, state string, deliveries int16, member string, until time.Time),
) (start int64, known bool) {
	return r.replica.Shared(group, each)
}

// brokerAPI hides a *core from the compiler. In each package that mentions a type, the compiler instantiates the methods of all
// generic types that it reaches through fields and signatures, also unexported ones. Each edit of a user's test would pay for that.
type brokerAPI interface {
	Close(ctx context.Context) error
	Addr() net.Addr
	NodeID() int32
	ClusterID() string
	Events() *event.Ring
	Handler() http.Handler
	Ready() bool
	MetadataOffset() int64
	WaitReady(ctx context.Context, upTo int64) error
	WaitReaches(ctx context.Context, node int32) error
	Unregister(ctx context.Context, node int32) error
	AsksLogin() bool
	Access() Access
	SetPassword(ctx context.Context, user, password string) error
	AddUser(ctx context.Context, mechanism, user, password string, iterations int32) error
	AddHashedUser(ctx context.Context, mechanism, user string, salt, salted []byte, iterations int32) error
	EnsureTopic(ctx context.Context, name string, partitions int32) error
	EnsureNewTopic(ctx context.Context, t NewTopic) error
	Leader(ctx context.Context, topic string, partition int32) int32
	ExpireTransaction(ctx context.Context, transactionalID string) error
	Clear(ctx context.Context) (notes []string, err error)
	ResetAllowed() bool
	Reset(ctx context.Context) error
	ResetWithTopics(ctx context.Context, topics []NewTopic) error
	CheckAfterReset(ctx context.Context, rules TopicRules, topics []NewTopic) (index int, err error)
	WhileClientsWait(ctx context.Context, do func(ctx context.Context, clientID string) error) error
	ClockAhead() time.Duration
	PassTime(ctx context.Context, d time.Duration) error
	ExchangeSchemas(ctx context.Context, r registrystore.Request) (registrystore.Answer, error)
	AdmitToSchemas(r *http.Request, change bool) error
	Replica(topic string, partition int32) (Replica, bool)
}

// replicaAPI hides a replica, as brokerAPI hides a core.
type replicaAPI interface {
	Leadership() (leader, epoch int32)
	Ends() (lastStable, highWatermark, end int64)
	Read(from int64, maxBytes int) ([]byte, error)
	Window(producerID int64, each func(sequence, lastSequence int32, base int64))
	Shared(
		group string, each func(first, last int64, state string, deliveries int16, member string, until time.Time),
	) (start int64, known bool)
}
