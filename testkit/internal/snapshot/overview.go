package snapshot

// A TopicOverview describes a topic. Only /api/topic returns the fields from Logs on.
type TopicOverview struct {
	Name       string `json:"name"`
	ID         string `json:"id,omitempty"` // as in the State
	Internal   bool   `json:"internal"`
	Partitions int    `json:"partitions"`
	// Records is the sum of end minus start offsets. It also counts transaction markers, aborted records and compacted records.
	Records int64 `json:"records"`
	// Count is the exact number of records, including aborted ones. It is -1 until the logs are counted, and
	// in a console that has not started the brokers.
	Count int64 `json:"count"`
	Bytes int64 `json:"bytes"` // of the leaders' logs, without other replicas

	Logs      []LogOverview   `json:"logs,omitempty"`
	Settings  []Setting       `json:"settings,omitempty"`   // those that are set for this topic come first
	Groups    []GroupOverview `json:"groups,omitempty"`     // with offsets or assignments in this topic, and those whose offsets are unknown
	AllGroups bool            `json:"all_groups,omitempty"` // false: some groups may be missing
	Warnings  []string        `json:"warnings,omitempty"`
	// TwoReplicas is true if a partition has two replicas and the brokers are oncelog's, which need both of them.
	TwoReplicas bool `json:"two_replicas,omitempty"`
}

// A LogOverview describes one partition.
type LogOverview struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	ISR       []int32 `json:"isr"`
	Start     int64   `json:"start"`
	Stable    int64   `json:"lso"`
	End       int64   `json:"end"` // the high watermark
	Bytes     int64   `json:"bytes"`
}

// A Setting is one setting of a topic.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Changed bool   `json:"changed"` // it is set for this topic
}

// A GroupOverview describes a group. /api/overview omits Clients and Offsets. In /api/topic, the numbers are for that topic.
type GroupOverview struct {
	Name    string `json:"name"`
	Type    string `json:"type"` // "classic", "consumer" (KIP-848) or "share" (KIP-932)
	State   string `json:"state"`
	Members int    `json:"members"`
	// Progress is "current" if no record is left after the committed offsets, and "behind" if Lag is positive. If Lag is 0, it is
	// "missed" if Deleted is positive, or else "partial" if Uncommitted is. It is "none" if the group has committed nothing, and
	// "unknown" if the lag cannot be computed.
	Progress    string `json:"progress"`
	Lag         int64  `json:"lag"`                 // the sum for the partitions with a committed offset; -1 for "none" and "unknown"
	ExactLag    bool   `json:"exact_lag,omitempty"` // Lag is the number of records, and not only an upper bound
	Deleted     int64  `json:"deleted"`             // the offsets that were deleted before the group committed them, which Lag does not count
	Uncommitted int    `json:"uncommitted"`         // the partitions of its topics that are not empty and have no committed offset
	Error       string `json:"error,omitempty"`     // why the offsets are not known

	Clients []Member         `json:"clients,omitempty"`
	Offsets []GroupPartition `json:"offsets,omitempty"` // all partitions of the topics in which it has offsets or members
}

// A GroupPartition is the position of a group in a partition. Committed is -1 without a commit. Lag is an upper bound of the
// committed and open records after it.
type GroupPartition struct {
	Offset
	Start    int64    `json:"start"`
	End      int64    `json:"end"`
	ExactLag bool     `json:"exact_lag,omitempty"` // Lag and Skipped are exact; otherwise Skipped is a lower bound
	Skipped  int64    `json:"skipped,omitempty"`   // offsets with a marker, an aborted record or no record, which Lag does not count
	Blocked  bool     `json:"blocked,omitempty"`   // the next record is in or after an open transaction
	Clients  []string `json:"clients,omitempty"`   // the client ids of the members that have the partition
}
