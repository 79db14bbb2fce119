package access

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A fixture is an Authorizer of a cluster without ACLs, with what it reports.
type fixture struct {
	*Authorizer
	ring  *event.Ring
	lines bytes.Buffer
	tasks sync.WaitGroup
}

func newFixture(t *testing.T, s settings.Broker) *fixture {
	t.Helper()
	f := &fixture{ring: event.NewRing(100)}
	t.Cleanup(f.tasks.Wait)
	var err error
	f.Authorizer, err = New(&s, Config{
		Image:  func() *cluster.Image { return new(cluster.Image) },
		Events: f.ring.Sink(1),
		Logger: slog.New(slog.NewTextHandler(&f.lines, nil)),
		Go:     func(task func(context.Context)) { f.tasks.Go(func() { task(t.Context()) }) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fixture) of(principal string) *Permissions {
	conn := &protocol.Conn{Host: "/127.0.0.1"}
	conn.SetPrincipal(principal)
	return f.For(protocol.WithConn(context.Background(), conn))
}

const standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func TestPermissionsWithoutACLs(t *testing.T) {
	for name, c := range map[string]struct {
		settings settings.Broker
		want     error
	}{
		"no authorizer": {settings.Broker{}, nil},
		"a super user":  {settings.Broker{AuthorizerClass: standard, SuperUsers: "User:root; User:alice"}, nil},
		"everyone":      {settings.Broker{AuthorizerClass: standard, AllowEveryone: true}, nil},
		"another user":  {settings.Broker{AuthorizerClass: standard, SuperUsers: "User:root"}, kerr.GroupAuthorizationFailed},
	} {
		if err := newFixture(t, c.settings).of("User:alice").Require(acl.Read, acl.Group, "g"); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestSuperUserNeedsAType(t *testing.T) {
	if _, err := New(&settings.Broker{AuthorizerClass: standard, SuperUsers: "alice"}, Config{}); err == nil {
		t.Error("super.users=alice was accepted")
	}
}

func TestRequireReportsADenialAndMayDoesNot(t *testing.T) {
	f := newFixture(t, settings.Broker{AuthorizerClass: standard})
	p := f.of("User:alice").Within("tx")
	if p.May(acl.Write, acl.Topic, "t") || f.lines.Len() > 0 || len(f.ring.Kept()) > 0 {
		t.Fatalf("May allowed or reported the operation: %s", &f.lines)
	}
	err := p.Require(acl.Write, acl.Topic, "t")
	events := f.ring.Kept()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) || len(events) != 1 || !strings.Contains(f.lines.String(), "User:alice") {
		t.Fatalf("error %v, %d events, log %s", err, len(events), &f.lines)
	}
	e := events[0]
	if e.Kind != event.Refused || e.Code != protocol.Code(err) || e.Principal != "User:alice" || e.Topic != "t" || e.TransactionalID != "tx" {
		t.Errorf("event %+v", e)
	}
}

func TestDenialsOfOneUserDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, settings.Broker{AuthorizerClass: standard})
		for _, user := range append(slices.Repeat([]string{"User:alice"}, denialsLogged+5), "User:bob") {
			if f.of(user).RequireCluster(acl.Alter) == nil {
				t.Fatalf("%s may alter the cluster", user)
			}
		}
		f.tasks.Wait()
		text := f.lines.String()
		if strings.Count(text, "permission missing") != denialsLogged+1 || !strings.Contains(text, "principal=User:alice not_logged=5") {
			t.Errorf("the log is %s", text)
		}
	})
}
