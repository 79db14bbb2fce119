package proxy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol/event"
)

// What a client has got.
const (
	gotNothing = "nothing"
	gotClosed  = "a closed connection"
	gotOK      = "NONE"
	gotError   = "TOPIC_AUTHORIZATION_FAILED"
)

// An effect is what a fault does to a request.
type effect struct {
	during, after        string // what the client has got while the fault lasts, and after it
	forwarded, delivered event.Transit
}

var effects = map[string]effect{
	"drop":                               {gotClosed, gotClosed, event.Dropped, event.Dropped},
	"drop then=hang":                     {gotNothing, gotClosed, event.Dropped, event.Dropped},
	"lose-response":                      {gotClosed, gotClosed, event.Passed, event.Dropped},
	"lose-response then=hang":            {gotNothing, gotClosed, event.Passed, event.Dropped},
	"duplicate after=1s":                 {gotOK, gotOK, event.Repeated, event.Passed},
	"delay for=1s":                       {gotNothing, gotOK, event.Delayed, ""},
	"delay for=1s at=response":           {gotNothing, gotOK, event.Passed, event.Delayed},
	"reorder behind=1":                   {gotNothing, gotOK, event.Delayed, ""},
	"hold":                               {gotNothing, gotOK, event.Delayed, ""},
	"close":                              {gotClosed, gotClosed, event.Passed, event.Dropped},
	"close at=response":                  {gotClosed, gotClosed, event.Passed, event.Dropped},
	"error code=" + gotError:             {gotError, gotError, event.Dropped, event.Replaced},
	"error at=response code=" + gotError: {gotError, gotError, event.Passed, event.Replaced},
}

// selectingKeys has the keys that can select each request.
var selectingKeys = map[kmsg.Key][]string{
	kmsg.Produce:         {"api", "client", "node", "topic", "partition", "txid", "pid", "seq"},
	kmsg.Fetch:           {"api", "client", "node", "topic", "partition"},
	kmsg.OffsetCommit:    {"api", "client", "node", "topic", "partition", "group"},
	kmsg.TxnOffsetCommit: {"api", "client", "node", "topic", "partition", "group", "txid", "pid"},
	kmsg.EndTxn:          {"api", "client", "node", "txid", "pid"},
}

// otherValues has a value for each selecting key that no request of these tests has.
var otherValues = map[string]string{
	"client": "other", "node": "9", "topic": "other", "partition": "9", "group": "other", "txid": "other", "pid": "999999", "seq": "9",
	"acknowledges": "yes",
}

// The states of a client when the rule is added.
const (
	starting       = "starting"
	idle           = "idle" // a consumer has a Fetch waiting
	waitingSession = "waiting in a session"
	idleSession    = "between the fetches of a session"
)

// An effectCase is one rule and one request.
type effectCase struct {
	form   string
	api    kmsg.Key
	key    string
	client string
	topics int

	skipsIdle bool // the rule has idle=no, and idle requests come first
}

func effectCases(api kmsg.Key, form string, skipsIdle bool) (all []effectCase) {
	clients := []string{starting, idle}
	if api == kmsg.Fetch {
		clients = append(clients, waitingSession, idleSession)
	}
	for _, key := range selectingKeys[api] {
		for _, client := range clients {
			all = append(all, effectCase{form, api, key, client, 1, skipsIdle}, effectCase{form, api, key, client, 2, skipsIdle})
		}
	}
	return all
}

func (c effectCase) selectsPartition() bool { return c.key == "topic" || c.key == "partition" }
func (c effectCase) hasRecords() bool       { return c.api == kmsg.Produce || c.api == kmsg.Fetch }
func (c effectCase) is(act fault.Act) bool  { return strings.HasPrefix(c.form, string(act)) }

// spares reports whether the fault must leave the partition p alone.
func (c effectCase) spares(p partition) bool {
	return c.is(fault.Error) && c.hasRecords() && c.selectsPartition() && p == audit
}

// effect returns what must happen. The broker serves a Fetch that matches only by its response, or that has other partitions.
func (c effectCase) effect() effect {
	want := effects[c.form]
	late := c.skipsIdle || c.client == idle || c.client == waitingSession || c.client == idleSession && c.selectsPartition()
	if served := c.api == kmsg.Fetch && (late || c.topics == 2 && c.spares(audit)); served && want.forwarded != event.Repeated {
		if want.forwarded == event.Delayed {
			want.delivered = event.Delayed
		}
		want.forwarded = event.Passed
	}
	return want
}

// stores returns how often the request must have taken effect in p, during the fault or after it.
func (c effectCase) stores(p partition, after bool) int64 {
	forwarded := c.effect().forwarded
	switch sentTwice := c.is(fault.Duplicate) || c.is(fault.Reorder); {
	case c.spares(p), c.api == kmsg.Fetch:
		return 1
	case forwarded == event.Dropped, forwarded == event.Delayed && !after:
		return 0
	case sentTwice && after && c.api == kmsg.Produce && !c.isTransactional():
		return 2
	}
	return 1
}

func TestEachRuleHasItsEffectAtTheClient(t *testing.T) {
	for api := range selectingKeys {
		for form := range sweep.Map("error code="+gotError, effects) {
			play := func(name string, brokers int, skipsIdle bool) {
				t.Run(api.Name()+"/"+name, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						shop := newShop(t, brokers)
						for _, c := range effectCases(api, form, skipsIdle) {
							shop.prepare(c).check()
						}
					})
				})
			}
			if play(form, 1, false); decision.CanBeIdle(api.Int16()) {
				play(form+" idle=no", 1, true)
				play(form+" idle=no on three brokers", 3, true)
			}
		}
	}
}

// check plays the case, and compares what the client has got, what the broker has stored, the hit and its event.
func (x *trial) check() {
	var decoy, id string
	x.send(func() {
		if x.key != "api" {
			decoy = x.rule(fmt.Sprintf("drop api=%s %s=%s", x.api.Name(), x.key, otherValues[x.key]))
		}
		rule := fmt.Sprintf("%s api=%s %s", x.form, x.api.Name(), x.selector())
		if !x.skipsIdle {
			id = x.rule(rule + " idle=any")
			return
		}
		id = x.rule(rule + " idle=no")
		x.sendIdle()
	})
	pass(500 * time.Millisecond)
	x.checkState(x.effect().during, false)
	if x.is(fault.Reorder) {
		if end, ok := x.request.(*kmsg.EndTxnRequest); ok { // so that the held request does not race with the markers of this one
			end.ProducerEpoch = 100
		}
		x.connect(x.proxy.AddressOf(x.node)).call(x.request)
	}
	pass(time.Second)
	if note, err := x.finish(id); err != nil || note != "" {
		x.Errorf("%v: the rule ends with %v and the note %q", x.effectCase, err, note)
	}
	pass(500 * time.Millisecond)
	x.checkState(x.effect().after, true)
	x.checkHit(id)
	if decoy != "" {
		if _, err := x.finish(decoy); err == nil || !strings.Contains(err.Error(), strings.Split(x.selector(), "=")[1]) {
			x.Errorf("%v: a rule with another value ends with %v", x.effectCase, err)
		}
	}
	x.cleanUp()
}

func (x *trial) checkState(want string, after bool) {
	for _, p := range x.partitions {
		want := want
		if x.spares(p) {
			want = gotOK
		}
		if got := x.conn.result(p); got != want {
			x.Errorf("%v, after=%v: the client has got %s for %v, want %s", x.effectCase, after, got, p, want)
		}
		if got, want := x.stored(p), x.stores(p, after); got != want {
			x.Errorf("%v, after=%v: the request has taken effect %d times in %v, want %d", x.effectCase, after, got, p, want)
		}
	}
}

func (x *trial) checkHit(id string) {
	var rejected, served []string
	for _, p := range x.partitions {
		if x.spares(p) {
			served = append(served, p.String())
		} else if x.is(fault.Error) && x.hasRecords() {
			rejected = append(rejected, p.String())
		}
	}
	want := fmt.Sprintln(x.effect().forwarded, x.effect().delivered, rejected, served)
	hits, events := x.faults.Hits(id), x.eventsOf(id)
	if len(hits) != 1 || len(events) == 0 {
		x.Errorf("%v: %d hits and %d events", x.effectCase, len(hits), len(events))
		return
	}
	hit, e := hits[0], events[0]
	x.want(fmt.Sprint(x.effectCase, ": the hit"), fmt.Sprintln(hit.Forwarded, hit.Delivered, hit.Rejected, hit.Served), want)
	x.want(fmt.Sprint(x.effectCase, ": the event"),
		fmt.Sprintln(e.Forwarded, e.Delivered, strings.Fields(e.Rejected), strings.Fields(e.Served)), want)
	if e.Outcome != hit.Outcome || x.selectsPartition() && e.Topic != orders.topic || len(served) > 0 && strings.Contains(e.Digests, "audit") {
		x.Errorf("%v: the hit has the outcome %q, and its event is %+v", x.effectCase, hit.Outcome, e)
	}
}

// listedIn returns the names that the error for a bad rule lists.
func listedIn(t *testing.T, rule string) []string {
	_, err := fault.Parse(rule)
	_, list, found := strings.Cut(fmt.Sprint(err), "s are ")
	if !found {
		t.Fatalf("%s: %v", rule, err)
	}
	return strings.Split(list, ", ")
}

func TestEachFaultAndKeyHasItsEffectTested(t *testing.T) {
	counting := []string{"nth", "times", "per", "chance", "seed", "idle"} // package fault tests these, and skipsIdle the last
	forms := " " + strings.Join(slices.Collect(maps.Keys(effects)), " ") + " "
	for _, name := range listedIn(t, "zzzzzzzzzz") {
		if act := fault.Act(name); act.Apart() || act == fault.UnknownID {
			continue
		}
		if !strings.Contains(forms, " "+name+" ") {
			t.Errorf("add the fault %s to effects", name)
		}
		for _, key := range listedIn(t, name+" zzz=1") {
			if key != "api" && otherValues[key] == "" && !slices.Contains(counting, key) && !strings.Contains(forms, " "+key+"=") {
				t.Errorf("add the key %s to effects, or to otherValues and selectingKeys", key)
			}
		}
	}
}

func TestARuleWithAKeyThatItsRequestLacksSaysSo(t *testing.T) {
	s := &stand{T: t, faults: new(fault.Set)}
	for api, keys := range selectingKeys {
		for key, value := range otherValues {
			_, err := s.finish(s.rule(fmt.Sprintf("drop api=%s %s=%s", api.Name(), key, value)))
			if err == nil || strings.Contains(err.Error(), "Remove "+key+"=") == slices.Contains(keys, key) {
				t.Errorf("%s with %s: %v", api.Name(), key, err)
			}
		}
	}
}
