package proxy

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/commits"
	"github.com/oncelog/oncelog/protocol"
)

// tracksTarget reports whether commits.Targets needs the request r although no rule matches it: an EndTxn request does not
// name the topics of its transaction.
func (p *Proxy) tracksTarget(r protocol.Request) bool {
	return r.Key == keyProduce && p.faults.Wants(int16(kmsg.EndTxn))
}

// affectsOneClient reports whether a fault affects only the client whose request has triggered it.
func affectsOneClient(act fault.Act) bool {
	return !act.Apart() || act == fault.Expire || act == fault.BumpEpoch
}

// seeTarget passes a request to commits.Targets. hit is nil if no rule has hit it.
func (p *Proxy) seeTarget(e *fault.Event, hit *fault.Hit) {
	call := commits.Call{API: kmsg.Key(e.Key), TransactionalID: e.TransactionalID}
	for _, part := range e.Parts {
		call.Topics = append(call.Topics, part.Topic)
	}
	if hit != nil && affectsOneClient(hit.Act) {
		match := hit.Rule.Match
		namesProducer := match.ProducerID != nil || match.Transactional != "" && !strings.Contains(match.Transactional, "*")
		call.RuleID = hit.RuleID
		call.AnyAPI, call.AnyTopic = len(match.APIs) == 0, match.Topic == "" && !namesProducer
	}
	commits.Of(p.faults).Targets.See(call)
}
