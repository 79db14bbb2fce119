package planted

// waitBugs give a wait for a Raft commit the wrong limit.
var waitBugs = []Bug{
	{
		Name: "registration-repeated", Does: "a broker registers again if it has not stored its registration after 5 s", Simulated: true,
		Edits: []Edit{
			{File: "replication/cluster/change.go", Is: `	began := time.Now()`,
				Becomes: `	if BUG && c.Register != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
	}
	began := time.Now()`},
		},
	},
	{
		Name: "commit-unlimited", Does: "a coordinator without a majority holds a commit until its lease ends", Simulated: true,
		Edits: []Edit{
			{File: "replication/shard/timeout.go", Is: `	if !limited ||`,
				Becomes: `	if BUG || !limited ||`},
		},
	},
}
