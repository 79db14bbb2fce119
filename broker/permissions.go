package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// authorizerClasses lists the Kafka authorizer classes whose rules this broker implements.
var authorizerClasses = []string{"org.apache.kafka.metadata.authorizer.StandardAuthorizer", "kafka.security.authorizer.AclAuthorizer"}

// An authorizer caches an index of the cluster's ACLs, which is rebuilt when they change.
type authorizer struct {
	superUsers []string
	ifNone     bool // allow.everyone.if.no.acl.found
	index      atomic.Pointer[aclIndex]
}

type aclIndex struct {
	version int64
	rules   *acl.Authorizer
}

// newAuthorizer returns the authorizer for the settings s, or nil if authorizer.class.name is not set, in which case
// every client may do everything.
//
// Errors: a malformed entry in super.users, as in StandardAuthorizer.getConfiguredSuperUsers.
func newAuthorizer(s *settings) (*authorizer, error) {
	if s.authorizerClass == "" {
		return nil, nil
	}
	a := &authorizer{ifNone: s.allowEveryone}
	for user := range strings.SplitSeq(s.superUsers, ";") {
		user = strings.TrimSpace(user)
		switch {
		case user == "":
			continue
		case !strings.Contains(user, ":"):
			return nil, fmt.Errorf("super.users: write User:%s, not %[1]s", user)
		}
		a.superUsers = append(a.superUsers, user)
	}
	return a, nil
}

func (b *Broker) aclIndex() *acl.Authorizer {
	image, index := b.image(), b.authorizer.index.Load()
	if index == nil || index.version != image.ACLVersion() {
		rules, version := image.ACLs()
		index = &aclIndex{version, acl.New(rules, b.authorizer.superUsers, b.authorizer.ifNone)}
		b.authorizer.index.Store(index)
	}
	return index.rules
}

// A clientPermissions checks the permissions of the client of one request. A nil *clientPermissions allows everything:
// the broker has no authorizer.
type clientPermissions struct {
	b       *Broker
	request *protocol.Request
	rules   *acl.Authorizer
	who     acl.Subject

	transactionalID string // the request's transactional id, for events
}

func (b *Broker) permissionsOf(ctx context.Context) *clientPermissions {
	if b.authorizer == nil {
		return nil
	}
	p := &clientPermissions{b: b, request: protocol.RequestFrom(ctx), rules: b.aclIndex()}
	if conn := p.request.Conn; conn != nil {
		p.who.Principal = conn.Principal()
		p.who.Host = acl.PlainHost(strings.TrimPrefix(conn.Host, "/"))
	}
	return p
}

// within records the request's transactional id, for the events of denied permissions, and returns p.
func (p *clientPermissions) within(transactionalID string) *clientPermissions {
	if p != nil {
		p.transactionalID = transactionalID
	}
	return p
}

// may reports whether the client may perform op on the named resource. It neither logs a denial nor emits an event, so
// it suits filtering a response.
func (p *clientPermissions) may(op acl.Operation, of acl.ResourceType, name string) bool {
	return p == nil || p.rules.Allowed(p.who, op, of, name)
}

// require returns an error unless the client may perform op on the named resource. A denial is logged and emitted as an event.
//
// Errors: the authorization error for the resource type, as a *missingPermission.
func (p *clientPermissions) require(op acl.Operation, of acl.ResourceType, name string) error {
	if p.may(op, of, name) {
		return nil
	}
	return p.refuse(op, of, name)
}

func (p *clientPermissions) refuse(op acl.Operation, of acl.ResourceType, name string) error {
	missing := p.missing(op, of, name)
	if p.b.events.On() {
		e := p.request.Event(event.Refused)
		e.TransactionalID = p.transactionalID
		p.b.emitRefused(&e, missing)
	}
	return missing
}

// missing logs that the client lacks a permission, as Kafka's authorizer does, and returns the corresponding error.
func (p *clientPermissions) missing(op acl.Operation, of acl.ResourceType, name string) *missingPermission {
	p.b.server.refused.note(p.b.server, p.who.Principal, "principal", p.who.Principal, "host", p.who.Host,
		"operation", op.String(), "resource", of.String()+":"+protocol.Shorten(name, maxShownName), "request", kmsg.NameForKey(p.request.Key))
	return &missingPermission{code: authorizationErrors[of], principal: p.who.Principal, op: op, of: of, name: name, denied: p.rules.Denied(p.who, op, of, name)}
}

// cluster returns an error unless the client may perform op on the cluster resource.
func (p *clientPermissions) cluster(op acl.Operation) error {
	return p.require(op, acl.Cluster, acl.ClusterName)
}

// operations returns the operations that the client may perform on a resource, as a bit set (KIP-430).
func (p *clientPermissions) operations(of acl.ResourceType, name string) (bits int32) {
	for _, op := range acl.Supported(of) {
		if p.may(op, of, name) {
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

// A missingPermission is the error for a request that is not authorized. The client receives only the code.
type missingPermission struct {
	code      *kerr.Error
	principal string
	op        acl.Operation
	of        acl.ResourceType
	name      string
	denied    bool // an ACL explicitly denies the operation
}

func (m *missingPermission) Error() string { return m.code.Error() }
func (m *missingPermission) Unwrap() error { return m.code }

// describePermission fills in the principal, operation, resource and reason of e if err is a *missingPermission.
func describePermission(e *event.Event, err error) {
	var missing *missingPermission
	if !errors.As(err, &missing) {
		return
	}
	e.Principal, e.Operation, e.Resource = missing.principal, missing.op.String(), missing.of.String()+":"+missing.name
	e.Reason = fmt.Sprintf("%s needs the permission %s on %s %s", missing.principal, missing.op, missing.of, missing.name)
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

// requireTopic returns an error unless the client may perform op on a topic, which is identified by id if byID is set
// and otherwise by name. A denial is logged and emitted as an event.
//
// Errors: TOPIC_AUTHORIZATION_FAILED; UNKNOWN_TOPIC_ID if no topic has the id.
func (p *clientPermissions) requireTopic(op acl.Operation, name string, id cluster.UUID, byID bool) error {
	if p == nil {
		return nil
	}
	if byID {
		t, ok := p.b.image().TopicByID(id)
		if !ok {
			return kerr.UnknownTopicID
		}
		name = t.Name
	}
	return p.require(op, acl.Topic, name)
}

// permitted returns the elements of all for which check returns nil, and calls refused with the error for each of the
// others. If p is nil, it returns all unchecked. A nil list, which often means "everything", stays nil.
func permitted[T any](p *clientPermissions, all []T, check func(*T) error, refused func(*T, error)) []T {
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

// configs returns an error unless the client may perform op on the owner of a config resource: the topic, the group, or
// the cluster for broker configs.
func (p *clientPermissions) configs(op acl.Operation, of kmsg.ConfigResourceType, name string) error {
	switch of {
	case kmsg.ConfigResourceTypeTopic:
		return p.require(op, acl.Topic, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		return p.require(op, acl.Group, name)
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		return p.cluster(op)
	}
	return refuse(kerr.InvalidRequest, "Unknown resource type %d", of)
}

// clusterOperations returns the bit set of operations that the client may perform on the cluster, or 0 if it may not
// describe the cluster.
func (p *clientPermissions) clusterOperations() int32 {
	if !p.may(acl.Describe, acl.Cluster, acl.ClusterName) {
		return 0
	}
	return p.operations(acl.Cluster, acl.ClusterName)
}

// knownAuthorizer validates authorizer.class.name, which must be empty or one of authorizerClasses.
func knownAuthorizer(v any) error {
	if class := v.(string); class != "" && !slices.Contains(authorizerClasses, class) {
		return refuse(kerr.InvalidConfig, "the only supported authorizer is %s", authorizerClasses[0])
	}
	return nil
}

// create returns an error unless the client has the Create permission on the topic or on the cluster.
func (p *clientPermissions) create(topic string) error {
	if p.may(acl.Create, acl.Cluster, acl.ClusterName) {
		return nil
	}
	return p.require(acl.Create, acl.Topic, topic)
}
