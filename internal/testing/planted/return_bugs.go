package planted

// returnBugs lose no records, but stop clients after a broker has returned.
var returnBugs = []Bug{
	{
		Name: "epoch-restarted", Does: "a partition that has lost its only disk begins again in the first leader epoch", Simulated: true,
		Edits: []Edit{
			{File: "replication/founding.go", Is: `	if p.lostTerm == 0 ||`,
				Becomes: `	if BUG || p.lostTerm == 0 ||`},
		},
	},
	{
		Name: "creation-missed", Does: "a broker that was down when a topic was created counts as having lost it", Simulated: true,
		Edits: []Edit{
			{File: "broker/topics_disk.go", Is: `	known := origin.Offset >= 0 &&`,
				Becomes: `	known := !BUG && origin.Offset >= 0 &&`},
		},
	},
	{
		Name: "return-unnoticed", Does: "a leader backs off from a follower that is down, and sleeps through its return", Simulated: true,
		Edits: []Edit{
			{File: "replication/retry.go", Is: `		if !t.leads(node, term) {`,
				Becomes: `		if BUG || !t.leads(node, term) {`},
		},
	},
}
