package console

// A State is a cluster at one moment. Lists are sorted by what names their
// elements. Numbers that are not known are -1.
type State struct {
	Event        uint64        `json:"event"` // the newest event that it may reflect; events behind it come on top
	At           string        `json:"at"`    // RFC 3339
	ClusterID    string        `json:"cluster_id"`
	Software     string        `json:"software"`  // what the broker says that it is, or looks like
	Command      string        `json:"command"`   // what people type to run oncelog
	ReadOnly     bool          `json:"read_only"` // no faults, no demos
	Faults       bool          `json:"faults"`    // /api/faults takes rules
	Records      bool          `json:"records"`   // /api/records sends and reads
	Live         bool          `json:"live"`      // /api/events tells what happens; otherwise ask for the State again
	Nodes        []Node        `json:"nodes"`
	Topics       []Topic       `json:"topics"`
	Transactions []Transaction `json:"transactions"`
	Groups       []Group       `json:"groups"`
	Warnings     []string      `json:"warnings,omitempty"` // what could not be asked, and why
}

// A Node is one broker.
type Node struct {
	ID         int32  `json:"id"`
	Address    string `json:"address"`
	Controller bool   `json:"controller"`
	State      string `json:"state"` // "up", "down", "paused", "isolated"
	Rack       string `json:"rack,omitempty"`
	// Console is the URL of the broker's own console, if the broker is a process of oncelog dev --processes.
	Console string `json:"console,omitempty"`
}

// A Topic has partitions in their order. Of an internal one only those are listed
// that hold something, and their batches are without records.
type Topic struct {
	Name       string      `json:"name"`
	Internal   bool        `json:"internal"`
	Partitions []Partition `json:"partitions"`

	id [16]byte
}

// A Partition is what its leader says, with the newest batches of its log.
type Partition struct {
	Partition        int32      `json:"partition"`
	Leader           int32      `json:"leader"`
	LeaderEpoch      int32      `json:"leader_epoch"`
	Replicas         []int32    `json:"replicas"`
	ISR              []int32    `json:"isr"`
	LogStartOffset   int64      `json:"start"`
	LastStableOffset int64      `json:"lso"`
	HighWatermark    int64      `json:"hw"`
	LogEndOffset     int64      `json:"leo"` // above hw only where it is known from inside
	Batches          []Batch    `json:"batches"`
	Producers        []Producer `json:"producers"`
	Raft             []Replica  `json:"raft,omitempty"`    // known from inside only
	Readers          []Reader   `json:"readers,omitempty"` // known from events only
}

// A Batch is one record batch as it lies in the log.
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
	CRC           uint32   `json:"crc"`               // equal: the same batch, stored twice
	Records       []Record `json:"records,omitempty"` // the first few, shortened
}

// A Record is shown, never trusted: its bytes come from clients.
type Record struct {
	Offset int64  `json:"offset"`
	Key    string `json:"key"`
	Value  string `json:"value"`
}

// A Producer is what a partition remembers of one.
type Producer struct {
	ProducerID     int64 `json:"pid"`
	ProducerEpoch  int16 `json:"epoch"`
	LastSequence   int32 `json:"last_seq"`
	TxnFirstOffset int64 `json:"txn_start"` // -1: no open transaction
	// Window is the newest batches by which a resend is recognised, oldest first.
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

// A Transaction is one transactional id, as its coordinator knows it.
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
	Generation int32    `json:"generation"` // the group epoch in the new protocol; -1 where the broker does not tell
	Members    []Member `json:"members"`
	Offsets    []Offset `json:"offsets"`

	described bool  // the broker has returned the members
	fetched   bool  // the broker has responded to the request for offsets
	code      int16 // the first error in that response
}

// An Offset is what a group has committed, and how far the partition goes on.
type Offset struct {
	TopicAndPart
	Committed int64 `json:"committed"` // a share group is done with all records before it
	Lag       int64 `json:"lag"`
	// Records are those from Committed on that a share group has delivered, in order. nil: it is not known.
	Records []Delivered `json:"records,omitzero"`
	More    int         `json:"more,omitempty"` // how many ranges are left out at the end of Records
}

// Delivered is a range of records that have the same state in a share group.
type Delivered struct {
	First      int64  `json:"first"`
	Last       int64  `json:"last"`
	State      string `json:"state"` // "available", "acquired", "acknowledged", "archiving" (its dead letter is pending) or "archived"
	Deliveries int16  `json:"deliveries"`
	// Member has the records until UntilMs, since 1970, if they are acquired.
	Member  string `json:"member,omitempty"`
	UntilMs int64  `json:"until_ms,omitempty"`
}
