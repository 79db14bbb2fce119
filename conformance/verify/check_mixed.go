package verify

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// balances checks that, for each read_committed reader, the bank transfers that it has seen by the end sum to zero over
// all accounts, and reports the anomaly bank-imbalance. Before the end a reader may see half of a transfer, because the
// last stable offsets of two partitions do not move at the same moment.
func balances(x *index) {
	books := make(map[string]map[string]int64) // by reader, by account
	last := make(map[string]int)
	var readers []string
	for i, e := range x.history.each(View, Read) {
		sent, ok := x.sent[e.Value]
		if !ok || x.history[sent].Account == "" || e.Kind == Read && !e.Stable {
			continue
		}
		reader := e.Process
		if e.Kind == View {
			reader = "the committed view"
		}
		if books[reader] == nil {
			books[reader] = make(map[string]int64)
			readers = append(readers, reader)
		}
		books[reader][x.history[sent].Account] += x.history[sent].Amount
		last[reader] = i
		x.compared[comparedTransfers]++
	}
	for _, reader := range readers {
		total := int64(0)
		for _, money := range books[reader] {
			total += money
		}
		if total == 0 {
			continue
		}
		var accounts []string
		for _, name := range slices.Sorted(maps.Keys(books[reader])) {
			accounts = append(accounts, fmt.Sprintf("%s %+d", name, books[reader][name]))
		}
		x.report(last[reader], "bank-imbalance", "%s adds up to %+d instead of 0: %s", reader, total, strings.Join(accounts, ", "))
	}
}

// A following identifies one reader of one partition.
type following struct {
	process string
	partition
}

// polls checks the records that transactions read. It reports the anomalies vanished (not in the final log),
// nonmonotonic-poll (an offset did not increase) and poll-skip (a committed record was skipped). A client session may
// start at any offset and need not reach the end.
func polls(x *index) {
	newest := make(map[following]int64)
	for i, e := range x.history.each(Poll) {
		x.compared[comparedPolls]++
		if at, ok := x.at[e.place()]; !ok || x.history[at].Value != e.Value {
			x.report(i, "vanished", "%s read %q at %s, which is not there any more", e.Txn, e.Value, e.place())
		}
		who := following{e.Process, e.partition()}
		before, began := newest[who]
		if began && e.Offset <= before {
			x.report(i, "nonmonotonic-poll", "%s read %s after offset %d", e.Txn, e.place(), before)
		} else if skipped := x.between(e.partition(), before, e.Offset); began && len(skipped) > 0 {
			first := &x.history[skipped[0]]
			x.report(i, "poll-skip", "%s read %s after offset %d, and never %q at %d%s",
				e.Txn, e.place(), before, first.Value, first.Offset, shortfall{records: len(skipped)})
		}
		newest[who] = max(before, e.Offset)
	}
}

// between returns the history positions of the records in the final read_committed read of p whose offsets lie strictly
// between after and before.
func (x *index) between(p partition, after, before int64) []int {
	from, to := x.history.countBelow(x.shown[p], after+1), x.history.countBelow(x.shown[p], before)
	return x.shown[p][from:max(from, to)]
}
