package access

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A Config holds what an Authorizer needs besides the settings.
type Config struct {
	// Image returns the newest metadata, which holds the ACLs.
	Image func() *cluster.Image
	// Events and Logger receive the denials.
	Events event.Sink
	Logger *slog.Logger
	// Go runs a task in a goroutine. Its owner cancels the context, and waits for the task, when it stops serving clients.
	Go func(task func(context.Context))
}

// An Authorizer caches an index of the cluster's ACLs, which is rebuilt when they change. It is safe for concurrent use.
type Authorizer struct {
	superUsers []string
	ifNone     bool // allow.everyone.if.no.acl.found
	index      atomic.Pointer[aclIndex]
	image      func() *cluster.Image
	events     event.Sink
	denials    denialLog
}

type aclIndex struct {
	version int64
	rules   *acl.Authorizer
}

// New returns the authorizer for the settings s, or nil if authorizer.class.name is not set, in which case
// every client may do everything.
//
// Errors: a malformed entry in super.users, as in StandardAuthorizer.getConfiguredSuperUsers.
func New(s *settings.Broker, c Config) (*Authorizer, error) {
	if s.AuthorizerClass == "" {
		return nil, nil
	}
	a := &Authorizer{
		ifNone: s.AllowEveryone, image: c.Image, events: c.Events,
		denials: denialLog{logger: c.Logger, start: c.Go, users: map[string]int{}},
	}
	for user := range strings.SplitSeq(s.SuperUsers, ";") {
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

// Rules returns the current ACLs, together with the super users.
func (a *Authorizer) Rules() *acl.Authorizer {
	image, index := a.image(), a.index.Load()
	if index == nil || index.version != image.ACLVersion() {
		rules, version := image.ACLs()
		index = &aclIndex{version, acl.New(rules, a.superUsers, a.ifNone)}
		a.index.Store(index)
	}
	return index.rules
}

// For returns the permissions of the client whose request is in ctx. If a is nil, the result allows everything.
func (a *Authorizer) For(ctx context.Context) *Permissions {
	if a == nil {
		return nil
	}
	p := &Permissions{authorizer: a, request: protocol.RequestFrom(ctx), rules: a.Rules()}
	if conn := p.request.Conn; conn != nil {
		p.who.Principal = conn.Principal()
		p.who.Host = acl.PlainHost(strings.TrimPrefix(conn.Host, "/"))
	}
	return p
}

// SuperUserRules returns rules that allow only the super users. They do not depend on the metadata.
func (a *Authorizer) SuperUserRules() *acl.Authorizer { return acl.New(nil, a.superUsers, false) }

// IsSuperUser reports whether principal is in super.users.
func (a *Authorizer) IsSuperUser(principal string) bool {
	return slices.Contains(a.superUsers, principal)
}

// HasSuperUsers reports whether super.users is set.
func (a *Authorizer) HasSuperUsers() bool { return len(a.superUsers) > 0 }

// DeniesByDefault reports whether only super users may use a resource without ACLs. It is false if a is nil.
func (a *Authorizer) DeniesByDefault() bool { return a != nil && !a.ifNone }
