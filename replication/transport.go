package replication

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/replication/transport"
)

// links carries Raft's requests between nodes. A node that runs alone has none.
type links interface {
	// send sends a request to a group's replica on another node, and calls done once with the response. The request's
	// bytes may be reused when send returns.
	send(to int32, id PartitionID, generation uint32, request any, done func(response any, err error))
	// up returns a channel that is closed while the node can be reached. It returns nil if the node is unknown.
	up(to int32) <-chan struct{}
	// peer returns the link to another node, or nil if the node is unknown.
	peer(node int32) peer
	// contact returns the state of the last exchange with a node.
	contact(to int32) contact
}

// A peer is another node, as transport.Peer describes it.
type peer interface {
	Call(ctx context.Context, request []byte) ([]byte, error)
	Alive() bool
	LastContact() (age time.Duration, ever bool)
	Reaches(node int32) (alive, known bool)
}

// A contact describes a node's last exchange with another.
type contact struct {
	recent  bool      // it responded so recently that it cannot consider this node dead
	resumed time.Time // when it responded after a silence long enough for an election; zero if never
}

// groupTransport implements raft.Transport for one group. It adds the record bytes to appends, keeps followers from
// committing entries that were not compared, and records each follower's progress. Once the group's disk has failed, it
// sends nothing.
type groupTransport struct {
	id             PartitionID
	recovery       Recovery
	self           int32
	links          links
	store          *store
	logger         *slog.Logger
	onProgress     func()
	onNewTerm      func(term uint64) // called with another replica's term, if it is the highest so far
	term           func() uint64     // Raft's current term; set before anything is sent or received
	voters         func() []int32    // by Raft's newest configuration; set with term
	onInformant    func()            // called when a forgetful replica learns of another node to query
	isHeld         func() bool       // group.isHeld; nil if there is no group
	consumer       chan raft.RPC
	stop           chan struct{}
	staging        iomutex.Mutex // held while a snapshot is staged
	throttle       *throttle
	catchUpEntries uint64        // see Config
	markComplete   func()        // records in the slot that the log is complete again
	completing     iomutex.Mutex // held while markComplete runs

	// leads reports whether this replica is the leader in term, and node is a member. It is set with term.
	leads func(node int32, term uint64) bool
	// lastStored returns Raft's last index. The log may already show later entries, whose sync can still fail. It is set with term.
	lastStored func() uint64

	forgetful          atomic.Pointer[readmission] // nil while this replica is intact; see forgetful.go
	forgetfulFollowers atomic.Bool                 // a follower has reported that it is forgetful
	newestLeaderTerm   atomic.Uint64               // newest term in which a leader has sent a request
	prompt             bool                        // commits are sent to followers immediately
	newestTerm         atomic.Uint64               // newest term of another replica
	verifying          atomic.Bool                 // the followers are being asked to confirm this leader
	hasReaders         atomic.Bool                 // readers is not empty

	background tasks
	campaign   campaign
	elections  electionQueue
	quiesced   atomic.Int32  // number of appends that are held back
	committed  atomic.Uint64 // commit index, as far as this replica has applied it

	mu             sync.Mutex // guards the fields below
	leaderSince    time.Time  // start of this replica's term as leader
	followers      map[int32]followerProgress
	readers        map[int32]*followerReaders // the followers that hold a read lease
	informants     []int32                    // see addInformants
	followerOpened wakeup                     // a follower opened the group
	confirmation   wakeup                     // a follower responded in this leader's term
	unquiesced     wakeup                     // the appends that are held back must be sent
}

// maxQueuedRequests is the maximum number of requests that wait for Raft's main goroutine. A leader sends two appends
// and a heartbeat at a time.
const maxQueuedRequests = 64

var (
	_ raft.Transport   = (*groupTransport)(nil)
	_ raft.WithPreVote = (*groupTransport)(nil)
)

func newGroupTransport(
	id PartitionID, recovery Recovery, self int32, l links, s *store, th *throttle, onProgress func(), onNewTerm func(uint64),
) *groupTransport {
	return &groupTransport{
		id:         id,
		recovery:   recovery,
		self:       self,
		links:      l,
		store:      s,
		onProgress: onProgress,
		onNewTerm:  onNewTerm,
		staging:    iomutex.New(),
		completing: iomutex.New(),
		throttle:   th,
		consumer:   make(chan raft.RPC, maxQueuedRequests),
		stop:       make(chan struct{}),
		followers:  make(map[int32]followerProgress),
	}
}

// Consumer implements raft.Transport. It returns the channel from which Raft receives incoming requests.
func (t *groupTransport) Consumer() <-chan raft.RPC { return t.consumer }

// LocalAddr implements raft.Transport. It returns this node's id as text; the links resolve ids to network addresses.
func (t *groupTransport) LocalAddr() raft.ServerAddress { return serverAddress(t.self) }

// EncodePeer implements raft.Transport. It returns the binary name of the node id, as used in votes, or nil if id is not a node id.
func (t *groupTransport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte {
	node, ok := nodeOf(id)
	if !ok {
		return nil
	}
	return transport.CandidateName(node)
}

// DecodePeer implements raft.Transport. It converts a name from EncodePeer to the node's Raft address, or returns "" if
// the name is invalid.
func (t *groupTransport) DecodePeer(name []byte) raft.ServerAddress {
	node, ok := candidateNode(name)
	if !ok {
		return ""
	}
	return serverAddress(node)
}

// SetHeartbeatHandler implements raft.Transport and does nothing: heartbeats are queued with the other requests.
func (t *groupTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries implements raft.Transport. It sends entries with their record bytes to the follower id, and waits for
// the response. It may send fewer or more entries than requested, and then changes args, from which Raft computes its
// progress.
func (t *groupTransport) AppendEntries(
	id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	send := func() error { return t.appendOnce(id, args, resp) }
	return t.whenReachable(id, args.Term, send, func() bool {
		return isHeartbeat(args) || args.PrevLogEntry < t.store.log.Boundary().Index
	})
}

func (t *groupTransport) appendOnce(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	response, err := awaitResponse(t, func(done func(*raft.AppendEntriesResponse, error)) { t.sendAppend(id, args, done) })
	if err != nil {
		return err
	}
	*resp = *response
	if isHeartbeat(args) {
		t.signalFollowerOpened() // a follower that learns of its leader from a heartbeat sends no query
	} else if !resp.Success {
		resp.LastLog = min(resp.LastLog, t.nextProbe(id, args.PrevLogEntry))
	}
	return nil
}

func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return len(args.Entries) == 0 && args.PrevLogEntry == 0
}

// sendCommitIndex sends the commit index to those voters that hold all entries up to it, as the leader of term. The
// others get it once they do (see recordAppendResponse).
func (t *groupTransport) sendCommitIndex(term, commit uint64, voters []int32) {
	for _, v := range voters {
		if match := t.reportedProgress(v).match; v != t.self && match >= commit {
			t.sendCommitIndexTo(v, term, commit, match, func(bool) {})
		}
	}
}

// sendCommitIndexTo sends the commit index, as an append without entries, to a follower that holds all entries up to
// match. It calls done once, after it has recorded the response.
func (t *groupTransport) sendCommitIndexTo(node int32, term, commit, match uint64, done func(accepted bool)) {
	row, err := t.store.log.Row(match)
	if err != nil {
		done(false) // compacted, or truncated by a newer leader
		return
	}
	request := &raft.AppendEntriesRequest{
		RPCHeader: transport.RequestHeader(t.self), Term: term, PrevLogEntry: match, PrevLogTerm: row.Term, LeaderCommitIndex: commit,
	}
	sent := time.Now()
	sendRequest(t, serverID(node), request, func(response *raft.AppendEntriesResponse, err error) {
		t.recordAppendResult(serverID(node), request, response, sent, err)
		done(err == nil && response.Success)
	})
}

// sendAppend sends as many entries of args as fit, with their record bytes, and changes args to match. It records the
// response and passes it to done. A follower that lacks the log's last deleted entry (its boundary) is sent nothing.
// Instead the append is reported as rejected, so that Raft looks for the preceding entry, does not find it, and
// installs the boundary's snapshot.
func (t *groupTransport) sendAppend(id raft.ServerID, args *raft.AppendEntriesRequest, done func(*raft.AppendEntriesResponse, error)) {
	if len(args.Entries) == maxAppendEntries {
		t.extendAppend(id, args)
	}
	n := countBeforeBoundary(args.Entries)
	if n == 0 && len(args.Entries) > 0 {
		done(&raft.AppendEntriesResponse{Term: args.Term, LastLog: args.PrevLogEntry, NoRetryBackoff: true}, nil)
		return
	}
	args.Entries = args.Entries[:n]
	admitted, err := t.throttleAppend(id, args.Entries)
	if err != nil {
		done(nil, err)
		return
	}
	c := sendBuffers.Get().(*sendBuffer)
	defer c.release(args.Entries)
	n, err = t.store.loadBatches(args.Entries, c)
	if err != nil {
		admitted()
		done(nil, err)
		return
	}
	args.Entries = args.Entries[:n]
	sent := time.Now()
	var request any = args
	if len(args.Entries) == 0 && t.verifying.Load() {
		request = transport.Urgent{AppendEntriesRequest: args}
	}
	sendRequest(t, id, request, func(response *raft.AppendEntriesResponse, err error) {
		admitted()
		t.recordAppendResult(id, args, response, sent, err)
		done(response, err)
	})
}

// RequestPreVote implements raft.WithPreVote. It asks the server id whether it would grant a vote, and waits for the
// response. It fails without sending if this replica may not campaign.
func (t *groupTransport) RequestPreVote(
	id raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	t.campaign.end() // Raft's own timer has fired
	if err := t.checkCampaign(args.Term); err != nil {
		return err
	}
	return copyTo(resp)(request[raft.RequestPreVoteResponse](t, id, args))
}

// InstallSnapshot implements raft.Transport. It sends the snapshot of the log's boundary, read from data, to a follower
// that is behind it, and waits for the response.
func (t *groupTransport) InstallSnapshot(
	id raft.ServerID, _ raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	state, err := io.ReadAll(io.LimitReader(data, args.Size))
	if err != nil {
		return fmt.Errorf("read the boundary: %w", err)
	}
	send := func() error {
		response, err := request[raft.InstallSnapshotResponse](t, id, &transport.Install{InstallSnapshotRequest: *args, State: state})
		if err == nil {
			t.observeTerm(response.Term)
		}
		return copyTo(resp)(response, err)
	}
	return t.whenReachable(id, args.Term, send, func() bool {
		_, current, err := t.store.encodeSnapshot()
		return err != nil || !bytes.Equal(current, state)
	})
}

// TimeoutNow implements raft.Transport. It asks the follower id to start an election immediately, and waits for the response.
func (t *groupTransport) TimeoutNow(
	id raft.ServerID, _ raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return copyTo(resp)(request[raft.TimeoutNowResponse](t, id, args))
}

func serverID(node int32) raft.ServerID { return transport.ServerID(node) }

func serverAddress(node int32) raft.ServerAddress {
	return raft.ServerAddress(transport.ServerID(node))
}

func nodeOf(id raft.ServerID) (int32, bool) {
	n, err := strconv.ParseInt(string(id), 10, 32)
	return int32(n), err == nil
}
