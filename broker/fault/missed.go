package fault

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file finds out why no request has matched a rule.

// maxNearMisses limits the values that a reason lists for each key.
const maxNearMisses = 3

// A selector is a key that selects requests.
type selector struct {
	name   string
	noun   string // for its value in a request; empty if each request has one
	remove func(*Match)
	values func(*Event) []string
}

var selectors = []selector{
	{"api", "", func(m *Match) { m.APIs = nil }, func(e *Event) []string { return named(e.API()) }},
	{"client", "", func(m *Match) { m.Client = "" }, func(e *Event) []string { return named(e.ClientID) }},
	{"topic", "topic", func(m *Match) { m.Topic = "" }, ofParts(func(p Part) []string { return named(p.Topic) })},
	{"partition", "partition", func(m *Match) { m.Partition = nil }, ofParts(func(p Part) []string { return numbered(p.Partition) })},
	{"group", "group", func(m *Match) { m.Group = "" }, func(e *Event) []string { return e.Groups }},
	{"txid", "transactional id", func(m *Match) { m.Transactional = "" }, func(e *Event) []string { return named(e.TransactionalID) }},
	{"pid", "producer id", func(m *Match) { m.ProducerID = nil }, func(e *Event) []string { return numbered(e.ProducerID) }},
	{"seq", "sequence number", func(m *Match) { m.Sequence = nil }, ofParts(func(p Part) []string { return numbered(p.Sequence) })},
	{"node", "", func(m *Match) { m.Node = nil }, func(e *Event) []string { return numbered(e.Node) }},
	{"acknowledges", "acknowledgements", func(m *Match) { m.Acknowledges = "" }, func(e *Event) []string {
		if e.Acknowledges {
			return []string{"yes"}
		}
		return nil
	}},
}

func named(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}

func numbered[N int32 | int64](n N) []string {
	if n < 0 {
		return nil
	}
	return []string{fmt.Sprint(n)}
}

func ofParts(values func(Part) []string) func(*Event) []string {
	return func(e *Event) (all []string) {
		for _, p := range e.Parts {
			all = append(all, values(p)...)
		}
		return all
	}
}

// misses summarizes the requests that a rule has not matched.
type misses struct {
	near      map[string][]string // by key, the values of requests that differed only in it; at most one more than maxNearMisses
	idleFetch bool                // a fetch differed only because it named no partition
	idle      bool                // a request matched, but idle=no skipped it
	acquired  bool                // a ShareFetch matched only when it had acquired its records
	lookup    bool                // a request matched, but only a rule with api= counts it
	unfit     bool                // a request matched, but lacked what the fault needs
	far       bool                // a request of the rule's API differed in several keys
}

// see records a request on which r has not acted because it does not match.
func (m *misses) see(r *Rule, e *Event) {
	apis := Match{APIs: r.Match.APIs}
	isNamed := func(key kmsg.Key) bool { return slices.Contains(r.Match.APIs, key.Int16()) }
	if decision.Spares(r.Match.Client, e.ClientID) || !apis.Matches(e) && !slices.ContainsFunc(decision.Replaces(e.Key), isNamed) {
		return
	}
	if r.skipsLookup(e.Key) && r.Match.Matches(e) {
		m.lookup = true
		return
	}
	if r.Match.Matches(e) {
		m.unfit = true
		return
	}
	m.far = m.far || apis.Matches(e)
	for _, key := range selectors {
		others := r.Match
		if key.remove(&others); !others.Matches(e) {
			continue
		}
		selected := *e
		selected.Parts = slices.DeleteFunc(slices.Clone(e.Parts), func(p Part) bool { return !others.selects(e, &p) })
		if values := key.values(&selected); len(values) > 0 {
			m.add(key.name, values)
		} else if key.name != "topic" && key.name != "partition" {
			m.add(key.name, []string{""})
		}
	}
	anywhere := r.Match
	anywhere.Topic, anywhere.Partition = "", nil
	m.idleFetch = m.idleFetch || protocol.IsFetch(e.Key) && len(e.Parts) == 0 && anywhere.Matches(e)
}

func (m *misses) add(key string, values []string) {
	if m.near == nil {
		m.near = map[string][]string{}
	}
	for _, value := range values {
		if value = abbreviate(value); len(m.near[key]) <= maxNearMisses && !slices.Contains(m.near[key], value) {
			m.near[key] = append(m.near[key], value)
		}
	}
}

// abbreviate leaves out the middle of a long name. Generated client ids differ at their end.
func abbreviate(name string) string {
	const kept = 40
	if len(name) <= 2*kept {
		return name
	}
	return strings.ToValidUTF8(name[:kept]+"..."+name[len(name)-kept:], "")
}

// reason returns one or two sentences on why no request has matched r.
func (m *misses) reason(r *Rule) string {
	requests := strings.TrimSpace(strings.ReplaceAll(r.apis(), ",", " or ") + " request")
	const idle = "The fetches of an idle session match only when they deliver selected records, and none did"
	switch key := r.impossibleKey(); {
	case key != nil:
		return fmt.Sprintf("%ss have no %s, so the rule can never match. Remove %s=, or use client= instead", requests, key.noun, key.name)
	case m.acquired:
		return "A ShareFetch " + traffic.Escaped
	case m.idle:
		return fmt.Sprintf("The %ss were idle: they delivered no selected record, and committed no new offset. "+
			"Check that the test writes its input after the rule, or starts the consumer after it. "+
			"To affect idle requests, write idle=any", requests)
	case m.unfit && (r.Act == Expire || r.Act == BumpEpoch):
		return fmt.Sprintf("The %ss had no transactional id", requests)
	case m.unfit && r.Act == UnknownID:
		return "No request asked for a schema by its id, and clients keep the schemas that they have read"
	case m.lookup:
		return "A rule without api= skips Metadata and ApiVersions requests, and only those fit its keys. " +
			"To affect them, write api=Metadata or api=ApiVersions"
	case len(m.near) > 0 && m.idleFetch:
		return m.nearText() + ". " + idle
	case len(m.near) > 0:
		return m.nearText()
	case m.idleFetch:
		return idle
	case m.far || m.unfit:
		return fmt.Sprintf("Clients sent %ss, but none came close to the rule. Check all its names", requests)
	}
	text := fmt.Sprintf("No %s arrived while the rule was active. Add it before the client sends the request", requests)
	if slices.Contains(r.Match.APIs, kmsg.Produce.Int16()) {
		text += ". A test's send bypasses all rules"
	}
	return text
}

func (m *misses) nearText() string {
	var all []string
	for _, key := range selectors {
		for i, value := range m.near[key.name] {
			switch quoted := strconv.Quote(value); {
			case i == maxNearMisses:
				all = append(all, "other values of "+key.name+"=")
			case value == "":
				all = append(all, "no "+cmp.Or(key.noun, key.name))
			case quoted != `"`+value+`"` || strings.Contains(value, " "):
				all = append(all, key.name+"="+quoted)
			default:
				all = append(all, key.name+"="+value)
			}
		}
	}
	return "Requests that differed from it in one key had " + strings.Join(all, ", ")
}

// impossibleKey returns a key of the rule for which none of its APIs can have a value, or nil.
func (r *Rule) impossibleKey() *selector {
	for _, key := range selectors {
		without := *r
		key.remove(&without.Match)
		has := func(api int16) bool { return len(key.values(fullEvent(api))) > 0 }
		if key.noun != "" && len(r.Match.APIs) > 0 && without.String() != r.String() && !slices.ContainsFunc(r.Match.APIs, has) {
			return &key
		}
	}
	return nil
}

// fullEvent returns an event that has a value for each key that a request with this API key can have.
func fullEvent(api int16) *Event {
	e := new(Match).event()
	if request := kmsg.RequestForKey(api); request != nil {
		fill(reflect.ValueOf(request))
		e.Describe(request, func([16]byte) string { return "any" })
	}
	if kmsg.Key(api) == kmsg.FindCoordinator { // its key is a group or a transactional id
		e.TransactionalID = "any"
	}
	return &e
}

// fill gives each name in v a value, and each list an element.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("any")
	case reflect.Array: // a topic id
		v.Index(0).SetUint(1)
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		fill(v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			const magic = 2
			v.SetBytes(bytes.Repeat([]byte{magic}, record.HeaderSize))
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fill(value)
			}
		}
	}
}

// A waitError is the error of Set.Wait. It wraps that of the context, without its words.
type waitError struct {
	text  string
	cause error
}

func (e waitError) Error() string { return e.text }
func (e waitError) Unwrap() error { return e.cause }

// unmetWait returns the error of a wait for n hits of r that cause has ended.
func (s *Set) unmetWait(r *activeRule, n int64, cause error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var seen string
	switch {
	case r.undone > 0:
		seen = "its fault is still in progress, and counts when it is over"
	case r.Hits > r.failed:
		seen = fmt.Sprintf("the rule matched %d of the requests", r.Matched)
	default:
		seen = r.whyNever(true)
	}
	return waitError{fmt.Sprintf("rule %s (%s) has hit %d times, but not yet %d: %s", r.ID, r.Line, r.Hits, n, seen), cause}
}
