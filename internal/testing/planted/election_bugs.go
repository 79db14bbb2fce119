package planted

// electionBugs lose no records, but leave a partition without a leader.
var electionBugs = []Bug{
	{
		Name: "election-timed", Does: "fixed times decide when an election is over, so a slow disk makes each one end the last", Simulated: true,
		Edits: []Edit{
			// A replica does not look at Raft's queue or at the votes. It waits 300 ms after it has voted, 50 ms after the last
			// response to its vote requests, and 2 s after it has stood for election.
			{File: "replication/replica_status.go", Is: `	l, self := p.Leadership(), p.node.cfg.NodeID`,
				Becomes: `	if BUG {
		busy, campaigning = false, false
	}
	l, self := p.Leadership(), p.node.cfg.NodeID`},
			{File: "replication/detector.go", Is: `	if d.leaderless[p.id].isDue(v, q.own, now) && `,
				Becomes: `	if c := &q.group.transport.campaign; BUG {
		l := d.leaderless[p.id]
		l.term = q.own.term // its delay does not begin again in a new term
		isLost := c.outstanding.Load() == 0 && c.asked.Load() && !c.respondedAt.within(50*time.Millisecond+minElectionPause)
		isDecided := isLost || !c.stoodAt.within(2*time.Second)
		if l.isDue(v, q.own, now) && isDecided && !c.votedAt.within(rankDelay) && !p.pausesElections(now) && q.group.campaign() {
			c.stoodAt.mark()
			c.asked.Store(false)
		}
		return true
	}
	if d.leaderless[p.id].isDue(v, q.own, now) && `},
			{File: "replication/campaign.go", Is: `	"sync"`, Becomes: `	"sync"
	"sync/atomic"`},
			{File: "replication/campaign.go", Is: `type campaign struct {`,
				Becomes: `func init() { _ = BUG } // uses the import

type campaign struct {
	stoodAt, votedAt, respondedAt instant
	outstanding                   atomic.Int32
	asked                         atomic.Bool`},
			{File: "replication/ballot.go", Is: `	voters := len(t.voters())`,
				Becomes: `	if BUG {
		t.campaign.outstanding.Add(1)
		t.campaign.asked.Store(true)
		defer t.campaign.outstanding.Add(-1)
		defer t.campaign.respondedAt.mark()
	}
	voters := len(t.voters())`},
			{File: "replication/election.go", Is: `	if t.elections.isStartingLocked() ||`,
				Becomes: `	if !BUG && t.elections.isStartingLocked() ||`},
			// A term and a vote take a write each.
			{File: "replication/stable.go", Is: `	candidate := s.upcomingVote(next.term)`,
				Becomes: `	candidate := s.upcomingVote(next.term)
	if BUG {
		candidate = nil
	}`},
			{File: "replication/stable.go", Is: `	s.value = next
	return nil
}`,
				Becomes: `	s.value = next
	s.voted()
	return nil
}`},
			{File: "replication/stable.go", Is: `type stable struct {`, Becomes: `type stable struct {
	voted func()`},
			{File: "replication/stable.go", Is: `	return &stable{`, Becomes: `	return &stable{voted: t.campaign.votedAt.mark,`},
		},
	},
}
