// Package decision has what the fault rules, the proxy and brokertest share about single requests, without adding to their
// exported APIs.
package decision

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// A Stage is the occasion on which the proxy asks the rules about a request.
type Stage int

// The stages of a request.
const (
	// Arrival is when the request reaches the proxy.
	Arrival Stage = iota
	// Remainder follows an error for some of its partitions. The event has the others, which only further such errors can affect.
	Remainder
	// Delivery is when the response to a fetch reaches the proxy. The event has the partitions with records.
	Delivery
)

// A State lets the rules decide several times about one request, and still count it only once.
type State struct {
	Stage   Stage
	Counted []string // the IDs of the rules that have counted the request
	Due     []string // of those, the errors for single partitions that wait behind another one

	Changes traffic.Changes // of a request that can be idle; the proxy sets it before the Arrival

	FailsPartitions bool // the newest hit is an error for only the partitions that its rule selects
	NeedsPartitions bool // an error is due for the partitions of a fetch that names none, so no rule has counted the request
}

// A Holder gives a State to the struct that embeds it.
type Holder struct{ state *State }

func (h *Holder) holder() *Holder { return h }

type holder interface{ holder() *Holder }

// Attach sets the State of a struct that embeds a Holder.
func Attach(to holder, s *State) { to.holder().state = s }

// Detach removes and returns the State of a struct that embeds a Holder. If it has none, Detach returns a new one.
func Detach(from holder) *State {
	s := from.holder().state
	if s == nil {
		return new(State)
	}
	from.holder().state = nil
	return s
}

// CanBeIdle reports whether a rule with idle=no may skip requests with this API key.
func CanBeIdle(key int16) bool { return protocol.IsFetch(key) || kmsg.Key(key) == kmsg.OffsetCommit }

// IsLookup reports whether a request with this API key only prepares the work of a client.
func IsLookup(key int16) bool {
	return kmsg.Key(key) == kmsg.Metadata || kmsg.Key(key) == kmsg.ApiVersions
}

// Spares reports whether a rule ignores the requests of client, because they belong to oncelog's own waits and explanations.
// named is the rule's value of client=.
func Spares(named, client string) bool {
	const console = "oncelog-console" // console.ClientID
	return (client == traffic.WaitClientID || client == console) && named != client
}

// ownClients lists the client ids of oncelog's commands, waits and console, apart from those of sends.
var ownClients = []string{
	"oncelog", traffic.WaitClientID, pagelookup.ClientID, strictmode.RuleClientID,
	"oncelog-console", "oncelog-page", "page producer", "page reader",
}

// IsApplication reports whether a client id is not one of oncelog's commands, waits, sends and console.
func IsApplication(client string) bool {
	const send = "oncelog-send-" // fixture.SendClientPrefix
	return !slices.Contains(ownClients, client) && !strings.HasPrefix(client, send)
}

var (
	shareSessionErrors = []int16{
		kerr.ShareSessionNotFound.Code, kerr.InvalidShareSessionEpoch.Code, kerr.ShareSessionLimitReached.Code,
		kerr.GroupAuthorizationFailed.Code,
	}
	sessionErrors = map[kmsg.Key][]int16{
		kmsg.Fetch:      {kerr.FetchSessionIDNotFound.Code, kerr.InvalidFetchSessionEpoch.Code, kerr.FetchSessionTopicIDError.Code},
		kmsg.ShareFetch: shareSessionErrors, kmsg.ShareAcknowledge: shareSessionErrors,
	}
	requestErrors = []int16{
		kerr.TransactionalIDAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code, kerr.InvalidRequiredAcks.Code,
		kerr.UnsupportedVersion.Code,
	}
	topicErrors = []int16{
		kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.InvalidTopicException.Code, kerr.TopicAuthorizationFailed.Code,
		kerr.InvalidReplicationFactor.Code,
	}
	replicaErrors = []int16{
		kerr.LeaderNotAvailable.Code, kerr.ListenerNotFound.Code, kerr.NotLeaderForPartition.Code, kerr.KafkaStorageError.Code,
		kerr.ReplicaNotAvailable.Code,
	}
)

// IsSessionError reports whether an error code concerns the whole session of a request with this API key.
func IsSessionError(key, code int16) bool { return slices.Contains(sessionErrors[kmsg.Key(key)], code) }

// IsTopicError reports whether a Metadata response has code for a whole topic, which then has no partitions.
func IsTopicError(code int16) bool { return slices.Contains(topicErrors, code) }

// RemovesLeader reports whether a partition that has code in a Metadata response has no leader there.
func RemovesLeader(code int16) bool {
	return slices.Contains(replicaErrors, code) && code != kerr.ReplicaNotAvailable.Code
}

// IsPartitionError reports whether a rule can give code to single partitions of a request with this API key, or to single topics
// of a Metadata request. For Metadata, these are the codes in topicErrors and replicaErrors.
func IsPartitionError(key, code int16) bool {
	if kmsg.Key(key) == kmsg.Metadata {
		return IsTopicError(code) || slices.Contains(replicaErrors, code)
	}
	hasPartitions := kmsg.Key(key) == kmsg.Produce || kmsg.Key(key) == kmsg.Fetch
	return hasPartitions && !IsSessionError(kmsg.Fetch.Int16(), code) && !slices.Contains(requestErrors, code)
}

var replaced = map[kmsg.Key][]kmsg.Key{
	kmsg.Produce:                {kmsg.AddPartitionsToTxn},
	kmsg.Fetch:                  {kmsg.ShareFetch},
	kmsg.ShareFetch:             {kmsg.Fetch, kmsg.ShareAcknowledge, kmsg.OffsetCommit},
	kmsg.ShareAcknowledge:       {kmsg.OffsetCommit},
	kmsg.OffsetCommit:           {kmsg.TxnOffsetCommit, kmsg.AddOffsetsToTxn, kmsg.ShareAcknowledge},
	kmsg.TxnOffsetCommit:        {kmsg.OffsetCommit, kmsg.AddOffsetsToTxn},
	kmsg.Heartbeat:              {kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat},
	kmsg.ConsumerGroupHeartbeat: {kmsg.Heartbeat, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.LeaveGroup, kmsg.ShareGroupHeartbeat},
	kmsg.ShareGroupHeartbeat:    {kmsg.Heartbeat, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat},
}

// Replaces returns the requests that clients of another protocol send for the purpose of a request with this API key.
func Replaces(key int16) []kmsg.Key { return replaced[kmsg.Key(key)] }

// A Pending is a request that has reached the broker before the proxy took over its connection, and that has no response yet.
type Pending struct {
	protocol.Request
	Frame []byte // with its length prefix; nil unless it is a small fetch
}

// A Resumed is a client's connection that the proxy takes over while it is in use.
type Resumed interface {
	// Pending returns the requests whose responses the proxy will get first, in their order.
	Pending() []Pending
}
