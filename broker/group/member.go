package group

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A member is one consumer of a classic group. The view lock guards it.
type member struct {
	id               string
	instanceID       *string // group.instance.id of a static member (KIP-345), else nil
	clientID         string
	clientHost       string
	rebalanceTimeout time.Duration
	sessionTimeout   time.Duration
	protocols        []kmsg.JoinGroupRequestProtocol // in the member's order of preference
	assignment       []byte

	// isNew is true until the member's first rebalance is complete. Waiting in
	// JoinGroup counts as being alive only for a member that is not new.
	isNew bool
	liveness
	// deadline is when the member is removed unless its session is renewed. It is zero while the member waits for a response.
	deadline time.Time

	join chan<- kmsg.JoinGroupResponse // buffered for one response; nil unless a JoinGroup waits
	sync chan<- kmsg.SyncGroupResponse // buffered for one response; nil unless a SyncGroup waits
}

// isStatic reports whether the member has a group.instance.id.
func (m *member) isStatic() bool { return m.instanceID != nil }

// isWaiting reports whether the member is not new and is waiting for a JoinGroup or SyncGroup response, so that its
// session cannot expire.
func (m *member) isWaiting() bool { return !m.isNew && (m.join != nil || m.sync != nil) }

// metadata returns the member's metadata for a protocol, or nil if it does not support the protocol.
func (m *member) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return nil
}

// supports reports whether the member supports the protocol.
func (m *member) supports(protocol string) bool {
	return slices.ContainsFunc(m.protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return p.Name == protocol })
}

// matches reports whether protocols equals the member's protocols, including their order and metadata.
func (m *member) matches(protocols []kmsg.JoinGroupRequestProtocol) bool {
	return slices.EqualFunc(m.protocols, protocols, func(a, b kmsg.JoinGroupRequestProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// metadataBytes returns the total size of the names and metadata of protocols.
func metadataBytes(protocols []kmsg.JoinGroupRequestProtocol) int {
	n := 0
	for _, p := range protocols {
		n += len(p.Name) + len(p.Metadata)
	}
	return n
}

// completeSyncRequest sends resp to the member's waiting SyncGroup, and reports whether there was one.
func (m *member) completeSyncRequest(resp kmsg.SyncGroupResponse) bool {
	if m.sync == nil {
		return false
	}
	m.sync <- resp
	m.sync = nil
	return true
}

// joinRefused returns a JoinGroup response with the error err.
func joinRefused(memberID string, err *kerr.Error) kmsg.JoinGroupResponse {
	resp := kmsg.NewJoinGroupResponse()
	resp.MemberID = memberID
	resp.ErrorCode = err.Code
	return resp
}

// syncRefused returns a SyncGroup response with the error err.
func syncRefused(err *kerr.Error) kmsg.SyncGroupResponse {
	resp := kmsg.NewSyncGroupResponse()
	resp.ErrorCode = err.Code
	return resp
}
