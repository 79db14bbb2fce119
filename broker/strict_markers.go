package broker

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// markerDelay is how long after the response to EndTxn the strict mode lets the markers be written.
const markerDelay = 100 * time.Millisecond

// lateMarkers holds back the markers of the transactions that clients have just ended. It is safe for concurrent use.
type lateMarkers struct {
	due sync.Map // by transactional id, a channel that is closed when the markers may be written
}

// await blocks while the markers of a transactional id are held back, or until ctx is done.
//
// The producer's next requests call it too. The coordinator waits about as long for markers as the mode delays them, so these
// requests would otherwise get CONCURRENT_TRANSACTIONS by chance.
func (l *lateMarkers) await(ctx context.Context, transactionalID string) {
	if due, ok := l.due.Load(transactionalID); ok {
		select {
		case <-due.(chan struct{}):
		case <-ctx.Done():
		}
	}
}

// holdFunc is the type of Config.HoldTransaction.
type holdFunc = func(ctx context.Context, transactionalID, topic string, partition int32)

// before returns a function for Config.HoldTransaction that waits until the markers are due, and then calls hold, which may be nil.
func (l *lateMarkers) before(hold holdFunc) holdFunc {
	return func(ctx context.Context, transactionalID, topic string, partition int32) {
		if topic != "" {
			l.await(ctx, transactionalID)
		}
		if hold != nil {
			hold(ctx, transactionalID, topic, partition)
		}
	}
}

// endTxn delays the markers of the transaction that the request ends. Those of a transaction that the coordinator aborts are not late.
func (m *strictMode) endTxn(ctx context.Context, req *kmsg.EndTxnRequest, resp *kmsg.EndTxnResponse) error {
	m.markers.await(ctx, req.TransactionalID)
	if isOwnTool(ctx) {
		return m.b.endTxn(ctx, req, resp)
	}
	due, delay := make(chan struct{}), time.Duration(0)
	m.markers.due.Store(req.TransactionalID, due) // first, because the coordinator starts the markers before it responds
	defer func() {
		time.AfterFunc(delay, func() {
			m.markers.due.CompareAndDelete(req.TransactionalID, due)
			close(due)
		})
	}()
	err := m.b.endTxn(ctx, req, resp)
	if err == nil {
		delay = markerDelay
	}
	return err
}

func (m *strictMode) addPartitionsToTxn(ctx context.Context, req *kmsg.AddPartitionsToTxnRequest, resp *kmsg.AddPartitionsToTxnResponse) error {
	m.markers.await(ctx, req.TransactionalID)
	return m.b.addPartitionsToTxn(ctx, req, resp)
}

func (m *strictMode) addOffsetsToTxn(ctx context.Context, req *kmsg.AddOffsetsToTxnRequest, resp *kmsg.AddOffsetsToTxnResponse) error {
	m.markers.await(ctx, req.TransactionalID)
	return m.b.addOffsetsToTxn(ctx, req, resp)
}
