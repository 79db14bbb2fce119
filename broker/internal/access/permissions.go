package access

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A Permissions checks the permissions of the client of one request. A nil *Permissions allows everything:
// the broker has no authorizer.
type Permissions struct {
	authorizer *Authorizer
	request    *protocol.Request
	rules      *acl.Authorizer
	who        acl.Subject

	transactionalID string // the request's transactional id, for events
}

// Within records the request's transactional id, for the events of denied permissions, and returns p.
func (p *Permissions) Within(transactionalID string) *Permissions {
	if p != nil {
		p.transactionalID = transactionalID
	}
	return p
}

// May reports whether the client may perform op on the named resource. It neither logs a denial nor emits an event, so
// it suits filtering a response.
func (p *Permissions) May(op acl.Operation, of acl.ResourceType, name string) bool {
	return p == nil || p.rules.Allowed(p.who, op, of, name)
}

// Require returns an error unless the client may perform op on the named resource. A denial is logged and emitted as an event.
//
// Errors: the authorization error for the resource type, as a *Denial.
func (p *Permissions) Require(op acl.Operation, of acl.ResourceType, name string) error {
	if p.May(op, of, name) {
		return nil
	}
	return p.refuse(op, of, name)
}

// refuse logs a denial, emits it as an event, and returns its error.
func (p *Permissions) refuse(op acl.Operation, of acl.ResourceType, name string) error {
	missing := p.Missing(op, of, name)
	if p.authorizer.events.On() {
		e := p.request.Event(event.Refused)
		e.TransactionalID = p.transactionalID
		e.Code = protocol.Code(missing)
		DescribeDenial(&e, missing)
		p.authorizer.events.Add(&e)
	}
	return missing
}

// Missing logs that the client lacks a permission, as Kafka's authorizer does, and returns the corresponding error.
func (p *Permissions) Missing(op acl.Operation, of acl.ResourceType, name string) *Denial {
	p.authorizer.denials.note(p.who.Principal, "principal", p.who.Principal, "host", p.who.Host,
		"operation", op.String(), "resource", of.String()+":"+phrase.Shorten(name, kafkaerr.MaxShownName),
		"request", kmsg.NameForKey(p.request.Key))
	return &Denial{
		code: authorizationErrors[of], principal: p.who.Principal, op: op, of: of, name: name, denied: p.rules.Denied(p.who, op, of, name),
	}
}

// RequireCluster returns an error unless the client may perform op on the cluster resource.
func (p *Permissions) RequireCluster(op acl.Operation) error {
	return p.Require(op, acl.Cluster, acl.ClusterName)
}

// Operations returns the operations that the client may perform on a resource, as a bit set (KIP-430).
func (p *Permissions) Operations(of acl.ResourceType, name string) (bits int32) {
	for _, op := range acl.Supported(of) {
		if p.May(op, of, name) {
			bits |= 1 << op
		}
	}
	return bits
}

// authorizationErrors maps each resource type to the error for a client that lacks a permission on it.
var authorizationErrors = map[acl.ResourceType]*kerr.Error{
	acl.Topic: kerr.TopicAuthorizationFailed, acl.Group: kerr.GroupAuthorizationFailed, acl.Cluster: kerr.ClusterAuthorizationFailed,
	acl.TransactionalID: kerr.TransactionalIDAuthorizationFailed,
}

// A Denial is the error for a request that is not authorized. The client receives only the code.
type Denial struct {
	code      *kerr.Error
	principal string
	op        acl.Operation
	of        acl.ResourceType
	name      string
	denied    bool // an ACL explicitly denies the operation
}

func (m *Denial) Error() string { return m.code.Error() }
func (m *Denial) Unwrap() error { return m.code }

// DescribeDenial fills in the principal, operation, resource and reason of e if err is a *Denial.
func DescribeDenial(e *event.Event, err error) {
	var missing *Denial
	if !errors.As(err, &missing) {
		return
	}
	e.Principal, e.Operation, e.Resource = missing.principal, missing.op.String(), missing.of.String()+":"+missing.name
	e.Reason = fmt.Sprintf("%s needs the permission %s on %s %s", missing.principal, missing.op, missing.of, missing.name)
	if missing.op == acl.IdempotentWrite { // see RequireProducerID
		e.Reason = missing.principal + " needs the permission write on a topic, or idempotent-write on the cluster"
	}
	if missing.denied {
		e.State = "deny"
		e.Reason = fmt.Sprintf("an ACL denies %s the operation %s on %s %s", missing.principal, missing.op, missing.of, missing.name)
	}
	switch missing.of {
	case acl.Topic:
		e.Topic = missing.name
	case acl.Group:
		e.Group = missing.name
	case acl.TransactionalID:
		e.TransactionalID = missing.name
	}
}

// RequireTopic returns an error unless the client may perform op on a topic, which is identified by id if byID is set
// and otherwise by name. A denial is logged and emitted as an event.
//
// Errors: TOPIC_AUTHORIZATION_FAILED; UNKNOWN_TOPIC_ID if no topic has the id.
func (p *Permissions) RequireTopic(op acl.Operation, name string, id cluster.UUID, byID bool) error {
	if p == nil {
		return nil
	}
	if byID {
		t, ok := p.authorizer.image().TopicByID(id)
		if !ok {
			return kerr.UnknownTopicID
		}
		name = t.Name
	}
	return p.Require(op, acl.Topic, name)
}

// Permitted returns the elements of all for which check returns nil, and calls refused with the error for each of the
// others. If p is nil, it returns all unchecked. A nil list, which often means "everything", stays nil.
func Permitted[T any](p *Permissions, all []T, check func(*T) error, refused func(*T, error)) []T {
	if p == nil || all == nil {
		return all
	}
	kept := make([]T, 0, len(all))
	for i := range all {
		if err := check(&all[i]); err != nil {
			refused(&all[i], err)
		} else {
			kept = append(kept, all[i])
		}
	}
	return kept
}

// RequireConfigs returns an error unless the client may perform op on the owner of a config resource: the topic, the group, or
// the cluster for broker configs.
func (p *Permissions) RequireConfigs(op acl.Operation, of kmsg.ConfigResourceType, name string) error {
	switch of {
	case kmsg.ConfigResourceTypeTopic:
		return p.Require(op, acl.Topic, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		return p.Require(op, acl.Group, name)
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		return p.RequireCluster(op)
	}
	return kafkaerr.New(kerr.InvalidRequest, "Unknown resource type %d", of)
}

// ClusterOperations returns the bit set of operations that the client may perform on the cluster, or 0 if it may not
// describe the cluster.
func (p *Permissions) ClusterOperations() int32 {
	if !p.May(acl.Describe, acl.Cluster, acl.ClusterName) {
		return 0
	}
	return p.Operations(acl.Cluster, acl.ClusterName)
}

// RequireCreate returns an error unless the client has the Create permission on the topic or on the cluster.
func (p *Permissions) RequireCreate(topic string) error {
	if p.May(acl.Create, acl.Cluster, acl.ClusterName) {
		return nil
	}
	return p.Require(acl.Create, acl.Topic, topic)
}

// RequireProducerID returns an error unless the client may obtain a producer id. That requires Write on the transactional id
// or, without one, IdempotentWrite on the cluster or Write on any topic (KIP-679).
func (p *Permissions) RequireProducerID(transactionalID *string) error {
	if transactionalID != nil {
		return p.Require(acl.Write, acl.TransactionalID, *transactionalID)
	}
	if p.May(acl.IdempotentWrite, acl.Cluster, acl.ClusterName) || p.rules.AllowedAny(p.who, acl.Write, acl.Topic) {
		return nil
	}
	return p.refuse(acl.IdempotentWrite, acl.Cluster, acl.ClusterName)
}
