package verify

import (
	"fmt"
	"maps"
	"slices"
)

// The kinds of comparisons that the checks count. They are the keys of Figures.Compared.
const (
	comparedWrites           = "writes"                 // acknowledged records
	comparedOrder            = "send-order"             // records that follow another of their producer
	comparedLogEnds          = "log-ends"               // partitions searched for gaps
	comparedCommittedReads   = "committed-reads"        // records that the read_committed consumer has read
	comparedUncommittedReads = "uncommitted-reads"      // records that the read_uncommitted consumer has read
	comparedProducerIDs      = "producer-ids"           // granted ids, and ids of records
	comparedIsolation        = "isolation"              // records of transactions that were read with read_committed
	comparedTransactions     = "transactions"           // transactions with records
	comparedTxnOffsets       = "txn-offsets"            // offsets of committed transactions
	comparedMarkers          = "markers"                // transaction markers
	comparedEpochBumps       = "epoch-bumps"            // markers with a new epoch
	comparedZombies          = "zombie-requests"        // attempts of fenced clients to write or commit
	comparedZombieEpochs     = "zombie-epochs"          // responses to fenced clients that requested a new epoch (InitProducerId v3)
	comparedHighWatermarks   = "high-watermarks"        // those in responses that had an earlier value to be compared with
	comparedStableOffsets    = "last-stable-offsets"    // likewise
	comparedTimeouts         = "txn-timeouts"           // partitions seen without an open transaction after the last client had left
	comparedRecoveries       = "recoveries"             // waits for an acknowledgement after a broker's fault
	comparedOffsets          = "group-offsets"          // those in responses that had an earlier value to be compared with
	comparedOffsetOrder      = "offset-order"           // group offsets whose commits and reads were searched for an order
	comparedAssignments      = "assignments"            // assigned partitions of the workload upgrade
	comparedGroupRecords     = "group-records"          // committed records of the workload upgrade
	comparedRedeliveries     = "share-redeliveries"     // repeated deliveries of the workload share
	comparedShareAcks        = "share-acknowledgements" // its confirmed acknowledgements
	comparedShareRecords     = "share-records"          // its committed records
	comparedDeadLetters      = "dead-letters"           // dead letters
	comparedPipeline         = "pipeline-records"       // records of the pipeline that were read with read_committed
	comparedTransfers        = "transfers"              // records of transfers that were read with read_committed
	comparedPolls            = "polls"                  // records that a transaction has read
	comparedDependencies     = "read-dependencies"      // pairs of transactions of which one read the other
)

// requiredComparisons returns the comparisons without which the work that f requires proves nothing.
//
// Epoch bumps, also those of zombies, and dead letters are not required, because they depend on the broker's features. Nor are read
// dependencies: a cycle of them contains a read before a commit, which the isolation check finds.
func (f Floors) requiredComparisons() (all []string) {
	require := func(floor int, kinds ...string) {
		if floor > 0 {
			all = append(all, kinds...)
		}
	}
	require(f.Acked, comparedWrites, comparedOrder, comparedLogEnds, comparedHighWatermarks, comparedStableOffsets)
	require(f.Read, comparedCommittedReads, comparedUncommittedReads)
	require(f.Grants, comparedProducerIDs)
	require(f.Ended+f.Committed+f.Aborted+f.Zombies, comparedTransactions, comparedMarkers, comparedTimeouts)
	require(f.Committed+f.Transfers+f.Transformed, comparedIsolation)
	require(f.Committed+f.Transformed, comparedTxnOffsets)
	require(f.Positions+f.Transformed, comparedOffsets, comparedOffsetOrder)
	require(f.Zombies, comparedZombies)
	require(f.AllFaults+len(f.Faults), comparedRecoveries)
	require(f.Taken, comparedAssignments, comparedGroupRecords)
	require(f.Delivered, comparedShareAcks, comparedShareRecords)
	require(f.Redelivered, comparedRedeliveries)
	require(f.Transformed, comparedPipeline)
	require(f.Transfers, comparedTransfers)
	require(f.Polled, comparedPolls)
	return all
}

// missedComparisons describes each comparison that f requires of a complete history, and that no check has made.
func (x *index) missedComparisons(f Floors) (all []string) {
	for _, kind := range f.requiredComparisons() {
		if x.complete && x.compared[kind] == 0 {
			all = append(all, fmt.Sprintf("0 comparisons of %s, at least 1 needed", kind))
		}
	}
	return all
}

// unobserved reports NotJudged for each final observation that a complete history lacks.
func unobserved(x *index) {
	if !x.complete {
		return
	}
	x.unobservedOffsets()
	for _, p := range partitions(x.log) {
		if x.ends[p] == nil {
			x.report(x.log[p][0], NotJudged, "whether the log of %s is whole: the broker never returned its high watermark", p)
		}
		x.unobservedMarkers(p)
	}
}

// unobservedOffsets reports each group offset that was not fetched after the last attempt to commit it.
func (x *index) unobservedOffsets() {
	last := make(map[groupPartition]int)
	for i, e := range x.history.each(Commit, Committed, Include) {
		if t := x.txns[e.Txn]; t != nil {
			i = max(i, t.endAt, t.ended)
		}
		last[e.groupPartition()] = max(last[e.groupPartition()], i)
	}
	for _, e := range x.history.each(Position) {
		if e.Since > last[e.groupPartition()] {
			delete(last, e.groupPartition())
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(last), groupPartition.compare) {
		x.report(last[p], NotJudged, "whether group %s kept its offset of %s: the broker did not return it after the last commit",
			p.group, p.partition)
	}
}

// unobservedMarkers reports the first transaction in the final log of p that has no marker.
func (x *index) unobservedMarkers(p partition) {
	open := make(map[int64]int) // by producer id
	for i, e := range x.history.only(x.log[p]) {
		if e.Control {
			delete(open, e.ProducerID)
		} else if sent, ok := x.sent[e.Value]; ok && x.history[sent].Txn != "" {
			open[e.ProducerID] = i
		}
	}
	if len(open) > 0 {
		i := slices.Min(slices.Collect(maps.Values(open)))
		x.report(i, NotJudged, "how the transaction of %s at %s ended: the log has no marker for it", x.history[i].Value, x.history[i].place())
	}
}
