package verify

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// Mishaps configures the faults that are injected into a load's clients and their requests. A zero field disables that fault.
type Mishaps struct {
	Lifetime time.Duration // average time until a client is killed; group members live longer
	Zombies  float64       // fraction of transactions that are frozen until another client has taken over, and then resume
	Late     float64       // fraction of a producer's requests that are sent again later, on another connection
	Lost     float64       // fraction of them whose response is lost, together with the connection
	Cut      float64       // fraction of them that arrive only in part, because the connection is cut
}

// The delays and timeouts of late copies and zombies.
const (
	copyWithin   = 4 * time.Second
	copyTime     = 5 * time.Second // until its response
	zombieWithin = time.Second     // after its successor has started
	zombieTime   = 10 * time.Second
)

// A clientSession is the lifetime of one Kafka client. The client works under its context, and is killed or frozen
// through its connections.
type clientSession struct {
	load      *Load
	name      string          // of the session
	ctx       context.Context // canceled when the client should leave, or is killed
	leave     context.CancelFunc
	body      context.Context // for the client's own goroutines; canceled when it is killed
	killed    context.CancelFunc
	timer     *time.Timer
	ending    sync.WaitGroup // waits for the timer's callback
	closing   iomutex.Mutex  // held while the client closes; guards closed
	closed    bool           // the client is closed
	kept      bool           // a zombie continues to use the session
	copies    bool           // its requests may be sent a second time
	shares    bool           // it is a share group worker, whose locks end with its connections
	fetchedAt atomic.Int64   // length of the history at its last ShareFetch

	mu     sync.Mutex // guards the fields below
	client *kgo.Client
	random *rand.Rand
	conns  map[net.Conn]struct{}
	frozen chan struct{} // closed by thaw; nil if not frozen
	dead   bool
}

// newSession returns the state for one lifetime, named session, of a client of the given process. If such clients are
// to be killed, it schedules the kill at a random time.
func (l *Load) newSession(ctx context.Context, process, session string) *clientSession {
	sess := &clientSession{load: l, name: session, random: l.random(session), conns: map[net.Conn]struct{}{}, closing: iomutex.New()}
	sess.ctx, sess.leave = context.WithCancel(ctx)
	sess.body, sess.killed = context.WithCancel(context.WithoutCancel(ctx))
	l.live.Store(sess, nil)
	if mean := l.lifetime(process); mean > 0 {
		sess.ending.Add(1)
		sess.timer = time.AfterFunc(time.Duration(sess.random.Int64N(int64(2*mean))), func() {
			defer sess.ending.Done()
			if !l.calm.Load() {
				sess.kill()
			}
		})
	}
	return sess
}

// lifetime returns the average time until a client of the process is killed, or 0 if it is never killed.
func (l *Load) lifetime(process string) time.Duration {
	if strings.HasPrefix(process, Upgrade) {
		return 0 // brokers remove a killed member of the new protocol after 45 s, unless they are configured otherwise
	}
	if strings.HasPrefix(process, Share) && process != slowWorker {
		return 3 * l.options.Mishaps.Lifetime // a new worker may get its partitions only with its second heartbeat, after 5 s
	}
	switch process {
	case "idempotent-0", slowWorker: // they are never killed
		return 0
	case "etl-0", "etl-1", "member-0", "member-1": // the group waits for a killed member's session to expire
		return 6 * l.options.Mishaps.Lifetime
	default:
		return l.options.Mishaps.Lifetime
	}
}

// setClient attaches the Kafka client to the session, which closes it when it ends.
func (sess *clientSession) setClient(client *kgo.Client) {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	sess.client = client
}

// close closes the session's Kafka client, if it has one. Further calls only wait for the first.
func (sess *clientSession) close() {
	sess.mu.Lock()
	client := sess.client
	sess.mu.Unlock()
	sess.closing.Lock()
	defer sess.closing.Unlock()
	if client != nil && !sess.closed {
		sess.closed = true
		client.Close()
	}
}

// leaveTime is how long a client may take to leave.
const leaveTime = time.Minute

// closeIfStuck starts a watchdog that closes the client if it is still working leaveTime after it was asked to leave:
// an idempotent producer waits forever for a partition without a leader. The caller must call stop when the work has
// ended.
func (sess *clientSession) closeIfStuck() (stop func()) {
	working, ended := context.WithCancel(context.Background())
	unwatch := context.AfterFunc(sess.ctx, func() {
		select {
		case <-working.Done():
		case <-time.After(leaveTime):
			sess.close()
		}
	})
	return func() {
		unwatch()
		ended()
	}
}

// end shuts the session down gracefully: it cancels any scheduled kill, closes the client, and cancels the session's contexts.
func (sess *clientSession) end() {
	if sess.timer != nil && sess.timer.Stop() {
		sess.ending.Done()
	}
	sess.close()
	sess.ending.Wait()
	sess.leave()
	sess.killed()
	sess.load.live.Delete(sess)
}

// kill stops the client as SIGKILL stops a process: it closes its connections abruptly, so that nothing more is sent,
// and records the event. It does nothing if the client is frozen or already dead.
func (sess *clientSession) kill() {
	sess.mu.Lock()
	if sess.dead || sess.frozen != nil {
		sess.mu.Unlock()
		return
	}
	sess.dead = true
	conns := sess.conns
	sess.conns = nil
	sess.load.recorder.Add(Event{Kind: Mishap, Process: sess.name, Value: ClientKill})
	sess.mu.Unlock()
	for c := range conns {
		_ = c.(*faultConn).Conn.Close() // this is the kill
	}
	sess.killed()
	sess.leave()
	sess.close() // sends nothing more; fails the calls that wait for a response
}

// killedAlready reports whether kill has marked the client as dead. Its connections are closed only a moment after that.
func (sess *clientSession) killedAlready() bool {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	return sess.dead
}

// record adds e to the history unless the client was killed, in which case other share consumers may already have
// received the same records.
func (sess *clientSession) record(e Event) {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	if !sess.dead {
		sess.load.recorder.Add(e)
	}
}

// freeze blocks all dials, reads and writes of the client until thaw is called.
func (sess *clientSession) freeze() {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	sess.frozen = make(chan struct{})
}

func (sess *clientSession) thaw() {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	close(sess.frozen)
	sess.frozen = nil
}

// awake blocks while the client is frozen, or until it is killed.
func (sess *clientSession) awake() {
	sess.mu.Lock()
	frozen := sess.frozen
	sess.mu.Unlock()
	if frozen != nil {
		select {
		case <-frozen:
		case <-sess.body.Done():
		}
	}
}

var errDead = errors.New("verify: this client was killed")

// dial wraps the dial function through, so that its connections belong to the session, which can block them, close them
// when the client is killed, and inject faults into their requests.
func (sess *clientSession) dial(through func(context.Context, string, string) (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		sess.awake()
		if sess.body.Err() != nil {
			return nil, errDead
		}
		c, err := through(ctx, network, address)
		if err != nil {
			return nil, err
		}
		mine := &faultConn{Conn: c, sess: sess, network: network, address: address}
		sess.mu.Lock()
		defer sess.mu.Unlock()
		if sess.dead {
			return nil, errors.Join(errDead, c.Close())
		}
		sess.conns[mine] = struct{}{}
		return mine, nil
	}
}

// Calm stops injecting faults into the clients, so that they eventually finish their work. Otherwise, on a busy
// machine, a pipeline's members may be killed as fast as its group admits them.
func (l *Load) Calm() { l.calm.Store(true) }

// shouldInject reports whether to inject a client fault: true with probability share, and always false after Calm.
func (sess *clientSession) shouldInject(share float64) bool {
	return !sess.load.calm.Load() && sess.chance(share)
}

// chance returns true with probability share. If share is 0, it draws no random number.
func (sess *clientSession) chance(share float64) bool {
	if share == 0 {
		return false
	}
	sess.mu.Lock()
	defer sess.mu.Unlock()
	return float64(sess.random.Uint32()) < share*(1<<32)
}

func (sess *clientSession) upTo(d time.Duration) time.Duration {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	return time.Duration(sess.random.Int64N(int64(d)))
}

// A faultConn is one connection of a client, on which faults are injected.
type faultConn struct {
	net.Conn
	sess             *clientSession
	network, address string
	mu               sync.Mutex // guards the fields below
	deaf             bool       // the next response is dropped, and the connection closed
}

// keyed lists the API keys that a cut, a late copy or a lost response may hit: Produce, AddPartitionsToTxn,
// AddOffsetsToTxn, EndTxn, TxnOffsetCommit, ShareAcknowledge.
var keyed = []uint16{0, 24, 25, 26, 28, 79}

const shareFetch = 78

// Write sends b, which franz-go passes as one whole request. For produce, transaction and share acknowledgement
// requests, it may at random cut the connection midway, schedule a delayed duplicate, or arrange to drop the response.
// It blocks while the client is frozen, and fails once it is killed.
func (w *faultConn) Write(b []byte) (int, error) {
	w.sess.awake()
	if w.sess.killedAlready() { // otherwise it could acknowledge a record that is missing from the history
		return 0, errDead
	}
	if len(b) >= 8 && binary.BigEndian.Uint16(b[4:]) == shareFetch {
		w.sess.fetchedAt.Store(int64(w.sess.load.recorder.Now()))
	}
	if len(b) < 8 || int(binary.BigEndian.Uint32(b)) != len(b)-4 || !slices.Contains(keyed, binary.BigEndian.Uint16(b[4:])) {
		return w.Conn.Write(b)
	}
	m := w.sess.load.options.Mishaps
	if w.sess.shouldInject(m.Cut) {
		w.sess.load.recorder.Add(Event{Kind: Mishap, Process: w.sess.name, Value: Cut})
		n, err := w.Conn.Write(b[:len(b)/2])
		return n, errors.Join(io.ErrClosedPipe, err, w.Conn.Close())
	}
	n, err := w.Conn.Write(b)
	if err != nil {
		return n, err
	}
	if w.sess.copies && w.sess.shouldInject(m.Late) {
		w.sess.load.copyLater(w, slices.Clone(b), w.sess.upTo(copyWithin))
	}
	if w.sess.shouldInject(m.Lost) {
		w.sess.load.recorder.Add(Event{Kind: Mishap, Process: w.sess.name, Value: LostAnswer})
		w.mu.Lock()
		w.deaf = true
		w.mu.Unlock()
	}
	return n, nil
}

func (w *faultConn) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	w.sess.awake()
	w.mu.Lock()
	deaf := w.deaf
	w.mu.Unlock()
	if deaf && err == nil {
		return 0, errors.Join(io.ErrUnexpectedEOF, w.Conn.Close())
	}
	return n, err
}

func (w *faultConn) Close() error {
	if w.sess.shares {
		w.sess.load.recorder.Add(Event{Kind: Disconnect, Process: w.sess.name})
	}
	w.sess.mu.Lock()
	delete(w.sess.conns, w)
	w.sess.mu.Unlock()
	return w.Conn.Close()
}

// copyLater resends request on a new connection after a delay, like a network that delivers a duplicate late. If a
// response arrives, it records a late-copy event and discards the response.
func (l *Load) copyLater(w *faultConn, request []byte, after time.Duration) {
	came := Event{Kind: Mishap, Value: LateCopy, Process: w.sess.name, Since: l.recorder.Now(), Request: kmsg.NameForKey(int16(binary.BigEndian.Uint16(request[4:])))}
	l.copies.Go(func() {
		<-time.After(after)
		ctx, cancel := context.WithTimeout(context.Background(), copyTime)
		defer cancel()
		c, err := l.options.Dial(ctx, w.network, w.address)
		if err != nil {
			return // the broker is down, so the copy is lost
		}
		defer c.Close()
		deadline, _ := ctx.Deadline()
		if c.SetDeadline(deadline) != nil {
			return
		}
		if _, err := c.Write(request); err != nil {
			return
		}
		if _, err := io.ReadFull(c, make([]byte, 4)); err == nil {
			l.recorder.Add(came)
		}
	})
}
