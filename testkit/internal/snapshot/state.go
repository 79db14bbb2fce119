package snapshot

// A State is a snapshot of a cluster. Lists are sorted by the names or IDs of their elements. Unknown numbers are -1.
type State struct {
	Run          string        `json:"run"`                  // differs after each restart of oncelog, with which the numbers of events begin again
	Event        uint64        `json:"event"`                // the newest event when its queries began; later events apply on top of it
	LastEvent    uint64        `json:"last_event,omitempty"` // the newest event when they ended; it may reflect events up to this one
	At           string        `json:"at"`                   // RFC 3339
	ClusterID    string        `json:"cluster_id"`
	Software     string        `json:"software"`        // the broker software, as configured or guessed
	Command      string        `json:"command"`         // the command that users type to run oncelog
	ReadOnly     bool          `json:"read_only"`       // no faults, no demos
	Faults       bool          `json:"faults"`          // /api/faults takes rules
	Commands     bool          `json:"commands"`        // /api/cluster takes commands for brokers
	Stale        bool          `json:"stale,omitempty"` // no broker responds: all but the nodes is as of Event, which may be long ago
	Records      bool          `json:"records"`         // /api/records sends and reads
	Live         bool          `json:"live"`            // /api/events streams events; otherwise poll the State
	Nodes        []Node        `json:"nodes"`
	Topics       []Topic       `json:"topics"`
	Transactions []Transaction `json:"transactions"`
	Groups       []Group       `json:"groups"`
	Warnings     []string      `json:"warnings,omitempty"` // failed queries, with their errors
}

// A Node is one broker.
type Node struct {
	ID         int32  `json:"id"`
	Address    string `json:"address"`
	Controller bool   `json:"controller"`
	State      string `json:"state"`              // "up", "down", "paused", "isolated"
	Starting   bool   `json:"starting,omitempty"` // it is down, but has been started
	Rack       string `json:"rack,omitempty"`
	// Console is the URL of the broker's own console, if the broker is a process of oncelog dev --processes.
	Console string `json:"console,omitempty"`
}

// A Topic lists its partitions in order. For an internal topic, only non-empty partitions are listed, and their batches
// have no records.
type Topic struct {
	Name       string      `json:"name"`
	ID         string      `json:"id,omitempty"` // differs from that of a deleted topic with this name; absent if the broker has no topic ids
	Internal   bool        `json:"internal"`
	Partitions []Partition `json:"partitions"`
	Omitted    int         `json:"omitted,omitempty"` // the number of partitions that the limit of a State leaves out

	RawID [16]byte `json:"-"` // ID as in Kafka's protocol
}

// A Partition is the state of a partition according to its leader, with the newest batches of its log.
type Partition struct {
	Partition        int32      `json:"partition"`
	Leader           int32      `json:"leader"`
	LeaderEpoch      int32      `json:"leader_epoch"`
	Replicas         []int32    `json:"replicas"`
	ISR              []int32    `json:"isr"`
	LogStartOffset   int64      `json:"start"`
	LastStableOffset int64      `json:"lso"`
	HighWatermark    int64      `json:"hw"`
	LogEndOffset     int64      `json:"leo"` // above hw only for brokers in the console's process
	Batches          []Batch    `json:"batches"`
	Producers        []Producer `json:"producers"`
	Raft             []Replica  `json:"raft,omitempty"`    // only for brokers in the console's process
	Readers          []Reader   `json:"readers,omitempty"` // only if events are available
	Counts           Counts     `json:"counts"`
	Doubled          []Doubled  `json:"doubled,omitempty"` // the newest batches of the whole log that have copies
	Lost             []Loss     `json:"lost,omitempty"`    // the newest losses

	// StoredBetween counts the records from the offset from on, and before to. It is nil unless compaction has removed records.
	StoredBetween func(from, to int64) (records int64, exact bool) `json:"-"`
}

// Kept returns how many of the records that were written from the offset first to last are among the stored ones of p.Counts.
// It is valid only during a call of console.Config.Copies.
func (p *Partition) Kept(first, last int64) int64 {
	from, to := max(first, p.LogStartOffset), min(last+1, p.Counts.End)
	if p.StoredBetween == nil {
		return max(to-from, 0)
	}
	records, _ := p.StoredBetween(from, to)
	return records
}

// Counts are the numbers of records in the whole log of a partition. If its leader does not respond, they are as last read.
type Counts struct {
	End        int64 `json:"end"`                // the offset before which the records were counted
	Stored     int64 `json:"stored"`             // with duplicates and aborted records
	Replicated int64 `json:"replicated"`         // the records that a read_uncommitted consumer gets
	Readable   int64 `json:"readable"`           // the records that a read_committed consumer gets
	Open       int64 `json:"open"`               // the records of open transactions, as far as the log was read
	AtMost     bool  `json:"at_most,omitempty"`  // not all of the log was read, so stored, replicated and readable are upper bounds
	Counting   bool  `json:"counting,omitempty"` // the next State will have read more

	Checked      int64 `json:"checked"`      // the stored records of which the events show whether they are duplicates
	Duplicates   int64 `json:"duplicates"`   // the stored records that are known to repeat another stored one
	Repeated     int64 `json:"repeated"`     // the records that have such duplicates, in any partition
	Times        int   `json:"times"`        // how often each of those is stored; 0 if that differs among them
	Lost         int64 `json:"lost"`         // the acknowledged records that are known to be lost
	Pending      int64 `json:"pending"`      // the acknowledged records from end on, which may still be replicated or lost
	Unanswered   int64 `json:"unanswered"`   // the stored records for which the client is known to have got no response
	Dropped      int64 `json:"dropped"`      // the records that are known to have been sent with acks=0, and not stored
	Sent         int64 `json:"sent"`         // the stored, pending, lost and dropped records, without duplicates; -1 if it is not known
	Acknowledged int64 `json:"acknowledged"` // those of them that a broker has acknowledged; -1 if it is not known
}

// A Doubled is a batch with records that a retry has stored again.
type Doubled struct {
	Base   int64    `json:"base"`
	Last   int64    `json:"last"`
	Copies []Repeat `json:"copies"`
}

// A Loss is a range of acknowledged records that a new leader does not have.
type Loss struct {
	Offset      int64  `json:"offset"`
	LastOffset  int64  `json:"last_offset"`
	LeaderEpoch int32  `json:"leader_epoch"` // in which they were written
	Replicated  bool   `json:"replicated"`   // the high watermark had passed them
	Event       uint64 `json:"n"`            // the event that shows the loss
}

// A Batch is one record batch as it is stored in the log.
type Batch struct {
	Base          int64    `json:"base"`
	Last          int64    `json:"last"`
	ProducerID    int64    `json:"pid"`
	ProducerEpoch int16    `json:"epoch"`
	Sequence      int32    `json:"seq"`
	LastSequence  int32    `json:"last_seq"`
	LeaderEpoch   int32    `json:"leader_epoch"`
	Transactional bool     `json:"txn"`
	Control       string   `json:"control,omitempty"` // "commit", "abort"
	Outcome       string   `json:"outcome"`           // "plain", "committed", "aborted", "open"
	CRC           uint32   `json:"crc"`               // equal for batches with the same bytes
	Records       []Record `json:"records,omitempty"` // the first few, shortened

	Compacted int64 `json:"compacted,omitempty"` // how many of its records compaction has removed

	Copies   []Repeat `json:"copies,omitempty"`   // its records that a retry has stored again
	Checked  bool     `json:"checked,omitempty"`  // the events show that it has no other duplicates than these
	Mistaken int      `json:"mistaken,omitempty"` // how many other batches are lost, because they were taken for its retries
}

// A Repeat is a range of records that repeats an earlier range of the topic.
type Repeat struct {
	Offset      int64 `json:"offset"`
	Count       int64 `json:"count"`
	OfPartition int32 `json:"of_partition"`
	OfOffset    int64 `json:"of_offset"`
}

// A Record is a record for display. Its bytes come from clients and must not be trusted.
type Record struct {
	Offset int64  `json:"offset"`
	Key    string `json:"key"`
	Value  string `json:"value"`
}

// A Producer is the state that a partition keeps for a producer ID.
type Producer struct {
	ProducerID     int64 `json:"pid"`
	ProducerEpoch  int16 `json:"epoch"`
	LastSequence   int32 `json:"last_seq"`
	TxnFirstOffset int64 `json:"txn_start"` // -1 if there is no open transaction
	// Window holds the newest batches, by which a duplicate is recognized, oldest first.
	Window []Remembered `json:"window"`
}

// Remembered is one batch of a Producer's window.
type Remembered struct {
	Sequence     int32 `json:"seq"`
	LastSequence int32 `json:"last_seq"`
	Base         int64 `json:"base"`
}

// A Replica is one member of the partition's raft group.
type Replica struct {
	Node         int32  `json:"node"`
	Role         string `json:"role"` // "leader", "follower", "silent"
	Term         int32  `json:"term"` // which is the leader epoch
	LogEndOffset int64  `json:"leo"`
}

// A Reader is a consumer's connection that reads a partition from one broker. Readers are tracked only in clusters with racks.
type Reader struct {
	Client     string `json:"client"`
	Rack       string `json:"rack"` // the consumer's; empty if it has none
	Node       int32  `json:"node"`
	Connection int64  `json:"connection"`
}

// A Transaction is the state of one transactional ID at its coordinator.
type Transaction struct {
	ID            string         `json:"id"`
	Coordinator   int32          `json:"coordinator"`
	State         string         `json:"state"` // Kafka's name: Empty, Ongoing, PrepareCommit...
	ProducerID    int64          `json:"pid"`
	ProducerEpoch int16          `json:"epoch"`
	TimeoutMs     int32          `json:"timeout_ms"`
	StartedMs     int64          `json:"started_ms"` // since 1970
	Partitions    []TopicAndPart `json:"partitions"`
}

// TopicAndPart names a partition.
type TopicAndPart struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// A Group is one consumer group.
type Group struct {
	ID         string   `json:"id"`
	Type       string   `json:"type"` // "classic", "consumer" for the new protocol (KIP-848), or "share" (KIP-932)
	State      string   `json:"state"`
	Generation int32    `json:"generation"` // the group epoch in the new protocol; -1 if the broker does not report it
	Members    []Member `json:"members"`
	Offsets    []Offset `json:"offsets"`

	Described bool  `json:"-"` // the broker has returned the members
	Fetched   bool  `json:"-"` // the broker has responded to the request for offsets
	ErrorCode int16 `json:"-"` // the first error in that response
}

// A Member is a member of a group, with its partitions.
type Member struct {
	ID         string         `json:"id"`
	ClientID   string         `json:"client"`
	Protocol   string         `json:"protocol"` // "classic" or "consumer", groups of the new protocol can have both; or "share"
	Epoch      int32          `json:"epoch"`    // -1 in classic groups
	Assignment []TopicAndPart `json:"assignment"`

	// The remaining fields are set only for groups of the new protocol (KIP-848).
	Target   []TopicAndPart `json:"target,omitempty"`    // its assignment once the group is stable
	GivesUp  []TopicAndPart `json:"gives_up,omitempty"`  // partitions that it still has to revoke
	WaitsFor []Wait         `json:"waits_for,omitempty"` // partitions that it gets once others have revoked them

	Subscription []string `json:"-"` // the names of its topics
}

// A Wait names a partition that another member still has.
type Wait struct {
	TopicAndPart
	Member string `json:"member"` // its id
}

// An Offset is a group's committed offset and lag in a partition.
type Offset struct {
	TopicAndPart
	Committed int64 `json:"committed"` // a share group is done with all records before it
	Lag       int64 `json:"lag"`
	// Records lists, in order, the records from Committed on that a share group has delivered. It is nil if they are unknown.
	Records []Delivered `json:"records,omitzero"`
	More    int         `json:"more,omitempty"` // the number of ranges omitted at the end of Records
}

// Delivered is a range of records that have the same state in a share group.
type Delivered struct {
	First      int64  `json:"first"`
	Last       int64  `json:"last"`
	State      string `json:"state"` // "available", "acquired", "acknowledged", "archiving" (its dead letter is pending) or "archived"
	Deliveries int16  `json:"deliveries"`
	// Member holds acquired records until UntilMs, a Unix time in milliseconds.
	Member  string `json:"member,omitempty"`
	UntilMs int64  `json:"until_ms,omitempty"`
}
