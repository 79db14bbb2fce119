package explain

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// commits returns the commits of a group in this partition.
func (p *readership) commits(group string) []*history.Commit {
	return p.history.Group(group).Commits[p.id()]
}

// resultsOf returns the highest number of records that t has written to one topic.
func resultsOf(t *history.Transaction) (most int64) {
	counts := map[string]int64{}
	for _, b := range t.Batches {
		if b.API == kmsg.Produce.Int16() {
			counts[b.Topic] += b.LastOffset - b.Offset + 1
			most = max(most, counts[b.Topic])
		}
	}
	return most
}

// hasExtraResults reports whether the transaction of c has committed more results than its offsets cover, unless most other
// transactions with this input have too: a program may write several results for one record.
//
// In such a program, an offset that is too low can be missed.
func (p *readership) hasExtraResults(c *history.Commit) bool {
	hasResults := func(t *history.Transaction) bool { return t != nil && t.Committed && len(t.Batches) > 0 }
	if t := c.Transaction; !hasResults(t) || resultsOf(t) <= t.Distance {
		return false
	}
	others, alike := 0, 0
	for _, other := range p.commits(c.Group) {
		if t := other.Transaction; t != c.Transaction && hasResults(t) {
			others++
			if resultsOf(t) > t.Distance {
				alike++
			}
		}
	}
	return 2*alike <= others
}

// fanOut returns the most results for one record of input that a committed transaction of a group shows, and at least 1.
func (p *readership) fanOut(group string) int64 {
	most := int64(1)
	for _, t := range p.workOf(group) {
		if t.Committed && t.Distance > 0 {
			most = max(most, (resultsOf(t)+t.Distance-1)/t.Distance)
		}
	}
	return most
}

// workOf returns the ended transactions whose input a group may read here: those of the transactional ids that send its offsets.
// A producer that never sends offsets counts if it writes to other topics, and has the client id of a consumer: that of a commit,
// or one of fetchers. A client id with which another producer sends offsets is shared by several programs, and shows nothing.
//
// The link by client id is wrong if unrelated programs share that id.
func (p *readership) workOf(group string, fetchers ...string) (found []*history.Transaction) {
	ids, clients := map[string]bool{}, map[string]bool{}
	for _, client := range fetchers {
		clients[client] = group != ""
	}
	for _, c := range p.commits(group) {
		ids[c.TransactionalID], clients[c.Client] = true, true
	}
	for _, t := range p.history.Transactions {
		if len(t.Offsets) > 0 {
			delete(clients, t.Offsets[0].Client)
		}
	}
	for _, t := range p.history.Transactions {
		feeds := slices.ContainsFunc(t.Outputs, func(o history.PartitionID) bool { return o.Topic == p.topic })
		byClientID := !feeds && !p.history.SendsOffsets(t.ID) && clients[t.Begin.Client]
		if t.End != nil && (ids[t.ID] || byClientID) {
			found = append(found, t)
		}
	}
	return found
}

// defaultClientIDs lists the client ids that libraries give to all their clients.
var defaultClientIDs = []string{"", "rdkafka", "kgo", "kafkajs", "sarama"}

// mayBeOtherProgram reports whether only a library's default client id connects a transaction from workOf with the group.
func (p *readership) mayBeOtherProgram(t *history.Transaction) bool {
	isDefault := slices.Contains(defaultClientIDs, t.Begin.Client) || strings.HasPrefix(t.Begin.Client, "aiokafka-")
	return isDefault && !p.history.SendsOffsets(t.ID)
}

// isOfOtherMember reports whether the transactional id of t sends offsets for a member that was still in the group when t ended,
// and never for the member of r. Only this shows whose work a transaction without offsets was.
func (p *readership) isOfOtherMember(t *history.Transaction, r *readers.Range) bool {
	if r.Member == "" {
		return false
	}
	group, members := p.history.Group(r.Group), map[string]bool{}
	for _, commits := range group.Commits {
		for _, c := range commits {
			if c.TransactionalID == t.ID && c.Member == r.Member {
				return false
			}
			if c.TransactionalID == t.ID && c.Member != "" && c.Before(t.End) {
				members[c.Member] = true
			}
		}
	}
	for _, e := range history.Before(group.Changes, t.End) {
		delete(members, e.Replaces)
		if e.Action != "" {
			delete(members, e.Member)
		}
	}
	return len(members) > 0
}

// producerOf returns the id of a transaction from workOf, with the evidence for its connection with the group if that is weak.
func (p *readership) producerOf(t *history.Transaction) string {
	if p.history.SendsOffsets(t.ID) {
		return t.ID
	}
	return t.ID + " (a producer with the same client id as the consumer)"
}

// offsetIn returns the newest offset of a group for this partition in t, or nil.
func (p *readership) offsetIn(t *history.Transaction, group string) *history.Commit {
	return history.Last(t.Offsets, func(c *history.Commit) bool { return c.Group == group && c.PartitionID() == p.id() })
}
