package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/protocol/iomutex"
	"github.com/oncelog/oncelog/replication/transport"
)

// links carries Raft's requests between nodes. A node that is alone has none.
type links interface {
	// send sends a request to a group's replica on another node. done is called once with
	// the answer. The request's bytes may be used again when send returns.
	send(to int32, id PartitionID, generation uint32, request any, done func(answer any, err error))
	// up returns a channel that is closed while the node can be reached.
	up(to int32) <-chan struct{}
	// peer returns another node, or nil if it is not known.
	peer(node int32) peer
	// contact is what is known of the last exchange with a node.
	contact(to int32) contact
}

// A peer is another node, as transport.Peer describes it.
type peer interface {
	Call(ctx context.Context, request []byte) ([]byte, error)
	Alive() bool
	LastContact() (age time.Duration, ever bool)
	Reaches(node int32) (alive, known bool)
}

// A contact is what a node knows of its last exchange with another.
type contact struct {
	recent  bool      // it answered a request so lately that it cannot have given this node up
	resumed time.Time // when it answered after a silence in which others may have elected a leader; zero: never
}

// groupTransport is Raft's Transport of one group. It adds the record bytes to appends,
// keeps followers from committing what was not compared, and records how far each follower
// has come. Once the group's disk has failed, nothing leaves it.
type groupTransport struct {
	id           PartitionID
	recovery     Recovery
	self         int32
	links        links
	store        *store
	onProgress   func()
	onNewTerm    func(term uint64) // called with another replica's term, if it is newer than all before
	term         func() uint64     // Raft's current term; set before anything is sent or received
	countVoters  func() int        // by Raft's newest configuration; set with term
	onInformant  func()            // called when a forgetful replica has learned of another node to ask
	consumer     chan raft.RPC
	stop         chan struct{}
	staging      iomutex.Mutex // held while a snapshot is staged
	throttle     *throttle
	markComplete func()    // saves in the slot that the log is complete again
	completed    sync.Once // of markComplete

	forgetful          atomic.Pointer[readmission] // nil while this replica is intact; see forgetful.go
	forgetfulFollowers atomic.Bool                 // a follower has reported that it is forgetful
	newestLeaderTerm   atomic.Uint64               // newest term in which a leader has sent a request
	prompt             bool                        // followers are told of a commit at once
	newestTerm         atomic.Uint64               // newest term of another replica
	verifying          atomic.Bool                 // the followers are asked now whether they still have this leader
	hasReaders         atomic.Bool                 // readers is not empty

	background tasks
	campaign   campaign
	quiesced   atomic.Int32  // how many appends are held back
	committed  atomic.Uint64 // as this replica has applied it

	mu             sync.Mutex // guards the fields below
	leaderSince    time.Time  // start of this replica's term as leader
	followers      map[int32]followerProgress
	readers        map[int32]*followerReaders // the followers that hold a read lease
	informants     []int32                    // see addInformants
	followerOpened wakeup                     // a follower opened the group
	confirmation   wakeup                     // a follower answered in this leader's term
	unquiesced     wakeup                     // the appends that are held back must be sent
}

// maxInLine bounds the requests that wait for Raft's main goroutine. A leader sends two
// appends and a heartbeat at a time.
const maxInLine = 64

var (
	_ raft.Transport   = (*groupTransport)(nil)
	_ raft.WithPreVote = (*groupTransport)(nil)
)

func newGroupTransport(
	id PartitionID, past Recovery, self int32, l links, s *store, th *throttle, matched func(), see func(uint64),
) *groupTransport {
	return &groupTransport{
		id:         id,
		recovery:   past,
		self:       self,
		links:      l,
		store:      s,
		onProgress: matched,
		onNewTerm:  see,
		staging:    iomutex.New(),
		throttle:   th,
		consumer:   make(chan raft.RPC, maxInLine),
		stop:       make(chan struct{}),
		followers:  make(map[int32]followerProgress),
	}
}

// Consumer is where raft takes requests from.
func (t *groupTransport) Consumer() <-chan raft.RPC { return t.consumer }

// LocalAddr is the node's id as text; links find the address.
func (t *groupTransport) LocalAddr() raft.ServerAddress { return serverAddress(t.self) }

// EncodePeer names a node on a vote.
func (t *groupTransport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte {
	node, ok := nodeOf(id)
	if !ok {
		return nil
	}
	return transport.CandidateName(node)
}

// DecodePeer is the address of a node that a request names.
func (t *groupTransport) DecodePeer(name []byte) raft.ServerAddress {
	node, ok := candidateNode(name)
	if !ok {
		return ""
	}
	return serverAddress(node)
}

// SetHeartbeatHandler does nothing: heartbeats are queued with the other requests.
func (t *groupTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries sends entries with their bytes. It may send fewer than asked, and then
// shortens args: Raft measures its progress by them.
//
// If the follower's node cannot be reached, or has not opened the group, it waits. An
// error would make Raft back off for up to seconds, also after the follower is back.
func (t *groupTransport) AppendEntries(
	id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	for {
		if err := t.awaitReachable(id); err != nil {
			return err
		}
		arrived := t.nextFollowerOpened()
		err := t.appendOnce(id, args, resp)
		if !errors.Is(err, transport.ErrNotOpen) || t.awaitFollower(arrived) != nil {
			return err
		}
	}
}

func (t *groupTransport) appendOnce(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	answer, err := awaitAnswer(t, func(done func(*raft.AppendEntriesResponse, error)) { t.sendAppend(id, args, done) })
	if err == nil {
		*resp = *answer
	}
	return err
}

// awaitReachable waits until the follower's node can be reached.
func (t *groupTransport) awaitReachable(id raft.ServerID) error {
	node, ok := nodeOf(id)
	if !ok || t.links == nil {
		return errNoLink
	}
	up := t.links.up(node)
	select {
	case <-up:
		return nil
	default:
	}
	if err := t.awaitFollower(up); err != nil {
		return fmt.Errorf("node %d: %w", node, err)
	}
	return nil
}

// reachTimeout bounds the wait for a follower that cannot be reached.
const reachTimeout = 5 * time.Second

// awaitFollower waits for a channel that is closed when a follower can be reached.
func (t *groupTransport) awaitFollower(reached <-chan struct{}) error {
	late := time.NewTimer(reachTimeout)
	defer late.Stop()
	select {
	case <-reached:
		return nil
	case <-late.C:
		return errNoLink
	case <-t.stop:
		return errOffline
	}
}

// nextFollowerOpened returns a channel that is closed when a follower next opens the
// group.
func (t *groupTransport) nextFollowerOpened() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.followerOpened.next()
}

// signalFollowerOpened is called when a follower has opened the group.
func (t *groupTransport) signalFollowerOpened() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.followerOpened.signal()
}

// sendCommitIndex sends a commit index to the followers that hold everything up to it. The
// others get it once they hold that much (recordAppendAnswer).
func (t *groupTransport) sendCommitIndex(term, commit uint64, voters []int32) {
	for _, v := range voters {
		if match := t.lastAnswerOf(v).match; v != t.self && match >= commit {
			t.sendCommitIndexTo(v, term, commit, match, func(bool) {})
		}
	}
}

// sendCommitIndexTo sends a commit index to a follower that holds everything up to match.
// It calls done once, after it has recorded the response.
func (t *groupTransport) sendCommitIndexTo(node int32, term, commit, match uint64, done func(accepted bool)) {
	row, err := t.store.log.Row(match)
	if err != nil {
		done(false) // compacted, or cut off by a newer leader
		return
	}
	request := &raft.AppendEntriesRequest{
		RPCHeader: transport.RequestHeader(t.self), Term: term, PrevLogEntry: match, PrevLogTerm: row.Term, LeaderCommitIndex: commit,
	}
	sent := time.Now()
	sendRequest(t, serverID(node), request, func(answer *raft.AppendEntriesResponse, err error) {
		t.recordAppendResult(serverID(node), request, answer, sent, err)
		done(err == nil && answer.Success)
	})
}

// sendAppend sends entries with their bytes, as many as fit. A follower that lacks the
// boundary's own entry is sent nothing. Instead the append is reported as refused, so that
// Raft looks for the entry before it, does not find that, and installs the boundary's
// snapshot.
func (t *groupTransport) sendAppend(id raft.ServerID, args *raft.AppendEntriesRequest, done func(*raft.AppendEntriesResponse, error)) {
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
	sendRequest(t, id, request, func(answer *raft.AppendEntriesResponse, err error) {
		admitted()
		t.recordAppendResult(id, args, answer, sent, err)
		done(answer, err)
	})
}

// RequestPreVote asks whether a vote would be given.
func (t *groupTransport) RequestPreVote(
	id raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if err := t.checkCampaign(args.Term); err != nil {
		return err
	}
	return copyTo(resp)(request[raft.RequestPreVoteResponse](t, id, args))
}

// InstallSnapshot sends the boundary to a follower that is behind it.
func (t *groupTransport) InstallSnapshot(
	id raft.ServerID, _ raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	state, err := io.ReadAll(io.LimitReader(data, args.Size))
	if err != nil {
		return fmt.Errorf("read the boundary: %w", err)
	}
	answer, err := request[raft.InstallSnapshotResponse](t, id, &transport.Install{InstallSnapshotRequest: *args, State: state})
	if err == nil {
		t.observeTerm(answer.Term)
	}
	return copyTo(resp)(answer, err)
}

// TimeoutNow tells a follower to elect itself.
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
