package broker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

const (
	// markerDelay is how long after the response to EndTxn the strict mode lets the markers be written.
	markerDelay = 100 * time.Millisecond
	// markerWriteTime is how much longer oncelog's own tools wait for them. A fault can hold them back, and a retry has none.
	markerWriteTime = 200 * time.Millisecond
	// completeTime is how long they wait after the markers, while the coordinator completes the transaction.
	completeTime = 10 * time.Millisecond
)

// A lateTxn is a transaction that a client has just ended.
type lateTxn struct {
	client     string
	isLate     atomic.Bool     // its request has succeeded
	due        context.Context // done when the markers may be written
	written    context.Context // done when they are, or after markerWriteTime
	setWritten context.CancelFunc
}

// lateMarkers holds back the markers of such transactions. It is safe for concurrent use.
type lateMarkers struct {
	txns sync.Map // *lateTxn by transactional id, until it is written
}

// hold holds back the markers of a transactional id until release has been called, and its delay has passed.
func (l *lateMarkers) hold(transactionalID, client string) (release func(delay time.Duration)) {
	t := &lateTxn{client: client}
	due, setDue := context.WithCancel(context.Background())
	t.due = due
	t.written, t.setWritten = context.WithCancel(context.Background())
	l.txns.Store(transactionalID, t)
	context.AfterFunc(t.written, func() { l.txns.CompareAndDelete(transactionalID, t) })
	return func(delay time.Duration) {
		t.isLate.Store(delay > 0)
		time.AfterFunc(delay, setDue)
		time.AfterFunc(delay+markerWriteTime, t.setWritten)
	}
}

// heldFor returns the transaction of an id if its markers are held back now, and otherwise nil.
func (l *lateMarkers) heldFor(transactionalID string) *lateTxn {
	if found, ok := l.txns.Load(transactionalID); ok {
		if t := found.(*lateTxn); t.isLate.Load() && t.due.Err() == nil {
			return t
		}
	}
	return nil
}

// await blocks while the markers of a transactional id are held back, or until ctx is done.
//
// The producer's next requests call it too. The coordinator waits about as long for markers as the mode delays them, so these
// requests would otherwise get CONCURRENT_TRANSACTIONS by chance.
func (l *lateMarkers) await(ctx context.Context, transactionalID string) {
	if t, ok := l.txns.Load(transactionalID); ok {
		awaitEither(ctx, t.(*lateTxn).due)
	}
}

// awaitAll blocks until the markers that are held back now are written, or until ctx is done.
func (l *lateMarkers) awaitAll(ctx context.Context) {
	var all []*lateTxn
	for _, t := range l.txns.Range {
		all = append(all, t.(*lateTxn))
	}
	for _, t := range all {
		awaitEither(ctx, t.written)
	}
}

func awaitEither(a, b context.Context) {
	select {
	case <-a.Done():
	case <-b.Done():
	}
}

// holdFunc is the type of Config.HoldTransaction.
type holdFunc = func(ctx context.Context, transactionalID, topic string, partition int32)

// before returns a function for Config.HoldTransaction that waits until the markers are due, and then calls hold, which may be nil.
func (l *lateMarkers) before(hold holdFunc) holdFunc {
	return func(ctx context.Context, transactionalID, topic string, partition int32) {
		if topic != "" {
			l.await(ctx, transactionalID)
		} else if t, ok := l.txns.Load(transactionalID); ok && t.(*lateTxn).due.Err() != nil {
			time.AfterFunc(completeTime, t.(*lateTxn).setWritten)
		}
		if hold != nil {
			hold(ctx, transactionalID, topic, partition)
		}
	}
}

// endTxn delays the markers of the transaction that the request ends. Those of a transaction that the coordinator aborts are not late.
func (m *strictMode) endTxn(ctx context.Context, req *kmsg.EndTxnRequest, resp *kmsg.EndTxnResponse) error {
	m.awaitOwnMarkers(ctx, req.TransactionalID)
	if isOwnTool(ctx) {
		return m.b.endTxn(ctx, req, resp)
	}
	// This comes first, because the coordinator starts the markers before it responds.
	release := m.markers.hold(req.TransactionalID, protocol.RequestFrom(ctx).ClientName())
	delay := time.Duration(0)
	defer func() { release(delay) }()
	err := m.b.endTxn(ctx, req, resp)
	if err == nil {
		delay = markerDelay
		m.announceHeld(ctx, req.TransactionalID)
	}
	return err
}

// awaitForOwnTool blocks a request of one of oncelog's tools until the late markers of all running brokers are written.
func (m *strictMode) awaitForOwnTool(ctx context.Context) {
	if isOwnTool(ctx) {
		ctx, cancel := context.WithTimeout(ctx, remoteStateTimeout) // an EndTxn can take long
		defer cancel()
		m.b.notifyPeers(ctx, peerLateMarkers, "late markers", struct{}{})
		m.markers.awaitAll(ctx)
	}
}

// afterMarkers returns a handler that calls awaitForOwnTool, and then handle.
func afterMarkers[Q, R any](m *strictMode, handle func(context.Context, Q, R) error) func(context.Context, Q, R) error {
	return func(ctx context.Context, req Q, resp R) error {
		m.awaitForOwnTool(ctx)
		return handle(ctx, req, resp)
	}
}

func (m *strictMode) addPartitionsToTxn(ctx context.Context, req *kmsg.AddPartitionsToTxnRequest, resp *kmsg.AddPartitionsToTxnResponse) error {
	m.awaitOwnMarkers(ctx, req.TransactionalID)
	return m.b.addPartitionsToTxn(ctx, req, resp)
}

func (m *strictMode) addOffsetsToTxn(ctx context.Context, req *kmsg.AddOffsetsToTxnRequest, resp *kmsg.AddOffsetsToTxnResponse) error {
	m.awaitOwnMarkers(ctx, req.TransactionalID)
	return m.b.addOffsetsToTxn(ctx, req, resp)
}
