package check

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// A standIn makes a sound cluster strict. It names one controller, and closes the connection for an admin request to
// another broker, or for a version that it has not offered. Unlike a buggyConn, it allows pipelined requests.
type standIn struct {
	controller atomic.Int32
	narrow     func(*kmsg.ApiVersionsResponseApiKey) // may be nil
	phantom    bool                                  // the controller is a second name of the only broker

	mu      sync.Mutex
	offered map[int16]kmsg.ApiVersionsResponseApiKey
	nodes   map[string]int32 // by address
	refused map[string]bool
}

type standInConn struct {
	net.Conn
	*standIn
	address string
	asked   sync.Map // correlation id -> kmsg.Request
	pending bytes.Buffer
}

func (c *standInConn) Write(frame []byte) (int, error) {
	req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame[4:])))
	req.SetVersion(int16(binary.BigEndian.Uint16(frame[6:])))
	if why := c.refusal(req); why != "" {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.refused[fmt.Sprintf("%s v%d %s", kmsg.NameForKey(req.Key()), req.GetVersion(), why)] = true
		return 0, net.ErrClosed
	}
	c.asked.Store(binary.BigEndian.Uint32(frame[8:]), req)
	return c.Conn.Write(frame)
}

func (c *standInConn) refusal(req kmsg.Request) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, isAdmin := req.(kmsg.AdminRequest); isAdmin && c.nodes[c.address] != c.controller.Load() {
		return "is not for this broker"
	}
	own, ok := c.offered[req.Key()]
	inRange := ok && own.MinVersion <= req.GetVersion() && req.GetVersion() <= own.MaxVersion
	if inRange || precedesVersions(req.Key()) {
		return ""
	}
	return "is not offered"
}

// precedesVersions reports whether the suite sends requests with this key before it has the broker's versions.
func precedesVersions(key int16) bool {
	return slices.Contains([]kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}, kmsg.Key(key))
}

func (c *standInConn) Read(b []byte) (int, error) {
	if c.pending.Len() > 0 {
		return c.pending.Read(b)
	}
	var size uint32
	if err := binary.Read(c.Conn, binary.BigEndian, &size); err != nil {
		return 0, err
	}
	frame := make([]byte, 4+size)
	if _, err := io.ReadFull(c.Conn, frame[4:]); err != nil {
		return 0, err
	}
	req, _ := c.asked.LoadAndDelete(binary.BigEndian.Uint32(frame[4:]))
	resp, header := req.(kmsg.Request).ResponseKind(), 8
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		header++
	}
	if resp.ReadFrom(frame[header:]) == nil && c.edit(resp) {
		frame = resp.AppendTo(frame[:header:header])
	}
	c.pending.Write(withSize(frame))
	return c.pending.Read(b)
}

func (s *standIn) edit(resp kmsg.Response) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		resp.ControllerID = s.controller.Load()
		if s.phantom {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: resp.ControllerID, Host: "controller.invalid.", Port: 1})
		}
		for _, b := range resp.Brokers {
			s.nodes[fmt.Sprint(b.Host, ":", b.Port)] = b.NodeID
		}
		return true
	case *kmsg.ApiVersionsResponse:
		for i := range resp.ApiKeys {
			k := &resp.ApiKeys[i]
			if s.narrow != nil && !precedesVersions(k.ApiKey) {
				s.narrow(k)
			}
			s.offered[k.ApiKey] = *k
		}
		return true
	}
	return false
}

// otherVersionOnPurpose selects the cases whose rule is about a version that is not offered, or a malformed request.
var otherVersionOnPurpose = []string{"protocol/versions/1", "protocol/sweep/2", "protocol/close/1", "protocol/close/2"}

// run runs the cases behind the stand-in, and checks that it refuses no request.
func (s *standIn) run(t *testing.T, config conformance.Config, ids string) conformance.Report {
	t.Helper()
	s.offered, s.nodes, s.refused = map[int16]kmsg.ApiVersionsResponseApiKey{}, map[string]int32{}, map[string]bool{}
	for _, c := range selectCases(t, ids) {
		isLaterSeed := strings.HasPrefix(c.ID, "sequence/seed/") && !slices.Contains(seeds(5), c.ID)
		if !slices.Contains(otherVersionOnPurpose, c.ID) && !isLaterSeed {
			config.Filter = append(config.Filter, c.ID)
		}
	}
	dial := config.Dial
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		return &standInConn{Conn: conn, standIn: s, address: address}, err
	}
	config.Parallel = 8
	report, err := conformance.Run(t.Context(), config)
	if err != nil || len(s.refused) > 0 {
		t.Errorf("%v; refused: %q\n%s", err, slices.Sorted(maps.Keys(s.refused)), report.Causes())
	}
	return report
}

// runOnCluster runs the cases on three brokers. The controller is the last one, and after the crash the second one.
func (s *standIn) runOnCluster(t *testing.T, ids string) (report conformance.Report) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Logger: slog.New(slog.DiscardHandler), Racks: []string{"a", "b", "c"}})
		s.controller.Store(3)
		config := conformance.Config{Brokers: c.Addresses(), Dial: c.Network.Dial, Restart: func(ctx context.Context) error {
			s.controller.Store(2)
			return crashing()(ctx, c)
		}}
		report = s.run(t, config, ids)
	})
	return report
}

// someOrAllCases selects a few cases with -short, and otherwise all.
func someOrAllCases() string {
	if testing.Short() {
		return "offsets/epoch/1 topic/elect/2 crash/topic/2"
	}
	return ""
}

var wrongBrokerText = regexp.MustCompile(`NOT_(LEADER|COORDINATOR|CONTROLLER)`)

func TestRequestsGoWhereClientsSendThem(t *testing.T) {
	for _, r := range new(standIn).runOnCluster(t, someOrAllCases()).Results {
		if r.Verdict != conformance.Pass && r.Verdict != conformance.Skip || strings.Contains(r.Reason, "not offered") {
			t.Error(r.Text(nil))
		}
		wrongBroker := func(c conformance.Check) bool { return wrongBrokerText.MatchString(c.Got) }
		onPurpose := wrongBrokerText.MatchString(r.Title) || strings.Contains(r.Title, "a follower")
		if slices.ContainsFunc(r.Checks, wrongBroker) && !onPurpose {
			t.Errorf("%s sends a request to the wrong broker, and its title does not say so: %s", r.ID, r.Title)
		}
	}
}

func TestRequestsOfLoginsGoWhereClientsSendThem(t *testing.T) {
	users := login.Setup{Users: []login.User{{Name: "admin", Password: "admin"}}}
	properties := users.Logins(users.Protocol())
	maps.Copy(properties, users.Permissions())
	maps.Copy(properties, map[string]string{
		"listeners": users.Protocol() + "://127.0.0.1:0", "log.dirs": "/data",
		"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256", "connections.max.reauth.ms": "3600000",
	})
	b, err := broker.Open(t.Context(), broker.Config{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler), Properties: properties})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	s := standIn{phantom: true}
	s.controller.Store(99)
	config := conformance.Config{Brokers: []string{b.Addr().String()}, Login: plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()}
	config.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, b.Addr().String())
	}
	ids := strings.Join(sweep.Slice(0, []string{"login/password/2", "login acl quota"}), " ")
	if report := s.run(t, config, ids); report.Count(conformance.Pass) != len(report.Results) {
		t.Errorf("%s%s", report.Causes(), report.Summary())
	}
}

func TestRequestsHaveOfferedVersions(t *testing.T) {
	for name, narrow := range sweep.Map("no old versions", map[string]func(*kmsg.ApiVersionsResponseApiKey){
		"no old versions": func(k *kmsg.ApiVersionsResponseApiKey) { k.MinVersion = max(k.MinVersion, min(k.MaxVersion, 3)) },
		"only the newest": func(k *kmsg.ApiVersionsResponseApiKey) {
			k.MinVersion = min(k.MaxVersion, kmsg.RequestForKey(k.ApiKey).MaxVersion())
		},
		"not the newest": func(k *kmsg.ApiVersionsResponseApiKey) {
			if k.ApiKey != kmsg.EndTxn.Int16() { // without v5, franz-go would mix the two transaction protocols
				k.MaxVersion = max(k.MinVersion, k.MaxVersion-1)
			}
		},
	}) {
		t.Run(name, func(t *testing.T) {
			report := (&standIn{narrow: narrow}).runOnCluster(t, someOrAllCases())
			for _, r := range report.Results {
				skipped := r.Verdict == conformance.Skip && r.ID != "offsets/epoch/1"
				if r.Verdict != conformance.Pass && !skipped {
					t.Error(r.Text(nil))
				}
			}
			t.Log(report.Summary())
		})
	}
}

func TestIgnoredReplicaAssignmentIsNoFailure(t *testing.T) {
	spreads := requestBug(func(req *kmsg.CreateTopicsRequest) {
		for i := range req.Topics[0].ReplicaAssignment {
			req.Topics[0].ReplicaAssignment[i].Replicas = []int32{int32(3 - i%3)}
		}
	})
	for _, id := range sweep.Slice(0, []string{"txn/verify/6", "fetch/limit/1", "fetch/session/1"}) {
		text := disruptedRun{brokers: 3, always: spreads}.want(t, conformance.Skip, id)
		wantText(t, text, "needs a broker that follows the replica assignment")
	}
}
