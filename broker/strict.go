package broker

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/protocol"
)

// The strict mode (oncelog.strict) shows every time what Apache Kafka shows only sometimes. It wraps the handlers, and stores
// nothing (decision 0610). This file selects the handlers, and has the coordinators that are not ready.
//
// The delay of the first rebalance needs no code: in the mode, dev and brokertest leave its setting at Kafka's default.
// For share groups, newGroups makes the coordinator take its steps in Kafka's order.
//
// A wrapper that only hid a share group's assignment would leave it in the description, and the
// first member would still get all partitions. oncelog's own clients are not exempt from the orders
// and the cut batches, because they must work with Kafka too.

// A strictMode holds the state of the strict mode of one broker. It is safe for concurrent use.
type strictMode struct {
	b       *core
	topics  lateTopics
	markers lateMarkers
	held    heldPlaces

	foundCoordinator, gaveProducerID atomic.Bool // a client has sent the first such request

	// outcomes maps the *protocol.Request in progress that the mode has made fail to the protocol.Outcome for its event.
	outcomes sync.Map
}

// startStrictMode turns the mode on. Open calls it before it starts the coordinators.
func (b *core) startStrictMode() {
	b.strict = &strictMode{b: b}
	b.cfg.HoldTransaction = b.strict.markers.before(b.cfg.HoldTransaction)
	b.logger.Info("the strict mode is on: clients meet Kafka's races in every run", "guide", strictmode.Guide)
}

// wrap replaces the handlers in apis that the mode affects.
func (m *strictMode) wrap(apis []protocol.API) {
	b := m.b
	replaceReplyHandler(apis, resetProduceRequest, m.produce)
	replaceReplyHandler(apis, resetFetchRequest, m.fetch)
	replaceHandler(apis, reordered(m, afterMarkers(m, m.listOffsets), reorderListOffsets))
	replaceHandler(apis, reordered(m, m.metadata, reorderMetadata))
	replaceHandler(apis, reordered(m, afterMarkers(m, m.offsetFetch), reorderOffsetFetch))
	replaceHandler(apis, m.findCoordinator)
	replaceHandler(apis, reordered(m, b.describeGroups, reorderDescribeGroups))
	replaceHandler(apis, changesLate(m, b.createTopics, topicsOfCreateTopics))
	replaceHandler(apis, reordered(m, b.deleteTopics, reorderDeleteTopics))
	replaceHandler(apis, m.initProducerID)
	replaceHandler(apis, m.addPartitionsToTxn)
	replaceHandler(apis, m.addOffsetsToTxn)
	replaceHandler(apis, m.endTxn)
	replaceHandler(apis, m.txnOffsetCommit)
	replaceHandler(apis, m.describeConfigs)
	replaceHandler(apis, changesLate(m, b.alterConfigs, topicsOfAlterConfigs))
	replaceHandler(apis, changesLate(m, b.createPartitions, topicsOfCreatePartitions))
	replaceHandler(apis, changesLate(m, b.incrementalAlterConfigs, topicsOfIncrementalAlterConfigs))
	replaceHandler(apis, afterMarkers(m, m.describeProducers))
	replaceHandler(apis, afterMarkers(m, m.describeTransactions))
	replaceHandler(apis, afterMarkers(m, m.listTransactions))
	replaceHandler(apis, m.describeTopicPartitions)
}

// replaceHandler gives the row of apis for the request type Q another handler.
func replaceHandler[Q, R any, PQ interface {
	*Q
	kmsg.Request
}, PR interface {
	*R
	kmsg.Response
}](apis []protocol.API, handle func(context.Context, PQ, PR) error) {
	row := rowOf(apis, PQ(new(Q)))
	lowest, highest := row.Versions()
	*row = protocol.On(lowest, highest, handle)
}

// replaceReplyHandler is like replaceHandler for a handler that encodes its own response.
func replaceReplyHandler[Q any, PQ interface {
	*Q
	kmsg.Request
}](apis []protocol.API, reset func(PQ), handle func(context.Context, PQ) (protocol.Reply, error)) {
	row := rowOf(apis, PQ(new(Q)))
	lowest, highest := row.Versions()
	*row = protocol.OnReply(lowest, highest, reset, handle)
}

func rowOf(apis []protocol.API, r kmsg.Request) *protocol.API {
	return &apis[slices.IndexFunc(apis, func(a protocol.API) bool { return a.Key() == r.Key() })]
}

// isOwnTool reports whether the request in ctx comes from one of oncelog's commands or helpers, for which nothing is late.
func isOwnTool(ctx context.Context) bool { return isOwnRequest(protocol.RequestFrom(ctx)) }

func isOwnRequest(r *protocol.Request) bool {
	client := r.ClientName()
	return client == library.Own || strings.HasPrefix(client, library.Own+"-") || r.Conn != nil && r.Conn.Software().Name == library.Own
}

// isForFaultRule reports whether the request in ctx only takes the error of an unready coordinator, so that a fault rule meets a
// request that has an effect.
func isForFaultRule(ctx context.Context) bool {
	return protocol.RequestFrom(ctx).ClientName() == strictmode.RuleClientID
}

// strictErrors lists the errors that the mode puts into responses.
var strictErrors = []error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress}

// reportAs sets the outcome that the event of the request in ctx has in place of an error of the mode.
func (m *strictMode) reportAs(ctx context.Context, actual protocol.Outcome) {
	if m.b.events.On() {
		actual.Idle = true // without an error of its own, the request gets no event
		m.outcomes.Store(protocol.RequestFrom(ctx), actual)
	}
}

// emitRequest is like core.emitRequest, but leaves out the errors that the mode has caused.
func (m *strictMode) emitRequest(r *protocol.Request, o protocol.Outcome, took time.Duration) {
	if actual, ok := m.outcomes.LoadAndDelete(r); ok && slices.Contains(strictErrors, kerr.ErrorForCode(o.Code)) {
		o = actual.(protocol.Outcome)
	}
	m.b.emitRequest(r, o, took)
}

// findCoordinator responds with COORDINATOR_NOT_AVAILABLE to the first request that has found a coordinator. Kafka does that
// while it creates the coordinator's topic.
func (m *strictMode) findCoordinator(ctx context.Context, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) error {
	if isForFaultRule(ctx) {
		m.foundCoordinator.Store(true)
		return nil
	}
	err := m.b.findCoordinator(ctx, req, resp)
	hasError := func(c kmsg.FindCoordinatorResponseCoordinator) bool { return c.ErrorCode != 0 }
	hasKey := req.Version < 4 || len(resp.Coordinators) > 0
	foundAll := err == nil && hasKey && resp.ErrorCode == 0 && !slices.ContainsFunc(resp.Coordinators, hasError)
	if !foundAll || isOwnTool(ctx) || m.foundCoordinator.Swap(true) {
		return err
	}
	m.reportAs(ctx, protocol.Outcome{})
	m.reportNoCoordinator(ctx, req)
	code, message := kerr.CoordinatorNotAvailable.Code, protocol.Message(kerr.CoordinatorNotAvailable)
	if req.Version < 4 {
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Host, resp.Port = code, message, -1, "", -1
	}
	for i := range resp.Coordinators {
		c := &resp.Coordinators[i]
		c.ErrorCode, c.ErrorMessage, c.NodeID, c.Host, c.Port = code, message, -1, "", -1
	}
	return nil
}

// initProducerID responds with COORDINATOR_LOAD_IN_PROGRESS to the first permitted request. Kafka does that while it waits for
// its first block of producer ids.
func (m *strictMode) initProducerID(ctx context.Context, req *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) error {
	if isForFaultRule(ctx) {
		m.gaveProducerID.Store(true)
		m.reportAs(ctx, protocol.Outcome{})
		return kerr.CoordinatorLoadInProgress
	}
	if err := m.b.permissionsOf(ctx).RequireProducerID(req.TransactionalID); err != nil {
		return err
	}
	if isOwnTool(ctx) || m.gaveProducerID.Swap(true) {
		m.awaitOwnMarkers(ctx, protocol.ValueOr(req.TransactionalID, ""))
		return m.b.initProducerID(ctx, req, resp)
	}
	m.reportAs(ctx, protocol.Outcome{})
	m.reportNoProducerID(ctx, protocol.ValueOr(req.TransactionalID, ""))
	return kerr.CoordinatorLoadInProgress
}
