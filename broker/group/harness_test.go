package group

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// A world is a coordinator of one in-memory partition, inside a synctest bubble.
type world struct {
	t      *testing.T
	c      *Coordinator
	p      *shardtest.Partition
	topics *topics
	config Config
}

// verifyAny is a VerifyFunc that lets any transaction commit offsets.
func verifyAny(_ context.Context, req *kmsg.TxnOffsetCommitRequest, _ int32, guard func(int64) shard.Guard) (shard.Guard, error) {
	return guard(req.ProducerID), nil
}

// bubble runs f in a synctest bubble, with a new group coordinator that has the given config and leads one in-memory
// partition of __consumer_offsets.
func bubble(t *testing.T, config Config, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, p: shardtest.New(), topics: newTopics(), config: config}
		w.config.Partitions = func() int32 { return 1 }
		w.config.Topics = w.topics
		if w.config.Verify == nil {
			w.config.Verify = verifyAny
		}
		w.start()
		defer func() { w.c.Close() }()
		f(w)
	})
}

// start creates a group coordinator that leads the test's partition of __consumer_offsets and replays its existing log.
func (w *world) start() {
	w.t.Helper()
	c, err := New(w.config)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := c.Lead(0, w.p); err != nil {
		w.t.Fatal(err)
	}
	w.c = c
}

// restart closes the coordinator and replays the log into a new one.
func (w *world) restart() {
	w.t.Helper()
	w.c.Close()
	w.start()
}

// settle waits until every other goroutine of the synctest bubble is blocked.
func (w *world) settle() { synctest.Wait() }

// A topics is the cluster metadata of a test. The topic "orders" has three partitions.
type topics struct {
	mu         sync.Mutex
	partitions int32
	ids        map[string][16]byte
	dead       map[[16]byte]bool
}

func newTopics() *topics {
	return &topics{partitions: 3, ids: map[string][16]byte{"orders": {1}, "other": {2}}, dead: map[[16]byte]bool{}}
}

func (t *topics) ByName(name string) ([16]byte, int32, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	id, ok := t.ids[name]
	return id, t.partitions, ok
}

func (t *topics) ByID(id [16]byte) (string, int32, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, have := range t.ids {
		if have == id {
			return name, t.partitions, true
		}
	}
	return "", 0, false
}

func (t *topics) Deleted(id [16]byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.dead[id]
}

// recreate deletes a topic and creates it again with the same name and a new id.
func (t *topics) recreate(name string, id [16]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dead[t.ids[name]] = true
	t.ids[name] = id
}

func (t *topics) forgetDeletions() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.dead)
}

// A client is one consumer as the broker sees it.
type client struct {
	reason     *string // for joining and leaving
	w          *world
	connection context.Context
	version    int16 // of JoinGroup
	group      string
	id         string // member id
	instance   *string
	generation int32
	session    time.Duration
	rebalance  time.Duration
	protocols  []string // in order of preference
	topic      string   // subscribed
	leader     bool
	members    []string // from the leader's JoinGroup response
	skip       bool
	kind, name *string                // protocol type and protocol to send in SyncGroup; nil for none
	gives      func(id string) []byte // returns the assignment that a leader gives a member
}

func (w *world) client() *client {
	return &client{
		w: w, connection: context.Background(), version: 9, group: "g", generation: -1, topic: "orders", protocols: []string{"range"},
		session: 10 * time.Second, rebalance: 30 * time.Second, kind: new("consumer"), name: new("range"),
		gives: func(id string) []byte { return []byte("for " + id) },
	}
}

func (w *world) static(instance string) *client {
	c := w.client()
	c.instance = &instance
	return c
}

// subscription encodes a ConsumerProtocolSubscription v0 for topic.
func subscription(topic string) []byte {
	m := kmsg.NewConsumerMemberMetadata()
	m.Topics = []string{topic}
	return m.AppendTo(nil)
}

// A result delivers the error of an asynchronous request, or nil for success.
type result <-chan *kerr.Error

// later runs f in a new goroutine, and returns a channel that delivers its result.
func later(f func() *kerr.Error) result {
	ch := make(chan *kerr.Error, 1)
	go func() { ch <- f() }()
	return ch
}

// errOf converts an error code to an error, or to nil for 0.
func errOf(code int16) *kerr.Error {
	if code == 0 {
		return nil
	}
	return kerr.TypedErrorForCode(code)
}

// join sends JoinGroup and, as a client would, repeats it after MEMBER_ID_REQUIRED.
func (c *client) join() *kerr.Error {
	err := c.joinOnce()
	if err == kerr.MemberIDRequired {
		err = c.joinOnce()
	}
	return err
}

func (c *client) joinOnce() *kerr.Error {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version = c.version
	req.Group = c.group
	req.MemberID = c.id
	req.InstanceID = c.instance
	req.ProtocolType = "consumer"
	req.Reason = c.reason
	req.SessionTimeoutMillis = int32(c.session.Milliseconds())
	req.RebalanceTimeoutMillis = int32(c.rebalance.Milliseconds())
	for _, name := range c.protocols {
		p := kmsg.NewJoinGroupRequestProtocol()
		p.Name, p.Metadata = name, subscription(c.topic)
		req.Protocols = append(req.Protocols, p)
	}
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Version = c.version
	if err := c.w.c.JoinGroup(c.connection, ClientInfo{"app", "/10.0.0.1"}, req, resp); err != nil {
		c.w.t.Error(err)
	}
	if resp.Version != c.version {
		c.w.t.Errorf("version of the answer: %d", resp.Version)
	}
	if resp.MemberID != "" {
		c.id = resp.MemberID
	}
	if resp.ErrorCode == 0 {
		c.generation = resp.Generation
		c.leader = resp.LeaderID == c.id
		c.skip = resp.SkipAssignment
		c.name = resp.Protocol
		c.members = nil
		for _, m := range resp.Members {
			c.members = append(c.members, m.MemberID)
		}
	}
	return errOf(resp.ErrorCode)
}

// sync sends SyncGroup, and returns the member's assignment. A leader assigns each member the result of c.gives.
func (c *client) sync() (assignment string, err *kerr.Error) {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version = 5
	req.Group = c.group
	req.MemberID = c.id
	req.InstanceID = c.instance
	req.Generation = c.generation
	req.ProtocolType, req.Protocol = c.kind, c.name
	if c.leader && !c.skip {
		for _, id := range c.members {
			a := kmsg.NewSyncGroupRequestGroupAssignment()
			a.MemberID, a.MemberAssignment = id, c.gives(id)
			req.GroupAssignment = append(req.GroupAssignment, a)
		}
	}
	resp := kmsg.NewPtrSyncGroupResponse()
	if err := c.w.c.SyncGroup(c.connection, req, resp); err != nil {
		c.w.t.Error(err)
	}
	return string(resp.MemberAssignment), errOf(resp.ErrorCode)
}

// enter sends JoinGroup and SyncGroup, and returns the first error. It fails the test if the client gets another
// assignment than c.gives specifies.
func (c *client) enter() *kerr.Error {
	if err := c.join(); err != nil {
		return err
	}
	got, err := c.sync()
	if err == nil && !c.skip && got != string(c.gives(c.id)) {
		c.w.t.Errorf("assignment of %s: %q", c.id, got)
	}
	return err
}

func (c *client) heartbeat() *kerr.Error {
	req, resp := kmsg.NewPtrHeartbeatRequest(), kmsg.NewPtrHeartbeatResponse()
	req.Version = 4
	req.Group = c.group
	req.MemberID = c.id
	req.InstanceID = c.instance
	req.Generation = c.generation
	if err := c.w.c.Heartbeat(c.connection, req, resp); err != nil {
		c.w.t.Error(err)
	}
	return errOf(resp.ErrorCode)
}

func (c *client) leave() *kerr.Error {
	req, resp := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewPtrLeaveGroupResponse()
	req.Version, req.Group = 5, c.group
	m := kmsg.NewLeaveGroupRequestMember()
	m.MemberID, m.InstanceID = c.id, c.instance
	m.Reason = c.reason
	req.Members = append(req.Members, m)
	if err := c.w.c.LeaveGroup(context.Background(), req, resp); err != nil {
		c.w.t.Error(err)
	}
	if resp.ErrorCode != 0 {
		return errOf(resp.ErrorCode)
	}
	return errOf(resp.Members[0].ErrorCode)
}

// commit sends an OffsetCommit of offset for partition index of the topic "orders", and returns the partition's error.
func (c *client) commit(index int32, offset int64) *kerr.Error {
	req, resp := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewPtrOffsetCommitResponse()
	req.Version = 9
	req.Group = c.group
	req.MemberID = c.id
	req.InstanceID = c.instance
	req.Generation = c.generation
	t, p := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	t.Topic = "orders"
	p.Partition = index
	p.Offset = offset
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	if err := c.w.c.OffsetCommit(context.Background(), req, resp); err != nil {
		c.w.t.Error(err)
	}
	return errOf(resp.Topics[0].Partitions[0].ErrorCode)
}

// commitInTxn sends a TxnOffsetCommit v5 of offset for partition index of the topic "orders" in a producer's
// transaction, and returns the partition's error.
func (c *client) commitInTxn(producerID int64, epoch int16, index int32, offset int64) *kerr.Error {
	return c.commitInTxnAt(5, producerID, epoch, index, offset)
}

// commitInTxnAt sends a TxnOffsetCommit with the given version, of offset for partition index of the topic "orders",
// and returns the partition's error.
func (c *client) commitInTxnAt(version int16, producerID int64, epoch int16, index int32, offset int64) *kerr.Error {
	req, resp := kmsg.NewPtrTxnOffsetCommitRequest(), kmsg.NewPtrTxnOffsetCommitResponse()
	req.Version = version
	req.TransactionalID = "tx"
	req.Group = c.group
	req.ProducerID = producerID
	req.ProducerEpoch = epoch
	req.MemberID = c.id
	req.InstanceID = c.instance
	req.Generation = c.generation
	t, p := kmsg.NewTxnOffsetCommitRequestTopic(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
	t.Topic = "orders"
	p.Partition = index
	p.Offset = offset
	if version >= 6 {
		t.Topic, t.TopicID = "", c.w.topics.ids["orders"]
	}
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	if err := c.w.c.TxnOffsetCommit(context.Background(), req, resp); err != nil {
		c.w.t.Error(err)
	}
	return errOf(resp.Topics[0].Partitions[0].ErrorCode)
}

// mark ends a producer's transaction by appending a commit or abort marker to the partition of __consumer_offsets, as
// the transaction coordinator does.
func (w *world) mark(producerID int64, epoch int16, commit bool) {
	w.p.Put(record.NewMarker(producerID, epoch, record.Control{Commit: commit}, time.Now().UnixMilli()))
}

// fetch returns a group's committed offset for partition index of the topic "orders", and the error of the OffsetFetch.
// stable sets RequireStable.
func (w *world) fetch(group string, index int32, stable bool) (int64, *kerr.Error) {
	w.t.Helper()
	req, resp := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewPtrOffsetFetchResponse()
	req.Version, req.RequireStable = 9, stable
	g, t := kmsg.NewOffsetFetchRequestGroup(), kmsg.NewOffsetFetchRequestGroupTopic()
	g.Group = group
	t.Topic = "orders"
	t.Partitions = []int32{index}
	g.Topics = append(g.Topics, t)
	req.Groups = append(req.Groups, g)
	if err := w.c.OffsetFetch(context.Background(), req, resp); err != nil {
		w.t.Error(err)
	}
	if code := resp.Groups[0].ErrorCode; code != 0 {
		return 0, errOf(code)
	}
	p := resp.Groups[0].Topics[0].Partitions[0]
	return p.Offset, errOf(p.ErrorCode)
}

// wantFetch fails the test unless an OffsetFetch of group for partition index of the topic "orders" returns offset and
// err. stable sets RequireStable.
func (w *world) wantFetch(group string, index int32, stable bool, offset int64, err *kerr.Error) {
	w.t.Helper()
	if got, gotErr := w.fetch(group, index, stable); got != offset || gotErr != err {
		w.t.Errorf("fetch %s/%d stable=%v: got %d, %v, want %d, %v", group, index, stable, got, gotErr, offset, err)
	}
}

// describe returns the group's entry in a DescribeGroups v6 response.
func (w *world) describe(group string) kmsg.DescribeGroupsResponseGroup {
	req, resp := kmsg.NewPtrDescribeGroupsRequest(), kmsg.NewPtrDescribeGroupsResponse()
	req.Version, req.Groups = 6, []string{group}
	if err := w.c.DescribeGroups(context.Background(), req, resp); err != nil {
		w.t.Error(err)
	}
	return resp.Groups[0]
}

// wantState fails the test unless the classic group "g" has the given state and number of members.
func (w *world) wantState(state State, members int) {
	w.t.Helper()
	g := w.describe("g")
	if g.State != state.String() || len(g.Members) != members {
		w.t.Errorf("group is %s with %d members, want %v with %d", g.State, len(g.Members), state, members)
	}
}

// want fails the test unless the protocol error got is want. what labels the failure.
func want(t *testing.T, what string, got, want *kerr.Error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// wantResult waits for the asynchronous request a, and fails the test unless its error is wanted. what labels the failure.
func wantResult(t *testing.T, what string, a result, wanted *kerr.Error) {
	t.Helper()
	want(t, what, <-a, wanted)
}

// wantNone waits until all goroutines are blocked, and fails the test if the asynchronous request a has completed.
func wantNone(t *testing.T, what string, a result) {
	t.Helper()
	synctest.Wait()
	select {
	case err := <-a:
		t.Errorf("%s: answered early: %v", what, err)
	default:
	}
}

// stable makes the clients join and sync concurrently, so that they form one stable generation. It fails the test if
// one of them gets an error.
func (w *world) stable(clients ...*client) {
	w.t.Helper()
	results := make([]result, len(clients))
	for i, c := range clients {
		results[i] = later(c.enter)
	}
	for i, a := range results {
		wantResult(w.t, fmt.Sprintf("client %d enters", i), a, nil)
	}
}

// beat sends a heartbeat from each client, in order, once a second for the duration d.
func beat(d time.Duration, clients ...*client) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(time.Second)
		for _, c := range clients {
			c.heartbeat()
		}
	}
}
