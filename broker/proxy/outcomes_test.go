package proxy

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
)

// This file compares the outcome of each fault of requests with what the broker and the client have got.

// A witnessed is a stand with a second proxy, without rules, that notes what the broker gets and sends.
type witnessed struct {
	*stand
	mu        sync.Mutex
	requests  int
	responses []kmsg.Response
}

func newWitnessed(t *testing.T) *witnessed {
	w := &witnessed{stand: &stand{T: t, broker: openBroker(t), faults: new(fault.Set)}}
	witness, err := Open(Config{
		Upstream: []string{w.broker.Address()}, Listen: "127.0.0.1:29092", Listener: w.broker.Listen, Dial: w.broker.Dial, Observe: w.see,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { witness.Close() })
	w.proxy = openBefore(t, w.faults, w.broker.Network, witness.Address())
	return w
}

func (w *witnessed) see(m Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !m.Answer {
		w.requests++
		return
	}
	response, err := decodeResponse(protocol.Request{Key: m.Event.Key, Version: m.Event.Version}, append(make([]byte, 4), m.Raw...))
	if err != nil {
		w.Error(err)
	}
	w.responses = append(w.responses, response)
}

// take returns and forgets what the broker has got and sent.
func (w *witnessed) take() (requests int, responses []kmsg.Response) {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	requests, responses, w.requests, w.responses = w.requests, w.responses, 0, nil
	return requests, responses
}

// An observation is what has happened to one request under a rule.
type observation struct {
	rule      fault.Rule
	outcome   string
	happened  bool            // the rule's verdict
	requests  int             // that the broker has got
	responses []kmsg.Response // that it has sent
	got       kmsg.Response   // by the client; nil for none
	isOpen    bool            // the client still waits
	took      time.Duration
}

func (w *witnessed) observe(line string, request kmsg.Request) (o observation) {
	w.take()
	conn, began := w.connect(w.proxy.Address()), time.Now()
	defer conn.Close()
	id := w.rule(line + " idle=any api=" + kmsg.NameForKey(request.Key()))
	conn.start(request)
	ctx, cancel := context.WithTimeout(w.Context(), 20*time.Second)
	defer cancel()
	if o.rule, o.outcome = w.faults.List()[0].Rule, noHit; w.faults.Wait(ctx, id, 1) == nil {
		o.outcome = w.faults.Hits(id)[0].Outcome
	}
	if synctest.Wait(); o.rule.Then == "hang" {
		o.isOpen = conn.result(orders) == gotNothing
	} else {
		<-conn.done
	}
	o.took = time.Since(began)
	_, verdict := w.finish(id)
	<-conn.done
	o.happened, o.got = verdict == nil, conn.response
	o.requests, o.responses = w.take()
	return o
}

// answered reports whether the broker's response with the given index has these codes.
func (o *observation) answered(i int, codes string) bool {
	return i < len(o.responses) && outcomeOf(o.responses[i]) == codes
}

// passed reports whether the broker has got n requests, and the client the response to the first one, if there was any.
func (o *observation) passed(n int) bool {
	if len(o.responses) == 0 {
		return o.requests == n && o.got == nil
	}
	return o.requests == n && o.got != nil && o.answered(0, outcomeOf(o.got))
}

func (o *observation) lost(requests int) bool {
	return o.requests == requests && o.got == nil && o.isOpen == (o.rule.Then == "hang")
}

// failed reports whether the client has got the rule's code, which has the given name, and no success.
func (o *observation) failed(code string) bool {
	if o.got == nil || code != wire.CodeName(o.rule.Code) {
		return false
	}
	_, isShared := o.got.(*kmsg.ShareFetchResponse) // its partitions have a second code, for acknowledgements
	return outcomeOf(o.got) == code || isShared && outcomeOf(o.got) == code+" and NONE"
}

const (
	faultTime = 20 * time.Millisecond
	noHit     = "no hit"
)

// meanings has each outcome: its faults, its text, whether the fault has then happened, and what must have been observed.
var meanings = []struct {
	faults, text string
	happened     bool
	isTrue       func(o *observation, words []string) bool
}{
	{"drop", `dropped before it reached the broker`, true, func(o *observation, _ []string) bool { return o.lost(0) }},
	{"close", `sent to the broker, without waiting for the response`, true, func(o *observation, _ []string) bool { return o.lost(1) }},
	{"lose-response close", `the broker responded with (.*), but (the response was lost|only half of the response was sent)`, true,
		func(o *observation, words []string) bool { return o.lost(1) && o.answered(0, words[0]) }},
	{"duplicate", `sent again; the broker responded with (.*)`, true,
		func(o *observation, words []string) bool { return o.passed(2) && o.answered(1, words[0]) }},
	{"delay hold", `delayed by 20ms|held`, true, func(o *observation, _ []string) bool { return o.passed(1) && o.took >= faultTime }},
	{"delay", `the broker responded with (.*), which was delayed by 20ms`, true,
		func(o *observation, words []string) bool {
			return o.passed(1) && o.answered(0, words[0]) && o.took >= faultTime
		}},
	{"reorder", `no other request overtook it within 20ms`, false, func(o *observation, _ []string) bool { return o.passed(1) }},
	{"error", `responded with (\w+)`, true, func(o *observation, words []string) bool { return o.requests == 0 && o.failed(words[0]) }},
	{"error", `the broker responded with (.*), which was replaced with (\w+)`, true,
		func(o *observation, words []string) bool {
			return o.requests == 1 && o.answered(0, words[0]) && o.failed(words[1])
		}},
	{"error", `(?:rejected|replaced the broker's response for) .* with (\w+)`, true, func(o *observation, words []string) bool {
		return o.requests == 1 && o.failed(words[0]) && len(o.got.(*kmsg.MetadataResponse).Brokers) > 0
	}},
	{"error", `removed .* from the list of all topics, .*`, true, func(o *observation, _ []string) bool {
		return o.passed(1) && len(o.responses[0].(*kmsg.MetadataResponse).Topics) > 0 && len(o.got.(*kmsg.MetadataResponse).Topics) == 0
	}},
	{"error", `nothing was done: .*`, false, func(o *observation, _ []string) bool { return o.passed(1) }},
	{"error", noHit, false, func(o *observation, _ []string) bool { // the error waits for a fetch that names a partition
		return o.passed(1) && o.got != nil && protocol.IsFetch(o.got.Key())
	}},
	{"lose-response duplicate delay close error", `the connection ended first`, false,
		func(o *observation, _ []string) bool { return o.requests == 1 && len(o.responses) == 0 && o.got == nil }},
}

var outcomeTexts = sync.OnceValue(func() (all []*regexp.Regexp) {
	for _, m := range meanings {
		all = append(all, regexp.MustCompile("^(?:"+m.text+")$"))
	}
	return all
})

func (o *observation) isTruthful() bool {
	for i, m := range meanings {
		if words := outcomeTexts()[i].FindStringSubmatch(o.outcome); words != nil {
			return slices.Contains(strings.Fields(m.faults), string(o.rule.Act)) && o.happened == m.happened && m.isTrue(o, words[1:])
		}
	}
	return false
}

// oldestAndNewest returns two versions of each API key: those that the broker offers, or else those that the proxy can parse.
func oldestAndNewest(offered []form) (all []form) {
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		own := slices.DeleteFunc(slices.Clone(offered), func(f form) bool { return f.key != key })
		if len(own) > 0 {
			all = append(all, own[0], own[len(own)-1])
		} else if key == kmsg.ControlledShutdown { // version 0 has a header of its own, which the proxy refuses
			all = append(all, form{key, 1})
		} else if key.Request() != nil {
			all = append(all, form{key, 0}, form{key, key.Request().MaxVersion()})
		}
	}
	return slices.Compact(all)
}

func TestEachFaultReportsWhatItHasDoneToEachRequest(t *testing.T) {
	rules := []string{
		"error code=LEADER_NOT_AVAILABLE at=response", "error code=LEADER_NOT_AVAILABLE",
		"drop", "drop then=hang", "lose-response", "lose-response then=hang", "duplicate", "reorder for=20ms", "hold for=20ms",
	}
	for _, at := range []string{" at=request", " at=response"} {
		rules = append(rules, "delay for=20ms"+at, "close"+at)
		for _, code := range []string{"TOPIC_AUTHORIZATION_FAILED", "NOT_COORDINATOR", "UNSUPPORTED_VERSION", "FETCH_SESSION_ID_NOT_FOUND"} {
			rules = append(rules, "error code="+code+at)
		}
	}
	for _, rule := range sweep.Slice(0, rules) {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWitnessed(t)
				admin := w.connect(w.proxy.Address())
				for _, f := range oldestAndNewest(admin.forms()) {
					for _, lists := range []string{"one element", "empty", "null"} {
						s, request := admin.ensureTopic(1), f.empty(lists == "null")
						if s.name = strings.ReplaceAll(f.String(), " ", "-"); lists == "one element" {
							request = f.naming(s)
						}
						if o := w.observe(rule, request); !o.isTruthful() {
							t.Errorf("%v, whose lists are %s: %s", f, lists, o.describe())
						}
					}
				}
			})
		})
	}
}

func (o *observation) describe() string {
	return fmt.Sprintf("the outcome is %q, and the verdict %t. The broker has got %d requests, and sent %+v. The client has got %+v",
		o.outcome, o.happened, o.requests, o.responses, o.got)
}
