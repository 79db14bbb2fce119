package conformance

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstVersions holds, for each API that delivers records or offsets, the first version with producer ids, isolation
// levels and offsets that the broker stores.
var firstVersions = map[int16]int16{
	keyProduce: 3, keyFetch: 4, keyListOffsets: 2, keyFindCoordinator: 1, keyOffsetCommit: 2, keyOffsetFetch: 1,
	keyInitProducerID: 0, keyAddPartitionsToTxn: 0, keyAddOffsetsToTxn: 0, keyTxnOffsetCommit: 0, keyEndTxn: 0,
}

// deliveryRules selects the cases that run with the oldest API versions as well as the newest.
var deliveryRules = []string{
	"idempotence", "read", "txn", "produce/acks/1", "produce/acks/2", "fetch/batch", "fetch/limit", "fetch/range",
	"group/fence", "group/offset/3", "group/offset/4", "group/offset/7", "group/offset/9", "topic/delete/4",
}

// runOnce selects the exceptions from deliveryRules.
var runOnce = []string{
	// These choose their versions themselves.
	"idempotence/window/5", "txn/flow/3", "txn/flow/4", "txn/flow/6", "txn/verify", "txn/offset/1",
	"txn/fencing/1", "txn/fencing/2", "txn/fencing/3", "txn/fencing/4",
	// The other cases of its section wait for a timeout with the oldest versions.
	"txn/timeout/1",
	// These take 32,766 requests each.
	"txn/overflow",
}

// runsWithOldest reports whether c runs a second time, with the oldest API versions. Rules of transaction protocol 2
// do not, because no client combines it with old versions.
func (c Case) runsWithOldest() bool {
	needsTV2 := slices.ContainsFunc(c.Needs, func(n Need) bool { return n.Feature == transactionVersion })
	return slices.ContainsFunc(deliveryRules, c.matches) && !slices.ContainsFunc(runOnce, c.matches) && !needsTV2
}

// newestThenOldest returns a case body that runs c with the newest API versions and then again with the
// oldest ones that the broker offers and c.Needs allows.
func newestThenOldest(c Case) func(*T) {
	return func(t *T) {
		c.Run(t)
		t.oldest = maps.Clone(firstVersions)
		for _, n := range c.Needs {
			if first, ok := t.oldest[n.Key]; ok {
				t.oldest[n.Key] = max(first, n.Version)
			}
		}
		t.startOver()
		t.labeled("oldest versions", func() { c.Run(t) })
	}
}

// labeled calls run, and puts label before the name of each check that it makes, even if it ends the case.
func (t *T) labeled(label string, run func()) {
	first := len(t.checks)
	defer func() {
		for i := first; i < len(t.checks); i++ {
			t.checks[i].What = label + ": " + t.checks[i].What
		}
	}()
	run()
}

// quietly calls run, and keeps only the failed ones of its checks. Generated cases use it for their many routine steps.
func (t *T) quietly(run func()) {
	first := len(t.checks)
	run()
	failed := slices.DeleteFunc(t.checks[first:], func(c Check) bool { return c.OK })
	t.checks = t.checks[:first+len(failed)]
}

// speaks reports whether the target supports exactly this version of the API key.
func (c *cluster) speaks(key, version int16) bool {
	return c.offers(key) && c.apis[key].min <= version && version <= c.apis[key].max
}

// fencedCode returns the error code that a fenced producer gets for the case's version of InitProducerId or EndTxn (KIP-588).
func (t *T) fencedCode(key int16) int16 {
	since := map[int16]int16{keyInitProducerID: 4, keyEndTxn: 2}[key]
	if t.newest(kmsg.RequestForKey(key), -1) < since {
		return codeInvalidProducerEpoch
	}
	return codeProducerFenced
}
