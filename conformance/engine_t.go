package conformance

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/wire"
)

// waitTime is how long a case waits for a condition that must eventually hold.
const waitTime = 15 * time.Second

// A Check is one observation of a case, with its expected and actual values.
type Check struct {
	What string `json:"what"`
	Want string `json:"want"`
	Got  string `json:"got"`
	OK   bool   `json:"ok"`
	// Kafka is the value recorded from Apache Kafka for this check, set only if the check failed.
	Kafka string `json:"kafka,omitempty"`
	// Known reports whether the check failed in the same way in Config.Baseline.
	Known bool `json:"known,omitempty"`
	// Setup reports whether the check failed, and ended the case, while the case was being set up.
	Setup bool `json:"setup,omitempty"`
	// WrongRecords reports whether the check failed while it read back what the broker had acknowledged: records were
	// missing, duplicated, or visible without a commit. The level Should does not excuse that.
	WrongRecords bool `json:"wrong_records,omitempty"`
	// Class is set for a failed comparison of a sequence. It is the same in all sequences that fail in this way.
	Class string `json:"class,omitempty"`
	// Retried reports whether the check was made in an attempt that was retried.
	Retried bool `json:"retried,omitempty"`
}

// A T is the state of one running case: its connections, the resources that it created on the target, and its checks.
// Only the case's goroutine may use it.
type T struct {
	ctx       context.Context // used for all requests; canceled when the case ends
	cluster   *cluster
	prefix    string
	names     int
	*identity // of its requests
	extra     []*conn
	clients   []*kgo.Client
	topics    []*topic
	groups    []string
	members   []*member
	consumers []*consumer
	undo      []func(*T) // run first by the cleanup, newest first
	checks    []Check
	setup     setup
	skipped   string
	raced     bool           // see races
	wire      *wire.Recorder // nil records nothing

	producerIDs *idSet        // of the whole run; nil during the cleanup
	afterCrash  func(crash)   // the second part of a case of a crash
	crashComes  bool          // the suite will call afterCrash
	sequence    *sequence     // nil outside of that area
	patience    time.Duration // replaces waitTime if it is longer
	readingBack bool          // see readBack

	// oldest holds the lowest usable version by API key while the case runs with the oldest versions, and is otherwise nil.
	oldest map[int16]int16
}

// name returns a new name for a resource such as a topic or group. The name contains kind and is unique to this run and case.
func (t *T) name(kind string) string {
	t.names++
	return fmt.Sprintf("%s-%s%d", t.prefix, kind, t.names)
}

// record adds a check with the given name, outcome, and expected and actual values to the case, and returns ok.
func (t *T) record(what string, ok bool, want, got string) bool {
	t.checks = append(t.checks, Check{What: what, Want: want, Got: got, OK: ok})
	if !t.setup.active {
		t.setup.over = true
	}
	return ok
}

// failNow ends the case, whose last check has failed.
func (t *T) failNow() {
	t.checks[len(t.checks)-1].Setup = t.setup.active
	runtime.Goexit()
}

// fatalf records a failed check, with the formatted text as its actual value, and ends the case.
func (t *T) fatalf(what, want, format string, args ...any) {
	t.record(what, false, want, fmt.Sprintf(format, args...))
	t.failNow()
}

// must records a failed check and ends the case if err is not nil. what names the check, and want describes the expected result.
func (t *T) must(what, want string, err error) {
	if err != nil {
		t.fatalf(what, want, "%v", err)
	}
}

// skipf ends the case as skipped, with the formatted reason.
func (t *T) skipf(format string, args ...any) {
	t.skipped = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// code records a check that the error code got is one of want, and reports whether it is. The case continues either way.
func (t *T) code(what string, got int16, want ...int16) bool {
	ok := false
	names := make([]string, len(want))
	for i, w := range want {
		ok = ok || got == w
		names[i] = codeName(w)
	}
	return t.record(what, ok, strings.Join(names, " or "), codeName(got))
}

// mustCode is like requireCode, for a step that may be a part of the case's setup.
func (t *T) mustCode(what string, got int16, want ...int16) {
	defer t.step()()
	t.requireCode(what, got, want...)
}

// mustRead ends the case as failed if a request that reads the broker's state has an error. A success does not end the
// setup, which may wait for a state.
func (t *T) mustRead(what string, got int16) {
	if got == codeNone {
		defer t.step()()
	}
	t.requireCode(what, got, codeNone)
}

// requireCode checks that the error code got is one of want. If not, it ends the case as failed, because the remaining
// steps would be meaningless.
func (t *T) requireCode(what string, got int16, want ...int16) {
	if !t.code(what, got, want...) {
		t.failNow()
	}
}

// equal records a check that got and want are equal when formatted with fmt.Sprint, and reports whether they are.
func (t *T) equal(what string, got, want any) bool {
	g, w := fmt.Sprint(got), fmt.Sprint(want)
	return t.record(what, g == w, w, g)
}

// codeName returns Kafka's name and the number of an error code, or "NONE" for 0.
func codeName(code int16) string {
	if code == codeNone {
		return "NONE"
	}
	if e := kerr.TypedErrorForCode(code); e != nil {
		return fmt.Sprintf("%s (%d)", e.Message, code)
	}
	return fmt.Sprintf("error %d", code)
}

// until polls cond until it returns true. If that does not happen within waitTime, it ends the case as failed and
// reports the last value of seen.
func (t *T) until(what string, cond func() (seen string, ok bool)) {
	t.untilWithin(t.waitLimit(), what, cond)
}

// waitLimit returns how long the case waits for a condition that must eventually hold.
func (t *T) waitLimit() time.Duration { return max(waitTime, t.patience) }

// untilWithin polls cond until it returns true, and ends the case as failed if that takes longer than timeout. The
// failure says that a state did not come, so a wait for a value must use untilEqual.
func (t *T) untilWithin(timeout time.Duration, what string, cond func() (seen string, ok bool)) {
	if seen, ok := t.poll(timeout, cond); !ok {
		t.fatalf(what, "within "+timeout.String(), "%s", seen)
	}
}

// poll calls cond until it returns true or timeout has passed, and returns its last results. The checks and requests of
// unsuccessful attempts are marked as retried.
func (t *T) poll(timeout time.Duration, cond func() (seen string, ok bool)) (seen string, ok bool) {
	deadline := time.Now().Add(timeout)
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		mark, looked := t.wire.Mark(), len(t.checks)
		if seen, ok = cond(); ok {
			return seen, true
		}
		t.wire.Retried(mark)
		for i := looked; i < len(t.checks); i++ {
			t.checks[i].Retried = true
		}
		if time.Now().After(deadline) {
			return seen, false
		}
		t.pause(pause)
	}
}

// untilCode calls attempt repeatedly until it returns the error code want. It ends the case as failed after waitTime.
func (t *T) untilCode(what string, want int16, attempt func() int16) {
	t.untilEqual(what, codeName(want), func() any { return codeName(attempt()) })
}

// untilEqual calls get repeatedly until its result equals want when formatted with fmt.Sprint. After waitTime, it ends
// the case as failed, with want and the last result as the expected and actual values.
func (t *T) untilEqual(what string, want any, get func() any) {
	wanted := fmt.Sprint(want)
	last, ok := t.poll(t.waitLimit(), func() (string, bool) {
		seen := fmt.Sprint(get())
		return seen, seen == wanted
	})
	if !ok {
		t.fatalf(what, wanted, "%s", last)
	}
}

// settle calls attempt repeatedly while transient reports true for its error code, and returns the first other code. It
// ends the case as failed after waitTime.
func (t *T) settle(what string, transient func(int16) bool, attempt func() int16) int16 {
	var code int16
	t.until(what, func() (string, bool) {
		code = attempt()
		return codeName(code), !transient(code)
	})
	return code
}

// pause sleeps for d. It ends the case as failed if the case's context is done first.
func (t *T) pause(d time.Duration) {
	if !sleep.For(t.ctx, d) {
		t.fatalf("time", "the case ends", "%v", context.Cause(t.ctx))
	}
}

// node returns the current identity's connection to the broker with the given id, and opens it on first use.
func (t *T) node(id int32) *conn {
	if c := t.conns[id]; c != nil {
		return c
	}
	c := t.dialNode(id)
	t.conns[id] = c
	return c
}

// dialNode opens an additional connection to a broker, which is closed when the case ends.
func (t *T) dialNode(id int32) *conn {
	addr, ok := t.cluster.brokers[id]
	if !ok {
		t.fatalf("broker", "a broker of the cluster", "node %d is not in the metadata", id)
	}
	c, err := t.dial(t.ctx, t.wire, addr)
	t.must("connection to "+addr, "accepted", err)
	t.extra = append(t.extra, c)
	return c
}

// any returns the node id to use for requests that any broker can handle: the lowest one.
func (t *T) any() int32 { return t.cluster.nodes()[0] }

// newest returns the highest version of req that both sides support, capped at limit unless limit is negative. It skips
// the case if the target does not support the request at all. While the case runs with the oldest versions, they
// are the limit.
func (t *T) newest(req kmsg.Request, limit int16) int16 {
	if !t.cluster.offers(req.Key()) {
		t.skipf("needs %s, which is not offered", kmsg.NameForKey(req.Key()))
	}
	if first, ok := t.oldest[req.Key()]; ok {
		limit = max(first, t.cluster.apis[req.Key()].min)
	}
	return t.cluster.newest(req, limit)
}

// newest sets req to the highest version that both sides support, capped at limit unless limit is negative, and returns req.
func newest[R kmsg.Request](t *T, req R, limit int16) R {
	req.SetVersion(t.newest(req, limit))
	return req
}

// rpc sends req to the broker with the given node id and returns the response. A connection error ends the case.
func rpc[R kmsg.Response](t *T, node int32, req kmsg.Request) R {
	t.needsOffered(req)
	var resp kmsg.Response
	t.must(requestName(req), "an answer", t.onNode(node, func(c *conn) (err error) {
		resp, err = c.request(req)
		return err
	}))
	return resp.(R)
}

// rpcOn sends req on c and returns the response. A connection error ends the case.
func rpcOn[R kmsg.Response](t *T, c *conn, req kmsg.Request) R {
	t.needsOffered(req)
	resp, err := c.request(req)
	t.must(requestName(req), "an answer", err)
	return resp.(R)
}

// post sends req on c without waiting for a response, and returns its correlation id.
func (t *T) post(c *conn, req kmsg.Request) (correlation int32) {
	t.needsOffered(req)
	correlation, err := c.send(req)
	t.must(requestName(req), "sent", err)
	return correlation
}

// send sends req on c and returns a function that waits for the response.
func send[R kmsg.Response](t *T, c *conn, req kmsg.Request) (wait func() R) {
	correlation := t.post(c, req)
	return func() R {
		resp, err := c.receive(req, correlation)
		t.must(requestName(req), "an answer", err)
		return resp.(R)
	}
}

// single returns the only element of a list in a response. It ends the case as failed if there is none, or more than one.
func single[E any](t *T, all []E) E {
	if len(all) != 1 {
		t.fatalf(fmt.Sprintf("number of %T", *new(E)), "1", "%d", len(all))
	}
	return all[0]
}

func requestName(req kmsg.Request) string {
	return fmt.Sprintf("%s v%d", kmsg.NameForKey(req.Key()), req.GetVersion())
}

// close closes all connections and clients of the case.
func (t *T) close() {
	for _, c := range t.extra {
		c.close()
	}
	for _, cl := range t.clients {
		cl.Close()
	}
	clear(t.conns)
	t.extra = nil
}

// observe records a value as a check that always passes, for situations in which several results are correct.
func (t *T) observe(what string, seen string) { t.record(what, true, "any", seen) }

// races marks the case as one in which Kafka's responses depend on timing. Its checks still count, but Record keeps
// only its verdict, not its responses.
func (t *T) races() { t.raced = true }

// eachProtocol returns a case body that calls run once for each transaction protocol version that the target supports.
func eachProtocol(run func(t *T, tv int)) func(*T) {
	return func(t *T) {
		for _, tv := range t.protocols() {
			t.startOver()
			run(t, tv)
		}
	}
}

// protocols returns the transaction protocol versions, 1 and 2, that the target supports. It skips the case if there is none.
func (t *T) protocols() []int { return t.protocolsWith(tv1(), tv2()) }

// offsetProtocols is like protocols, for transactions that commit offsets.
func (t *T) offsetProtocols() []int { return t.protocolsWith(txnOffsets(1), txnOffsets(2)) }

// protocolsWith returns the transaction protocol versions whose needs the target meets. The oldest API versions have
// only protocol 1.
func (t *T) protocolsWith(needs1, needs2 []Need) []int {
	var all []int
	if t.cluster.missing(needs1) == "" {
		all = append(all, 1)
	}
	if t.oldest != nil {
		return all
	}
	if t.cluster.missing(needs2) == "" {
		all = append(all, 2)
	}
	if len(all) == 0 {
		t.skipf("%s", t.cluster.missing(needs1))
	}
	return all
}
