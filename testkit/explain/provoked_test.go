package explain_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// rejectionOf returns the event for an error of a client. change may be nil.
func rejectionOf(client string, api kmsg.Key, code *kerr.Error, change func(*event.Event)) event.Event {
	e := event.Of(event.Refused)
	e.Node, e.Client, e.API, e.Code = 1, client, api.Int16(), code.Code
	if change != nil {
		change(&e)
	}
	return e
}

// showsLast reports whether why, and the terminal of dev, show the last of events, which happen a second apart.
func showsLast(t *testing.T, events ...event.Event) (inWhy, inTerminal bool) {
	t.Helper()
	var w explain.Warner
	for i := range events {
		e := &events[i]
		e.N, e.At = uint64(i+1), time.Now().Add(time.Duration(i)*time.Second-time.Hour).UnixNano()
		cause, _ := w.Warning(e)
		inTerminal = cause != ""
	}
	summary, err := explain.SummarizeEvents(events, false, explain.Query{}, context.DeadlineExceeded)
	if err != nil { // it has found nothing
		return false, inTerminal
	}
	isLast := func(x explain.Explanation) bool { return x.Refused != nil && x.Refused.N == uint64(len(events)) }
	return slices.ContainsFunc(slices.Concat(summary.Entries...), isLast), inTerminal
}

func TestOnlyWhatTheChecksProvokeIsLeftOut(t *testing.T) {
	const suite, verify, user = checkers.Suite, checkers.Verify, "oncelog-6bce4380-acl-topic-1-3-user4"
	inCase := func(id string) func(*event.Event) {
		return func(e *event.Event) { e.Topic = "oncelog-6bce4380-" + id + "-3-topic1" }
	}
	failure := func(kind, reason string) func(*event.Event) {
		return func(e *event.Event) { e.Action, e.State, e.Reason = kind, "SASL_PLAINTEXT", reason }
	}
	login := func(name string) event.Event {
		wrong := failure(connfail.Login, "the password is wrong; user "+name+", mechanism PLAIN")
		return rejectionOf(suite, kmsg.SASLAuthenticate, kerr.SaslAuthenticationFailed, wrong)
	}
	mechanism := func(name string) event.Event {
		unsupported := failure(connfail.Login, "Unsupported SASL mechanism "+name)
		return rejectionOf(suite, kmsg.SASLHandshake, kerr.UnsupportedSaslMechanism, unsupported)
	}
	noLogin := func(client string) event.Event {
		return rejectionOf(client, kmsg.Metadata, kerr.UnknownServerError, failure(connfail.WrongProtocol, "no login"))
	}
	denial := func(name string, code *kerr.Error) event.Event {
		return rejectionOf(suite, kmsg.InitProducerID, code, func(e *event.Event) {
			inCase("txn-unknown-1")(e)
			e.Principal, e.Operation, e.Resource = "User:"+name, "write", "topic:"+e.Topic
		})
	}
	produce := func(client string, code *kerr.Error, id string) event.Event {
		return rejectionOf(client, kmsg.Produce, code, inCase(id))
	}
	ofCase, idle := produce(suite, kerr.CorruptMessage, "produce-batch-1"), event.Of(event.Advance)
	newUser := event.Of(event.Request)
	newUser.Client, newUser.API = suite, kmsg.AlterUserSCRAMCredentials.Int16()
	for name, c := range map[string]struct{ shown, hidden []event.Event }{
		"a wrong password":         {[]event.Event{login("alice")}, []event.Event{newUser, login(user)}},
		"a wrong mechanism":        {[]event.Event{mechanism("GSSAPI")}, []event.Event{ofCase, mechanism("UNKNOWN")}},
		"no login":                 {[]event.Event{noLogin(suite)}, []event.Event{ofCase, noLogin(suite)}},
		"no login after a run":     {[]event.Event{ofCase, idle, idle, idle, noLogin(suite)}, nil},
		"no login of verify":       {[]event.Event{ofCase, noLogin(verify)}, nil},
		"a mistake of verify":      {[]event.Event{produce(verify, kerr.InvalidRecord, "produce-batch-1")}, []event.Event{ofCase}},
		"a permission for a topic": {[]event.Event{denial("bob", kerr.TopicAuthorizationFailed)}, nil},
		"a permission for an id": {
			[]event.Event{denial("bob", kerr.TransactionalIDAuthorizationFailed)},
			[]event.Event{denial(user, kerr.TransactionalIDAuthorizationFailed)},
		},
		"a failure of the broker": {
			[]event.Event{produce(suite, kerr.UnknownServerError, "txn-zombie-3")},
			[]event.Event{produce(suite, kerr.UnknownServerError, "produce-codec-4")},
		},
		"a low limit": {
			[]event.Event{produce(suite, kerr.MessageTooLarge, "txn-zombie-3")},
			[]event.Event{produce(suite, kerr.MessageTooLarge, "produce-batch-4")},
		},
		"an unforeseen error": {[]event.Event{produce(suite, kerr.PolicyViolation, "produce-codec-4")}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			inWhy, inTerminal := showsLast(t, c.shown...)
			if cause, _ := explain.Warning(&c.shown[len(c.shown)-1]); !inWhy || inTerminal != (cause != "") {
				t.Errorf("the real error is in why: %t, and in the terminal: %t; an application gets %q", inWhy, inTerminal, cause)
			}
			if inWhy, inTerminal = showsLast(t, c.hidden...); inWhy || inTerminal {
				t.Errorf("the provoked error is in why: %t, and in the terminal: %t", inWhy, inTerminal)
			}
		})
	}
}

func TestALoginOfTheSuiteWhereThereIsNoneIsShownUnlessACaseRepeatsIt(t *testing.T) {
	handshake := rejectionOf(checkers.Suite, kmsg.SASLHandshake, kerr.IllegalSaslState, func(e *event.Event) {
		e.Action, e.State, e.Conn = connfail.WrongProtocol, "PLAINTEXT", 2
	})
	if inWhy, inTerminal := showsLast(t, handshake); !inWhy || inTerminal {
		t.Errorf("one handshake is in why: %t, and in the terminal, which cannot know that no other follows: %t", inWhy, inTerminal)
	}
	if inWhy, inTerminal := showsLast(t, handshake, handshake); inWhy || inTerminal {
		t.Errorf("two handshakes are in why: %t, and in the terminal: %t", inWhy, inTerminal)
	}
}

func TestUnavailabilityOfTheChecksIsShownDuringAnOutage(t *testing.T) {
	state := func(name string) event.Event {
		e := event.Of(event.Broker)
		e.Node, e.State = 3, name
		return e
	}
	fault := func(lasts bool) event.Event {
		e := event.Of(event.Fault)
		e.Rule, e.State, e.Lasting = "1", "hold-markers", lasts
		return e
	}
	for name, c := range map[string]struct {
		before  []event.Event
		isShown bool
	}{
		"no outage":          {nil, false},
		"an outage":          {[]event.Event{state("isolated")}, true},
		"an outage that was": {[]event.Event{state("killed"), state("started")}, false},
		"a fault":            {[]event.Event{fault(true)}, true},
		"a fault that was":   {[]event.Event{fault(true), fault(false)}, false},
		"a longer fault":     {[]event.Event{fault(true), state("killed"), state("started")}, true},
	} {
		for _, client := range []string{checkers.Suite, checkers.Verify} {
			unavailable := rejectionOf(client, kmsg.Produce, kerr.NotLeaderForPartition, nil)
			if got, _ := showsLast(t, append(slices.Clone(c.before), unavailable)...); got != c.isShown {
				t.Errorf("%s: the error of %s is shown: %t", name, client, got)
			}
			fenced := rejectionOf(client, kmsg.EndTxn, kerr.ProducerFenced, nil)
			if got, _ := showsLast(t, append(slices.Clone(c.before), fenced)...); got {
				t.Errorf("%s: the fenced producer of %s is shown", name, client)
			}
		}
	}
}

func TestTheChecksGetNoAdviceOnTheirClientIDs(t *testing.T) {
	for client, isShown := range map[string]bool{checkers.Verify: false, "shop": true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			s.writeOne()
			s.consume("", client)
			var offsets kadm.Offsets
			offsets.AddOffset(topic, 0, 1, -1)
			for _, group := range []string{"oncelog-verify-1f-a", "oncelog-verify-1f-b"} { // the fetches may be those of either
				s.coordinator(client, 0, group)
				s.must(kadm.NewClient(s.client(client)).CommitAllOffsets(t.Context(), group, offsets))
			}
			summary, _ := s.summaryOf(queryOf(s.events()), 5)
			if got := strings.Join(summary.Unknown, "\n"); strings.Contains(got, "its own client.id") != isShown {
				t.Errorf("the advice for %s must be shown: %t, in %q", client, isShown, got)
			}
		})
	}
}
