package planted

// waitBugs give a wait for a Raft commit, or for a heartbeat, the wrong limit.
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
	{
		Name: "session-ends-in-outage", Does: "a session runs on while its coordinator refuses heartbeats", Simulated: true,
		Edits: []Edit{
			{File: "replication/shard/run.go", Is: `t != nil && s.opts.OnResume != nil &&`, Becomes: `!BUG && t != nil && s.opts.OnResume != nil &&`},
		},
	},
	{
		Name: "session-outlives-outage", Does: "after an outage, each request renews all sessions", Simulated: true,
		Edits: []Edit{
			{File: "replication/shard/run.go", Is: `	if t.refused.Swap(false) {`, Becomes: `	if t.refused.Swap(BUG && t.refused.Load()) {`},
			{File: "replication/shard/run.go", Is: `	t.served = now`, Becomes: `	if !BUG { t.served = now }`},
		},
	},
}
