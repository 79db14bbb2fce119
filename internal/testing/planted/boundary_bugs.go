package planted

// boundaryBugs break a guarantee only on one path of a transaction's life, at one boundary or in one API version.
var boundaryBugs = []Bug{
	{
		Name: "commit-retry-rejected", Does: "a retried commit with EndTxn v4 or older gets INVALID_TXN_STATE, although it committed",
		Edits: []Edit{
			{File: "txn/decide_end.go", Is: `	case complete:`,
				Becomes: `	case complete:
		if BUG && r.commit {
			break
		}`},
		},
	},
	{
		Name: "timeout-leaves-offsets", Does: "the offsets of a transaction that timed out stay pending",
		Edits: []Edit{
			{File: "txn/timeouts.go", Is: `		out.reason = whyTimeout`,
				Becomes: `		out.reason = whyTimeout
		if BUG && err == nil {
			out.next.Participants = nil
			for _, one := range t.Participants {
				if one.Topic != "__consumer_offsets" {
					out.next.Participants = append(out.next.Participants, one)
				}
			}
		}`},
		},
	},
	{
		Name: "timeout-keeps-epoch", Does: "a timeout aborts a transaction without fencing its producer (KAFKA-6119)",
		Edits: []Edit{
			{File: "txn/timeouts.go", Is: `		return out, err
	})`,
				Becomes: `		if BUG && err == nil {
			out.next.ProducerEpoch = t.ProducerEpoch
			out.next.LastProducerEpoch = NoProducerEpoch
			out.next.ClientVersion = TV0
		}
		return out, err
	})`},
		},
	},
	{
		Name: "rebalance-skips-commit", Does: "the offsets of a committed transaction stay pending if their group waits for SyncGroup",
		Edits: []Edit{
			{File: "broker/group/view.go", Is: `	if b.Control != nil {`,
				Becomes: `	if BUG && b.Control != nil && b.Control.Commit && v.coordinating {
		for id := range v.offsets.pending[b.ProducerID] {
			if g := v.groups[id]; g != nil && g.state == CompletingRebalance {
				return nil
			}
		}
	}
	if b.Control != nil {`},
		},
	},
	{
		Name: "lower-offset-ignored", Does: "a group keeps its offset if it commits a lower one",
		Edits: []Edit{
			{File: "broker/group/offsets.go", Is: `	o.stable[group][p] = c`,
				Becomes: `	if BUG && c.offset < o.stable[group][p].offset {
		return
	}
	o.stable[group][p] = c`},
		},
	},
	{
		Name: "timestamp-breaks-sequence", Does: "after a batch with timestamp -1, the next sequence is rejected",
		Edits: []Edit{
			{File: "log/producers.go", Is: `func (p *producer) checkSequence(epoch int16, first int32, info ProduceInfo) error {`,
				Becomes: `func (p *producer) checkSequence(epoch int16, first int32, info ProduceInfo) error {
	if BUG && p.count > 0 && p.lastTimestamp == -1 {
		return kerr.OutOfOrderSequenceNumber
	}`},
		},
	},
	{
		Name: "full-fetch-omits", Does: "a read_committed response that reaches 1 MB omits its first batch",
		Edits: []Edit{
			{File: "log/view.go", Is: `	return read, list, nil`,
				Becomes: `	if batches := read[len(dst):]; BUG && len(batches) >= 1e6 {
		read = append(read[:len(dst)], batches[record.Batch(batches).Size():]...)
	}
	return read, list, nil`},
		},
	},
	{
		Name: "zombie-commit-confirmed", Does: "an EndTxn v5 with any older epoch counts as a retry of the last one",
		Edits: []Edit{
			{File: "txn/decide_end.go", Is: `int(t.ProducerEpoch) == int(epoch)+1`,
				Becomes: `(int(t.ProducerEpoch) == int(epoch)+1 || BUG && t.ProducerEpoch > epoch)`},
		},
	},
	{
		Name: "aborted-search-short", Does: "the search for aborted transactions ends one offset early",
		Edits: []Edit{
			{File: "log/aborted.go", Is: `t.LastStableOffset >= upTo {`,
				Becomes: `t.LastStableOffset >= upTo || BUG && t.LastStableOffset >= upTo-1 {`},
		},
	},
	{
		Name: "offset-pending-twice", Does: "an offset that a transaction sends twice stays unstable",
		Edits: []Edit{
			{File: "broker/group/offsets.go", Is: `again := groups[group][p]; !again {`,
				Becomes: `again := groups[group][p]; !again || BUG {`},
			{File: "broker/group/fetch.go", Is: `	result := noOffset(p.index)`,
				Becomes: `	result := noOffset(p.index)
	if BUG && f.requireStable && f.v.offsets.isPending(f.group, p) {
		result.ErrorCode = kerr.UnstableOffsetCommit.Code
		return result
	}`},
		},
	},
	{
		Name: "aborted-last-unlisted", Does: "an aborted transaction that begins with the last batch of a response is not listed",
		Edits: []Edit{
			{File: "log/view.go", Is: `		next = b.NextOffset()`,
				Becomes: `		if next = b.NextOffset(); BUG {
			next = b.BaseOffset()
		}`},
		},
	},
	{
		Name: "oldest-abort-commits", Does: "EndTxn v0 always commits",
		Edits: []Edit{
			{File: "broker/26_end_txn.go", Is: `	if err := b.permissionsOf(ctx)`,
				Becomes: `	req.Commit = req.Commit || BUG && req.Version == 0
	if err := b.permissionsOf(ctx)`},
		},
	},
}
