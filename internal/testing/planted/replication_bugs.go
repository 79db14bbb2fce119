package planted

// replicationBugs each remove one safeguard that protects records when replicas move or lose their data.
// replication/planted_test.go describes how each is found.
var replicationBugs = []Bug{
	{
		Name: "members-unsynced", Does: "a change of members is synced without the entries before it", Fuzzed: true,
		Edits: []Edit{
			{File: "log/append.go", Is: `	if rows[0].needsSyncedPrefix() {`,
				Becomes: `	if rows[0].needsSyncedPrefix() && !BUG {`},
		},
	},
	{
		Name: "term-unlearned", Does: "a forgetful replica follows any leader, without asking a majority for its term", Fuzzed: true,
		Edits: []Edit{
			{File: "replication/forgetful_decision.go", Is: `	case intact > len(voters)/2:`,
				Becomes: `	case led && BUG:
		d.quorum = intactMajority
	case intact > len(voters)/2:`},
		},
	},
	{
		Name: "move-unconfirmed", Does: "a move ends on the word of a leader that has committed nothing", Fuzzed: true,
		Edits: []Edit{
			{File: "replication/reassign.go", Is: `		if confirmed {`,
				Becomes: `		if confirmed || BUG {`},
			{File: "replication/reassign.go", Is: `surplus >= 0 && isMajority(without(voters, surplus), isCaughtUp)`,
				Becomes: `surplus >= 0 && (BUG || isMajority(without(voters, surplus), isCaughtUp))`},
		},
	},
	{
		Name: "confirmation-kept", Does: "a leader counts a lost confirmation, and the replica votes again at the commit index", Fuzzed: true,
		Edits: []Edit{
			{File: "replication/forgetful.go", Is: `	if len(voters) > 3 && slices.Contains(voters, node) &&`,
				Becomes: `	if !BUG && len(voters) > 3 && slices.Contains(voters, node) &&`},
			{File: "replication/replica_status.go", Is: `	case elected == w.term:`,
				Becomes: `	case elected == w.term && BUG:
		w.leader, w.lastIndex = self, max(g.raft.CommitIndex(), 1)
	case elected == w.term:`},
		},
	},
	{
		Name: "term-forgotten", Does: "a removed replica forgets its term, and follows any leader when it returns", Fuzzed: true,
		Edits: []Edit{
			{File: "replication/removed.go", Is: `	if v.value.term == 0 {`,
				Becomes: `	if v.value.term == 0 || BUG {`},
			{File: "replication/forgetful_detector.go", Is: `	after := *before`,
				Becomes: `	if BUG && g.joined && decision.end > 0 {
		decision.quorum = intactMajority
	}
	after := *before`},
		},
	},
	{
		Name: "copy-trusted", Does: "a replica that restarts with a half-copied log takes it for complete", Fuzzed: true,
		Edits: []Edit{
			{File: "replication/forgetful.go", Is: `	next.catchingUp = next.catchingUp || `,
				Becomes: `	next.catchingUp = next.catchingUp && !(BUG && p.joins) || `},
		},
	},
	{
		Name: "vote-unconfirmed", Does: "a candidate counts a vote that its voter has forgotten", Fuzzed: true,
		Edits: []Edit{
			{File: "replication/ballot.go", Is: `	if voters <= 3 {`,
				Becomes: `	if voters <= 3 || BUG {`},
		},
	},
}
