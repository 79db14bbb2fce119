package broker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// This file finds the clients that late markers have affected. Only the coordinator holds the markers, so it tells all brokers
// which partitions lack them. None of this runs without events.

const (
	// heldMemory is how long a broker remembers late markers, for the fetches that have waited for them.
	heldMemory = 5 * time.Second
	// maxPendingGroups limits the transactional ids whose groups a broker remembers.
	maxPendingGroups = 10_000
)

// A heldNotice reports to a broker that the markers of a transaction are late from now on.
type heldNotice struct {
	TransactionalID string            `json:"txid"`
	Partitions      []txn.Participant `json:"partitions"`
}

// A heldPlace is a partition or a group.
type heldPlace struct {
	topic     string
	partition int32
	group     string
}

// A hold is the newest time in which a place has lacked a marker.
type hold struct {
	transactionalID string
	until           time.Time
}

// heldPlaces holds the places whose markers are late, or have just been. It is safe for concurrent use.
type heldPlaces struct {
	mu     sync.Mutex // guards the fields below
	holds  map[heldPlace]hold
	groups map[string]string // by transactional id: the group whose offsets it has sent to this broker
}

func (h *heldPlaces) addGroup(transactionalID, group string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.groups == nil || len(h.groups) >= maxPendingGroups {
		h.groups = map[string]string{}
	}
	h.groups[transactionalID] = group
}

func (h *heldPlaces) apply(n heldNotice) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.holds == nil {
		h.holds = map[heldPlace]hold{}
	}
	maps.DeleteFunc(h.holds, func(_ heldPlace, old hold) bool { return time.Since(old.until) > heldMemory })
	late := hold{n.TransactionalID, time.Now().Add(markerDelay)}
	for _, p := range n.Partitions {
		if group, isKnown := h.groups[n.TransactionalID]; isKnown && p.Topic == offsetsTopic {
			h.holds[heldPlace{group: group}] = late
		} else {
			h.holds[heldPlace{topic: p.Topic, partition: p.Partition}] = late
		}
	}
	delete(h.groups, n.TransactionalID)
}

// since returns the transactional id whose marker a place has lacked at some time since began, or "".
func (h *heldPlaces) since(began time.Time, place heldPlace) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if late := h.holds[place]; began.Before(late.until) {
		return late.transactionalID
	}
	return ""
}

// announceHeld tells all running brokers where the transaction that has just ended lacks its markers. A broker that does not
// respond delays the caller by at most markerDelay.
func (m *strictMode) announceHeld(ctx context.Context, transactionalID string) {
	if !m.b.events.On() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, markerDelay)
	defer cancel()
	t, err := m.b.txns.Describe(ctx, transactionalID)
	if err != nil || len(t.Participants) == 0 {
		return // another broker has become the coordinator, or the request was a retry: no marker is held
	}
	n := heldNotice{transactionalID, t.Participants}
	m.b.notifyPeers(ctx, peerHeldMarkers, "held markers", n)
	m.held.apply(n)
}

// receiveHeldNotice applies the notice of another broker, if this one runs in the strict mode.
func (b *core) receiveHeldNotice(n heldNotice) struct{} {
	if b.strict != nil {
		b.strict.held.apply(n)
	}
	return struct{}{}
}

// reportIfHeld reports a request that has begun at began, if the place lacked a marker meanwhile. verb names the client's action.
func (m *strictMode) reportIfHeld(ctx context.Context, began time.Time, place heldPlace, verb string) {
	if r := protocol.RequestFrom(ctx); m.isReported(r) {
		if id := m.held.since(began, place); id != "" {
			text := fmt.Sprintf("%s %s%s before the markers of transaction %s were written", verb, place.topic, place.group, id)
			m.reportTo(r, effect{behavior: event.LateMarkers, topic: place.topic, group: place.group, transactionalID: id, text: text})
		}
	}
}

// reportIfEnding reports a request for the state of a transaction whose markers this broker holds.
func (m *strictMode) reportIfEnding(ctx context.Context, transactionalID string) {
	if r := protocol.RequestFrom(ctx); m.isReported(r) && m.markers.heldFor(transactionalID) != nil {
		text := "got the state of transaction " + transactionalID + " before its markers were written"
		m.reportTo(r, effect{behavior: event.LateMarkers, transactionalID: transactionalID, text: text})
	}
}

// awaitOwnMarkers blocks a request of a producer while the markers of its last transaction are held back, and reports that.
func (m *strictMode) awaitOwnMarkers(ctx context.Context, transactionalID string) {
	if t := m.markers.heldFor(transactionalID); t != nil {
		text := "had to wait for the markers of transaction " + transactionalID
		client := t.client // a request that another broker has forwarded names none
		if r := protocol.RequestFrom(ctx); r.ClientID != nil {
			client = r.ClientName()
		}
		m.report(client, -1, effect{behavior: event.LateMarkers, transactionalID: transactionalID, text: text})
	}
	m.markers.await(ctx, transactionalID)
}

func (m *strictMode) fetch(ctx context.Context, req *kmsg.FetchRequest) (protocol.Reply, error) {
	m.awaitForOwnTool(ctx)
	began := time.Now()
	reply, err := m.b.fetch(ctx, req)
	if r, ok := reply.(*fetchReply); ok {
		for i := range r.items {
			if item := &r.items[i]; item.err == nil && item.topic != nil {
				m.reportIfHeld(ctx, began, heldPlace{topic: item.topic.Name, partition: item.part.key.partition}, "fetched")
			}
		}
	}
	return reply, err
}

func (m *strictMode) listOffsets(ctx context.Context, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) error {
	const earliest = -2
	began := time.Now()
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if p.Timestamp != earliest {
				m.reportIfHeld(ctx, began, heldPlace{topic: t.Topic, partition: p.Partition}, "asked for an offset of")
			}
		}
	}
	return m.b.listOffsets(ctx, req, resp)
}

func (m *strictMode) describeProducers(ctx context.Context, req *kmsg.DescribeProducersRequest, resp *kmsg.DescribeProducersResponse) error {
	began := time.Now()
	for _, t := range req.Topics {
		for _, partition := range t.Partitions {
			m.reportIfHeld(ctx, began, heldPlace{topic: t.Topic, partition: partition}, "asked for the producers of")
		}
	}
	return m.b.describeProducers(ctx, req, resp)
}

func (m *strictMode) offsetFetch(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) error {
	const verb = "asked for the offsets of group"
	began := time.Now()
	if req.Version < 8 {
		m.reportIfHeld(ctx, began, heldPlace{group: req.Group}, verb)
	}
	for _, g := range req.Groups {
		m.reportIfHeld(ctx, began, heldPlace{group: g.Group}, verb)
	}
	return m.b.offsetFetch(ctx, req, resp)
}

func (m *strictMode) txnOffsetCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) error {
	err := m.b.txnOffsetCommit(ctx, req, resp)
	isStored := func(t kmsg.TxnOffsetCommitResponseTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p kmsg.TxnOffsetCommitResponseTopicPartition) bool { return p.ErrorCode == 0 })
	}
	if err == nil && m.b.events.On() && slices.ContainsFunc(resp.Topics, isStored) {
		m.held.addGroup(req.TransactionalID, req.Group)
	}
	return err
}

func (m *strictMode) describeTransactions(
	ctx context.Context, req *kmsg.DescribeTransactionsRequest, resp *kmsg.DescribeTransactionsResponse,
) error {
	err := m.b.describeTransactions(ctx, req, resp)
	for _, t := range resp.TransactionStates {
		if t.ErrorCode == 0 {
			m.reportIfEnding(ctx, t.TransactionalID)
		}
	}
	return err
}

func (m *strictMode) listTransactions(ctx context.Context, req *kmsg.ListTransactionsRequest, resp *kmsg.ListTransactionsResponse) error {
	err := m.b.listTransactions(ctx, req, resp)
	for _, t := range resp.TransactionStates {
		m.reportIfEnding(ctx, t.TransactionalID)
	}
	return err
}
