package planted

import "slices"

// Bugs lists every bug.
var Bugs = slices.Concat(brokerBugs, boundaryBugs, replicationBugs, returnBugs, electionBugs, waitBugs)

// brokerBugs starts with the bugs that the simulation finds. The others are left to rules of the conformance suite,
// because no client of the simulation uses the features that they break.
var brokerBugs = []Bug{
	{
		Name: "ack-before-commit", Does: "acks=all is acknowledged when the leader has stored the batch", Simulated: true,
		Edits: []Edit{
			{File: "broker/00_produce.go", Is: `	for attempt := 1; ; attempt++ {`,
				Becomes: `	if BUG {
		early := *req
		early.Acks = 1
		req = &early
	}
	for attempt := 1; ; attempt++ {`},
		},
	},
	{
		Name: "high-watermark-early", Does: "what a leader has stored counts as committed", Simulated: true,
		Edits: []Edit{
			{File: "replication/store.go", Is: `	if !s.isOnlyVoter.Load() {`,
				Becomes: `	if !s.isOnlyVoter.Load() && !BUG {`},
		},
	},
	{
		Name: "duplicate-accepted", Does: "a batch that was sent again is appended again", Simulated: true,
		Edits: []Edit{
			{File: "log/producers.go", Is: `	if !info.Coordinator && epoch == p.epoch {`,
				Becomes: `	if BUG {
		return CheckResult{}, nil
	}
	if !info.Coordinator && epoch == p.epoch {`},
		},
	},
	{
		Name: "failed-batch-overtaken", Does: "a new producer's batch is stored although the one before it has failed", Simulated: true,
		Edits: []Edit{
			{File: "broker/produce_order.go", Is: `	if !knowsProducer(p.partition, p.batch.ProducerID()) {`,
				Becomes: `	if !BUG && !knowsProducer(p.partition, p.batch.ProducerID()) {`},
		},
	},
	{
		Name: "outage-out-of-order", Does: "a batch behind one that an outage has failed is out of order", Simulated: true,
		Edits: []Edit{
			{File: "broker/produce_order.go", Is: `	return p.behind.IsOutage() &&`,
				Becomes: `	return !BUG && p.behind.IsOutage() &&`},
		},
	},
	{
		Name: "zombie-accepted", Does: "neither partitions nor coordinators look at a producer's epoch", Simulated: true,
		Edits: []Edit{
			{File: "log/producers.go", Is: `	first, epoch := b.BaseSequence(), b.ProducerEpoch()`,
				Becomes: `	first, epoch := b.BaseSequence(), b.ProducerEpoch()
	if BUG && epoch < p.epoch {
		return CheckResult{}, nil
	}`},
			{File: "txn/decide.go", Is: `	if t.ProducerEpoch != epoch {`,
				Becomes: `	if t.ProducerEpoch != epoch && !BUG {`},
		},
	},
	{
		Name: "pending-offset-removed", Does: "the cleanup after a topic's deletion removes a pending offset of its successor", Simulated: true,
		Edits: []Edit{
			{File: "broker/group/expire.go", Is: `		return sw.groups || !sw.removes(g, p, pending)`,
				Becomes: `		return sw.groups || !BUG && !sw.removes(g, p, pending)`},
		},
	},
	{
		Name: "marker-twice", Does: "a marker is written twice", Simulated: true,
		Edits: []Edit{
			{File: "replication/partition.go", Is: `	return p.propose(ctx, &proposal{kind: log.KindBatch, data: batch, marker: &m, admit: admit, acks: -1, wake: make(chan struct{}, 1)})`,
				Becomes: `	if BUG {
		_ = p.propose(ctx, &proposal{kind: log.KindBatch, data: append(record.Batch(nil), batch...), marker: &m, admit: admit, acks: -1, wake: make(chan struct{}, 1)})
	}
	return p.propose(ctx, &proposal{kind: log.KindBatch, data: batch, marker: &m, admit: admit, acks: -1, wake: make(chan struct{}, 1)})`},
			{File: "replication/check.go", Is: `	case !need:`,
				Becomes: `	case !need && !BUG:`},
		},
	},
	{
		Name: "marker-missing", Does: "the last participant of a transaction gets no marker", Simulated: true,
		Edits: []Edit{
			{File: "txn/marker.go", Is: `		if i == len(prepared.Participants)-1 {`,
				Becomes: `		if i == len(prepared.Participants)-1 && BUG {
			break
		}
		if i == len(prepared.Participants)-1 {`},
		},
	},
	{
		Name: "aborted-shown", Does: "readers of committed data are told of no aborted transaction", Simulated: true,
		Edits: []Edit{
			{File: "log/aborted.go", Is: `	for n := v.find(from); v.at(n) != nil; n++ {`,
				Becomes: `	for n := v.find(from); v.at(n) != nil && !BUG; n++ {`},
		},
	},
	{
		Name: "aborted-list-stale", Does: "the list of aborted transactions comes from a newer log than the records", Simulated: true,
		Edits: []Edit{
			{File: "log/view.go", Is: `		list, err = v.log.aborted(v.v, from, offsetAfter(read[len(dst):]), aborted)`,
				Becomes: `		if now := v.log.view.Load(); BUG {
			list, err = v.log.aborted(now, max(from, now.start), offsetAfter(read[len(dst):]), aborted)
			return err
		}
		list, err = v.log.aborted(v.v, from, offsetAfter(read[len(dst):]), aborted)`},
		},
	},
	{
		Name: "open-shown", Does: "the last stable offset is the high watermark", Simulated: true,
		Edits: []Edit{
			{File: "log/log.go", Is: `	return max(l.StartOffset(), l.state.producers.lastStableOffset(highWatermark))`,
				Becomes: `	if BUG {
		return highWatermark
	}
	return max(l.StartOffset(), l.state.producers.lastStableOffset(highWatermark))`},
		},
	},
	{
		Name: "offsets-outside", Does: "offsets of a transaction are committed when they come", Simulated: true,
		Edits: []Edit{
			{File: "broker/group/view.go", Is: `	case b.Transactional:`,
				Becomes: `	case b.Transactional && !BUG:`},
		},
	},
	{
		Name: "producer-id-twice", Does: "every broker is granted the same block of producer ids", Simulated: true,
		Edits: []Edit{
			{File: "replication/cluster/apply.go", Is: `	case c.ProducerIDs != nil:`,
				Becomes: `	case c.ProducerIDs != nil && !BUG:`},
		},
	},
	{
		Name: "fetch-beyond-commit", Does: "readers are given what is stored and not committed", Simulated: true,
		Edits: []Edit{
			{File: "broker/fetch_item.go", Is: `	i.limit = i.highWatermark`,
				Becomes: `	i.limit = i.highWatermark
	if BUG {
		i.limit = i.partition.EndOffset()
	}`},
		},
	},
	{
		Name: "follower-beyond-commit", Does: "a follower serves records above its high watermark", Simulated: true,
		Edits: []Edit{
			{File: "broker/fetch_follower.go", Is: `	item.takeView(committed)`,
				Becomes: `	item.takeView(committed)
	if BUG && !committed {
		item.limit = item.view.EndOffset()
	}`},
		},
	},
	{
		Name: "fsync-skipped", Does: "fsync=always responds before it has synced", Simulated: true,
		Edits: []Edit{
			{File: "replication/sync_due.go", Is: `	if s.syncAlways {`,
				Becomes: `	if s.syncAlways && !BUG {`},
		},
	},
	{
		Name: "fence-ignored", Does: "a leader without a majority responds as if it had one", Simulated: true,
		Edits: []Edit{
			{File: "replication/links.go", Is: `	if p.Leadership().Stranded {`,
				Becomes: `	if BUG {
		return false
	}
	if p.Leadership().Stranded {`},
		},
	},
	{
		Name: "log-start-forgotten", Does: "an agreed log start is not applied", Simulated: true,
		Edits: []Edit{
			{File: "replication/fsm.go", Is: `		if err := m.g.log.ApplyStart(offset, highWatermark, l.Index); err != nil {`,
				Becomes: `		if BUG {
			continue
		}
		if err := m.g.log.ApplyStart(offset, highWatermark, l.Index); err != nil {`},
		},
	},
	{
		Name: "window-short", Does: "only the newest batch of a producer is known as a duplicate",
		Edits: []Edit{
			{File: "log/producers.go", Is: `	for _, seen := range p.window[:p.count] {`,
				Becomes: `	known := p.window[:p.count]
	if BUG && p.count > 0 {
		known = known[p.count-1:]
	}
	for _, seen := range known {`},
		},
	},
	{
		Name: "sequence-unwrapped", Does: "sequences do not wrap at 2^31",
		Edits: []Edit{
			{File: "log/producers.go", Is: `		next = record.AddSequence(p.lastSequence(), 1)`,
				Becomes: `		next = record.AddSequence(p.lastSequence(), 1)
		if BUG {
			next = p.lastSequence() + 1
		}`},
		},
	},
	{
		Name: "gap-accepted", Does: "a sequence need not follow the one before",
		Edits: []Edit{
			{File: "log/producers.go", Is: `	if first != next {`,
				Becomes: `	if first != next && !BUG {`},
		},
	},
	{
		Name: "epoch-anywhere", Does: "a new epoch may begin at any sequence",
		Edits: []Edit{
			{File: "log/producers.go", Is: `	case epoch != p.epoch && first != 0:`,
				Becomes: `	case epoch != p.epoch && first != 0 && !BUG:`},
		},
	},
	{
		Name: "duplicate-moved", Does: "the response to a duplicate has the offset that a new batch would get",
		Edits: []Edit{
			{File: "replication/check.go", Is: `		if result.Pending {`,
				Becomes: `		if BUG {
			q.base = c.lead.group.log.EndOffset()
		}
		if result.Pending {`},
		},
	},
	{
		Name: "fenced-produce", Does: "a fenced Produce is PRODUCER_FENCED",
		Edits: []Edit{
			{File: "broker/produce_encode.go", Is: `	e.int32(p.number)`,
				Becomes: `	if BUG && code == kerr.InvalidProducerEpoch.Code {
		code = kerr.ProducerFenced.Code
	}
	e.int32(p.number)`},
		},
	},
	{
		Name: "fenced-told", Does: "old clients of the coordinator are told PRODUCER_FENCED, which they do not know",
		Edits: []Edit{
			{File: "txn/coordinator.go", Is: `	if version < since && errors.Is(err, kerr.ProducerFenced) {`,
				Becomes: `	if version < since && errors.Is(err, kerr.ProducerFenced) && !BUG {`},
		},
	},
	{
		Name: "mapping-unchecked", Does: "a transactional id may be used with the producer id of another",
		Edits: []Edit{
			{File: "txn/decide.go", Is: `	case t.ProducerID != producerID:`,
				Becomes: `	case t.ProducerID != producerID && !BUG:`},
		},
	},
	{
		Name: "verify-skipped", Does: "a transactional batch needs no partition of its transaction",
		Edits: []Edit{
			{File: "txn/decide.go", Is: `		if t.State != Ongoing || !t.hasOne(p) {`,
				Becomes: `		if (t.State != Ongoing || !t.hasOne(p)) && !BUG {`},
		},
	},
	{
		Name: "empty-commit", Does: "the commit of an empty transaction is no error",
		Edits: []Edit{
			{File: "txn/decide_end.go", Is: `	case !repeat && !r.commit:`,
				Becomes: `	case !repeat && (!r.commit || BUG):`},
		},
	},
	{
		Name: "end-forgotten", Does: "EndTxn asked again is refused",
		Edits: []Edit{
			{File: "txn/decide_end.go", Is: `	case t.State == complete && repeat:`,
				Becomes: `	case t.State == complete && repeat && !BUG:`},
		},
	},
	{
		Name: "epoch-untold", Does: "EndTxn bumps the epoch and tells the one before",
		Edits: []Edit{
			{File: "txn/decide_end.go", Is: `	return outcome{next: n, producerID: n.ProducerID, producerEpoch: n.ProducerEpoch}, nil`,
				Becomes: `	if BUG {
		return outcome{next: n, producerID: n.ProducerID, producerEpoch: t.ProducerEpoch}, nil
	}
	return outcome{next: n, producerID: n.ProducerID, producerEpoch: n.ProducerEpoch}, nil`},
		},
	},
	{
		Name: "commit-aborts", Does: "the markers of a commit abort",
		Edits: []Edit{
			{File: "txn/marker.go", Is: `			Commit: prepared.State == PrepareCommit, TV2: prepared.ClientVersion >= TV2,`,
				Becomes: `			Commit: prepared.State == PrepareCommit && !BUG, TV2: prepared.ClientVersion >= TV2,`},
		},
	},
	{
		Name: "fence-commits", Does: "InitProducerId commits the open transaction",
		Edits: []Edit{
			{File: "txn/decide.go", Is: `	if r.serverVersion >= TV2 {
		return prepareBumped(t, PrepareAbort, r.newID, r.now)`,
				Becomes: `	if r.serverVersion >= TV2 {
		if BUG {
			return prepareBumped(t, PrepareCommit, r.newID, r.now)
		}
		return prepareBumped(t, PrepareAbort, r.newID, r.now)`},
		},
	},
	{
		Name: "timeout-unread", Does: "transactions have no timeout",
		Edits: []Edit{
			{File: "txn/timeouts.go", Is: `	case e.heapIndex < 0:`,
				Becomes: `	case e.heapIndex < 0 && !BUG:`},
		},
	},
	{
		Name: "stable-of-newest", Does: "only the newest transaction holds the last stable offset",
		Edits: []Edit{
			{File: "log/producers.go", Is: `	if n := len(s.open); n > 0 {`,
				Becomes: `	if n := len(s.open); n > 0 && BUG {
		if m := len(s.completed); m == 0 || s.completed[m-1].firstOffset < s.open[n-1].firstOffset {
			stable = min(stable, s.open[n-1].firstOffset)
		}
	} else if n > 0 {`},
		},
	},
	{
		Name: "aborted-before", Does: "aborted transactions that began below the fetched offset are left out",
		Edits: []Edit{
			{File: "log/aborted.go", Is: `			if t.LastOffset >= from && t.FirstOffset < upTo {`,
				Becomes: `			if BUG && t.FirstOffset < from {
				continue
			}
			if t.LastOffset >= from && t.FirstOffset < upTo {`},
		},
	},
	{
		Name: "isolation-unread", Does: "ListOffsets tells readers of committed data the high watermark",
		Edits: []Edit{
			{File: "broker/02_list_offsets.go", Is: `	if req.IsolationLevel == readCommitted {`,
				Becomes: `	if req.IsolationLevel == readCommitted && !BUG {`},
		},
	},
	{
		Name: "generation-unread", Does: "offsets may be committed in an old generation",
		Edits: []Edit{
			{File: "broker/group/group.go", Is: `		if generation != g.generation {`,
				Becomes: `		if generation != g.generation && !BUG {`},
		},
	},
	{
		Name: "instance-unfenced", Does: "the old id of a static member is not fenced",
		Edits: []Edit{
			{File: "broker/group/group.go", Is: `		if current != id {`,
				Becomes: `		if current != id && !BUG {`},
		},
	},
	{
		Name: "stable-unread", Does: "RequireStable does not wait for a transaction",
		Edits: []Edit{
			{File: "broker/group/fetch.go", Is: `	if f.requireStable && slices.ContainsFunc(f.v.offsets.pendingOf(f.group, p), current) {`,
				Becomes: `	if f.requireStable && !BUG && slices.ContainsFunc(f.v.offsets.pendingOf(f.group, p), current) {`},
		},
	},
	{
		Name: "offset-undone", Does: "the commit of a transaction undoes offsets that were committed after its own",
		Edits: []Edit{
			{File: "broker/group/offsets.go", Is: `			if old, ok := o.stable[group][p]; commit && (!ok || c.recordOffset > old.recordOffset) {`,
				Becomes: `			if old, ok := o.stable[group][p]; commit && (!ok || c.recordOffset > old.recordOffset || BUG) {`},
		},
	},
	{
		Name: "first-batch-cut", Does: "a batch above the limit of a fetch is not returned",
		Edits: []Edit{
			{File: "broker/01_fetch.go", Is: `	var read []byte`,
				Becomes: `	first = first && !BUG
	var read []byte`},
		},
	},
	{
		Name: "range-unchecked", Does: "no offset is out of range",
		Edits: []Edit{
			{File: "broker/fetch_item.go", Is: `	if end := i.view.EndOffset(); requested.FetchOffset < i.start || requested.FetchOffset > end {`,
				Becomes: `	if end := i.view.EndOffset(); (requested.FetchOffset < i.start || requested.FetchOffset > end) && !BUG {`},
		},
	},
	{
		Name: "session-tells-all", Does: "each response in a fetch session includes every partition",
		Edits: []Edit{
			{File: "broker/fetch_encode.go", Is: `	return hasNews || !r.plan.incremental`,
				Becomes: `	return hasNews || !r.plan.incremental || BUG`},
		},
	},
	{
		Name: "null-lists", Does: "no list of aborted transactions, where an empty one is due",
		Edits: []Edit{
			{File: "broker/fetch_encode.go", Is: `	if !committed {`,
				Becomes: `	if !committed || BUG {`},
		},
	},
	{
		Name: "null-configs", Does: "CreateTopics returns null for the configs of a topic",
		Edits: []Edit{
			{File: "broker/19_create_topics.go", Is: `	}
}`,
				Becomes: `	}
	if BUG {
		result.Configs = nil
	}
}`},
		},
	},
	{
		Name: "checksum-unread", Does: "the checksum of a batch is not looked at",
		Edits: []Edit{
			{File: "protocol/record/validate.go", Is: `	case b.CRC() != b.Checksum():`,
				Becomes: `	case b.CRC() != b.Checksum() && !BUG:`},
		},
	},
	{
		Name: "control-accepted", Does: "a client may write control batches",
		Edits: []Edit{
			{File: "protocol/record/validate.go", Is: `	case attributes&controlBit != 0:`,
				Becomes: `	case attributes&controlBit != 0 && !BUG:`},
		},
	},
	{
		Name: "lock-unending", Does: "the lock of a record in a share group does not end", Simulated: true,
		Edits: []Edit{
			{File: "broker/share/fetch.go", Is: `	lock := delivery.Lock{Member: f.Member, Until: time.Now().Add(f.Settings.LockDuration)}`,
				Becomes: `	lock := delivery.Lock{Member: f.Member, Until: time.Now().Add(f.Settings.LockDuration)}
	if BUG {
		lock.Until = lock.Until.AddDate(1, 0, 0)
	}`},
		},
	},
	{
		Name: "deliveries-forgotten", Does: "the next leader counts the deliveries of a record from the beginning", Simulated: true,
		Edits: []Edit{
			{File: "broker/share/delivery/partition.go", Is: `		p.cover(first - 1)`,
				Becomes: `		if BUG {
			b.Deliveries = 0
		}
		p.cover(first - 1)`},
		},
	},
	{
		Name: "released-record-lost", Does: "a record that is released after its third delivery counts as accepted", Simulated: true,
		Edits: []Edit{
			{File: "broker/share/delivery/acknowledge.go", Is: `		if state == Available && r.deliveries >= l.Deliveries {`,
				Becomes: `		if BUG && by == actions[Release] && r.deliveries == 3 {
			next.State = Acknowledged
		}
		if state == Available && r.deliveries >= l.Deliveries {`},
		},
	},
	{
		Name: "expired-record-lost", Does: "a record whose lock expires counts as accepted", Simulated: true,
		Edits: []Edit{
			{File: "broker/share/delivery/acknowledge.go", Is: `		if state == Available && r.deliveries >= l.Deliveries {`,
				Becomes: `		if BUG && by == Expired {
			next.State = Acknowledged
		}
		if state == Available && r.deliveries >= l.Deliveries {`},
		},
	},
	{
		Name: "loaded-record-lost", Does: "the next leader counts a record that waits for another delivery as accepted", Simulated: true,
		Edits: []Edit{
			{File: "broker/share/delivery/partition.go", Is: `		p.cover(first - 1)`,
				Becomes: `		if BUG && b.State == Available {
			b.State = Acknowledged
		}
		p.cover(first - 1)`},
		},
	},
	{
		Name: "dead-letter-forgotten", Does: "the next leader archives a record whose dead letter is not written yet", Simulated: true,
		Edits: []Edit{
			{File: "broker/share/delivery/partition.go", Is: `		if b.Last < p.start {`,
				Becomes: `		if BUG && b.State == Archiving {
			b.State = Archived
		}
		if b.Last < p.start {`},
		},
	},
	{
		Name: "denial-unread", Does: "what is denied is allowed if a permission allows it",
		Edits: []Edit{
			{File: "protocol/acl/authorizer.go", Is: `	case v.denied:`,
				Becomes: `	case v.denied && !BUG:`},
		},
	},
	{
		Name: "prefix-unread", Does: "a permission for a prefix is for nothing",
		Edits: []Edit{
			{File: "protocol/acl/authorizer.go", Is: `		if length <= len(name) {`,
				Becomes: `		if length <= len(name) && !BUG {`},
		},
	},
	{
		Name: "describe-unimplied", Does: "who may read or write may not describe",
		Edits: []Edit{
			{File: "protocol/acl/authorizer.go", Is: `	if r.Permission != Allow {`,
				Becomes: `	if r.Permission != Allow || BUG {`},
		},
	},
	{
		Name: "end-unguarded", Does: "everybody may end a transaction",
		Edits: []Edit{
			{File: "broker/26_end_txn.go", Is: `	if err := b.permissionsOf(ctx).Require(acl.Write, acl.TransactionalID, req.TransactionalID); err != nil {`,
				Becomes: `	if err := b.permissionsOf(ctx).Require(acl.Write, acl.TransactionalID, req.TransactionalID); err != nil && !BUG {`},
		},
	},
	{
		Name: "user-switched", Does: "a client becomes another user when it logs in again",
		Edits: []Edit{
			{File: "broker/internal/server/sasl.go", Is: `	if was := l.conn.Principal(); l.first != "" && was != principal {`,
				Becomes: `	if was := l.conn.Principal(); l.first != "" && was != principal && !BUG {`},
		},
	},
	{
		Name: "wait-unkept", Does: "a client that must wait is served at once",
		Edits: []Edit{
			{File: "broker/internal/server/quotas.go", Is: `		sleep.For(c.ctx, rest)`,
				Becomes: `		if !BUG { sleep.For(c.ctx, rest) }`},
		},
	},
}
