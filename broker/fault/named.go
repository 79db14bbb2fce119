package fault

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// CheckForTest returns an error that names the missing key if a test may not use r. A rule that can be used up must name
// the request and, for a write or a transaction, its topic or producer. Otherwise a lookup or the test's own producer could
// take its hits. The fault of a broker needs no names, because it affects all clients.
func (r *Rule) CheckForTest() error {
	m := &r.Match
	affectsOneClient := !r.Act.Apart() || slices.Contains([]Act{Expire, BumpEpoch, HoldMarkers, HoldCoordinator}, r.Act)
	namesProducer := m.ProducerID != nil || isName(m.Transactional)
	switch {
	case r.Times == 0 || r.AtOnce() || !affectsOneClient:
	case len(m.APIs) == 0:
		return errors.New("in a test, this rule needs api=, because any other request could use it up. " +
			"Name the request that you mean, such as api=Produce topic=receipts")
	case slices.ContainsFunc(m.APIs, isLookup) && slices.ContainsFunc(m.APIs, func(api int16) bool { return !isLookup(api) }):
		return errors.New("in a test, this rule needs times=all, because a lookup could use it up before the other requests of api=. " +
			"Or write one rule for each request")
	case slices.Contains(m.APIs, kmsg.EndTxn.Int16()) && !namesProducer:
		return errors.New("in a test, a rule for EndTxn needs txid= or pid=, because any other producer could use it up. " +
			"Name your service's transactional id, such as txid=billing-*; a bare * names nothing")
	case slices.Contains(m.APIs, kmsg.Produce.Int16()) && !namesProducer && !isName(m.Topic):
		return errors.New("in a test, a rule for Produce needs topic=, txid= or pid=, because any other producer could use it up. " +
			"Name a topic that your service writes, such as topic=receipts; a bare * names nothing")
	}
	return nil
}

// isLookup reports whether a client sends the request with this key only to prepare its work.
func isLookup(api int16) bool {
	return slices.Contains([]kmsg.Key{kmsg.Metadata, kmsg.ApiVersions, kmsg.FindCoordinator}, kmsg.Key(api))
}

// isName reports whether a pattern rules out some names.
func isName(pattern string) bool { return strings.Trim(pattern, "*") != "" }
