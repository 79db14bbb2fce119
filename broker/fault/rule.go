package fault

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/apiname"
)

// Rejection is the error code for a rule whose failed write must reach the application. The errors about the size of a batch would
// not: Java's client splits the batch and sends it again after MESSAGE_TOO_LARGE, and kafka-python also after RECORD_LIST_TOO_LARGE.
const Rejection = "INVALID_RECORD"

// A Rule specifies a fault and the events that it applies to. Parse creates one.
type Rule struct {
	Act   Act
	Match Match
	// Idle is "no" if the rule skips a fetch without selected records, and an OffsetCommit that changes no selected offset.
	// Only package proxy can tell those from other requests. Parse sets it for most rules that they
	// could use up. It is "any" if the rule is meant for such requests too.
	Idle string

	// The matching events and the hits are counted separately for each value of Per. The rule is due
	// from the Nth event on until it has had Times hits, or for good if Times is 0. If Chance is above
	// 0, it acts on only that fraction of the events, chosen deterministically from Seed and the event.
	Nth, Times int64
	Per        string
	Chance     float64
	Seed       uint64

	For    time.Duration // Delay: the delay; Reorder: the limit; lasting faults: the duration, or 0 until the rule is removed
	After  time.Duration // Duplicate: the delay after the response
	By     time.Duration // Clock, SlowDisk
	At     string        // Delay, Close, Error and faults of brokers: "request" or "response"
	As     string        // FailDisk: "broken" or "full"
	Then   string        // Drop, LoseAnswer: "close" the connection, let it "hang", or "crash" the service; see Set.Crashes
	Behind int64         // Reorder: how many requests must overtake it
	Code   int16         // Error

	// Fast spares clients the wait that follows Kill, Pause and Isolate; see proxy.Stalls. It is not part of
	// the rule's text.
	Fast bool
}

// AtOnce reports whether the rule acts immediately when it is added, instead of waiting for a request.
func (r *Rule) AtOnce() bool { return r.Act.Apart() && len(r.Match.APIs) == 0 }

// canAffect reports whether the request e names what the rule's fault needs.
func (r *Rule) canAffect(e *Event) bool {
	switch {
	case decision.Spares(r.Match.Client, e.ClientID), r.skipsLookup(e.Key):
		return false
	case r.Act == UnknownID:
		return e.byID
	case r.Act == Expire, r.Act == BumpEpoch:
		return e.TransactionalID != ""
	case r.failsPartitions(e):
		return slices.ContainsFunc(e.requested(), func(p Part) bool { return r.Match.selects(e, &p) })
	}
	return true
}

// skipsLookup reports whether the rule ignores requests with this API key because a client sends
// them before its work, so that they would use the rule up.
func (r *Rule) skipsLookup(key int16) bool {
	return len(r.Match.APIs) == 0 && r.canBeUsedUp() && decision.IsLookup(key)
}

// canBeUsedUp reports whether requests that do not matter could take the hits of the rule. A test
// steps through the requests of Hold by itself.
func (r *Rule) canBeUsedUp() bool { return r.Times > 0 && r.Act != Hold }

// A Match holds the conditions that an event must meet. An empty field matches everything.
type Match struct {
	APIs          []int16
	Client        string // may contain * for any text, as may Topic, Group and TransactionalID
	Topic         string
	Partition     *int32
	Group         string
	Transactional string
	ProducerID    *int64
	Sequence      *int32 // the base sequence of a produced batch
	Node          *int32
	Acknowledges  string // "yes": only requests that acknowledge records of a share group
}

// Matches reports whether the request e meets all conditions of m. Those on topic, partition, producer ID and sequence
// must all be met by one of e.Parts, the topics and partitions that it names.
func (m *Match) Matches(e *Event) bool {
	if (len(m.APIs) > 0 || e.Key == SchemaRegistry) && !slices.Contains(m.APIs, e.Key) || m.Node != nil && *m.Node != e.Node {
		return false
	}
	if !like(m.Client, e.ClientID) || !like(m.Transactional, e.TransactionalID) || m.Acknowledges == "yes" && !e.Acknowledges {
		return false
	}
	if m.Group != "" && !slices.ContainsFunc(e.Groups, func(g string) bool { return like(m.Group, g) }) {
		return false
	}
	if m.Topic == "" && m.Partition == nil && m.Sequence == nil {
		return m.ProducerID == nil || *m.ProducerID == e.ProducerID
	}
	return m.part(e) != nil
}

// part returns the first of the topics and partitions named by the request e that meets m's conditions on topic,
// partition, producer ID and sequence, or nil.
func (m *Match) part(e *Event) *Part {
	for i := range e.Parts {
		if m.selects(e, &e.Parts[i]) {
			return &e.Parts[i]
		}
	}
	return nil
}

// selects reports whether p, a part of e, meets m's conditions on topic, partition, producer ID and sequence.
func (m *Match) selects(e *Event, p *Part) bool {
	pid := p.ProducerID
	if pid < 0 {
		pid = e.ProducerID
	}
	return like(m.Topic, p.Topic) && (m.Partition == nil || *m.Partition == p.Partition) &&
		(m.ProducerID == nil || *m.ProducerID == pid) && (m.Sequence == nil || *m.Sequence == p.Sequence)
}

// like reports whether name matches a pattern, in which each * stands for any text. An empty pattern matches everything.
func like(pattern, name string) bool {
	prefix, rest, isPattern := strings.Cut(pattern, "*")
	if !isPattern {
		return pattern == "" || pattern == name
	}
	name, ok := strings.CutPrefix(name, prefix)
	last := strings.LastIndex(rest, "*") + 1
	for middle := range strings.SplitSeq(rest[:last], "*") {
		if ok {
			_, name, ok = strings.Cut(name, middle)
		}
	}
	return ok && strings.HasSuffix(name, rest[last:])
}

// String formats the rule as one line that Parse accepts.
func (r Rule) String() string {
	var b strings.Builder
	b.WriteString(string(r.Act))
	put := func(key, value string) {
		if strings.ContainsAny(value, " \t\"\\") || value == "" || strconv.Quote(value) != `"`+value+`"` {
			value = strconv.Quote(value)
		}
		b.WriteString(" " + key + "=" + value)
	}
	for _, k := range keys {
		if value := k.get(&r); value != "" && (k.anywhere || slices.Contains(kinds[r.Act].keys, k.name)) {
			put(k.name, value)
		}
	}
	return b.String()
}

// A key defines one key=value option of a rule. set parses a value, of which only the length was checked, and reports
// whether it is valid. get formats the value, or returns "" for the default.
type key struct {
	name     string
	anywhere bool // valid for all acts
	want     string
	set      func(r *Rule, text string) bool
	get      func(r *Rule) string
}

// matching lists the keys that select events.
var matching = []string{"api", "client", "topic", "partition", "group", "txid", "pid", "seq", "node", "acknowledges"}

var keys = [...]key{
	{"api", true, "names of APIs such as Produce,EndTxn", (*Rule).setAPIs, (*Rule).apis},
	textKey("client", func(r *Rule) *string { return &r.Match.Client }),
	textKey("topic", func(r *Rule) *string { return &r.Match.Topic }),
	numberKey("partition", func(r *Rule) **int32 { return &r.Match.Partition }),
	textKey("group", func(r *Rule) *string { return &r.Match.Group }),
	textKey("txid", func(r *Rule) *string { return &r.Match.Transactional }),
	numberKey("pid", func(r *Rule) **int64 { return &r.Match.ProducerID }),
	numberKey("seq", func(r *Rule) **int32 { return &r.Match.Sequence }),
	numberKey("node", func(r *Rule) **int32 { return &r.Match.Node }),
	choiceKey("acknowledges", true, func(r *Rule) *string { return &r.Match.Acknowledges }, "any", "yes"),
	valueKey("idle", true, "any or no", func(r *Rule) *string { return &r.Idle }, "", parseIdle),
	countKey("nth", true, func(r *Rule) *int64 { return &r.Nth }),
	{"times", true, "a number from 1 on, or all", (*Rule).setTimes, (*Rule).times},
	choiceKey("per", true, func(r *Rule) *string { return &r.Per }, "all", "client", "connection", "group", "partition", "pid", "txid"),
	valueKey("chance", true, "a share above 0, at most 1", func(r *Rule) *float64 { return &r.Chance }, 0, parseChance),
	valueKey("seed", true, "a number", func(r *Rule) *uint64 { return &r.Seed }, 0, parseSeed),
	durationKey("for", func(r *Rule) *time.Duration { return &r.For }),
	durationKey("after", func(r *Rule) *time.Duration { return &r.After }),
	durationKey("by", func(r *Rule) *time.Duration { return &r.By }),
	choiceKey("at", false, func(r *Rule) *string { return &r.At }, "request", "response"),
	choiceKey("then", false, func(r *Rule) *string { return &r.Then }, "close", "hang", "crash"),
	choiceKey("as", false, func(r *Rule) *string { return &r.As }, "broken", "full"),
	countKey("behind", false, func(r *Rule) *int64 { return &r.Behind }),
	{"code", false, "an error code such as NOT_LEADER_OR_FOLLOWER, or its number", (*Rule).setCode, (*Rule).code},
}

// valueKey defines the key=value option name of a fault rule. Its value is parsed by parse and stored in the field that
// at returns. anywhere makes it valid for all actions, want describes valid values for errors, and the value byDefault
// is omitted when the rule is formatted.
func valueKey[T comparable](name string, anywhere bool, want string, at func(*Rule) *T, byDefault T, parse func(string) (T, bool)) key {
	return key{name, anywhere, want, func(r *Rule, text string) (ok bool) {
		*at(r), ok = parse(text)
		return ok
	}, func(r *Rule) string {
		if *at(r) == byDefault {
			return ""
		}
		return fmt.Sprint(*at(r))
	}}
}

func textKey(name string, at func(*Rule) *string) key {
	return valueKey(name, true, "a name, which may contain *", at, "", func(text string) (string, bool) { return text, text != "" })
}

// numberKey defines the key=value option name of a fault rule as an optional non-negative integer, stored in the
// pointer field that at returns.
func numberKey[N int32 | int64](name string, at func(*Rule) **N) key {
	return key{name, true, "a number from 0 on", func(r *Rule, text string) bool {
		n, err := strconv.ParseInt(text, 10, 64)
		*at(r) = new(N(n))
		return err == nil && n >= 0 && int64(N(n)) == n
	}, func(r *Rule) string {
		if n := *at(r); n != nil {
			return fmt.Sprint(*n)
		}
		return ""
	}}
}

func countKey(name string, anywhere bool, at func(*Rule) *int64) key {
	return valueKey(name, anywhere, "a number from 1 on", at, 1, parseCount)
}

func parseCount(text string) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 1
}

// choiceKey defines the key=value option name of a fault rule. Its value is one of words, by default the first, and is
// stored in the field that at returns. anywhere makes it valid for all actions.
func choiceKey(name string, anywhere bool, at func(*Rule) *string, words ...string) key {
	return valueKey(name, anywhere, strings.Join(words, " or "), at, words[0], func(text string) (string, bool) {
		return text, slices.Contains(words, text)
	})
}

// maxDuration limits the durations in a rule.
const maxDuration = 24 * time.Hour

func durationKey(name string, at func(*Rule) *time.Duration) key {
	return valueKey(name, false, "a time such as 500ms or 2s, at most 24h", at, 0, func(text string) (time.Duration, bool) {
		d, err := time.ParseDuration(text)
		return d, err == nil && d >= 0 && d <= maxDuration
	})
}

func parseIdle(text string) (string, bool) { return text, text == "any" || text == "no" }

func parseChance(text string) (float64, bool) {
	share, err := strconv.ParseFloat(text, 64)
	return share, err == nil && share > 0 && share <= 1
}

func parseSeed(text string) (uint64, bool) {
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil
}

func (r *Rule) setAPIs(text string) bool {
	for name := range strings.SplitSeq(text, ",") {
		key := keyOf(name)
		if key < 0 {
			return false
		}
		if !slices.Contains(r.Match.APIs, key) {
			r.Match.APIs = append(r.Match.APIs, key)
		}
	}
	return true
}

// keyOf returns the API key with the given name, which is that of Kafka or of kmsg in any case, or -1 if there is none.
func keyOf(name string) int16 {
	if strings.EqualFold(name, registryName) {
		return SchemaRegistry
	}
	for key := range int16(kmsg.MaxKey + 1) {
		isNamed := strings.EqualFold(kmsg.NameForKey(key), name) || strings.EqualFold(apiname.Of(key), name)
		if isNamed && kmsg.RequestForKey(key) != nil {
			return key
		}
	}
	return -1
}

func (r *Rule) apis() string {
	var names []string
	for _, key := range r.Match.APIs {
		names = append(names, nameOf(key))
	}
	return strings.Join(names, ",")
}

func (r *Rule) setTimes(text string) (ok bool) {
	if text == "all" {
		r.Times = 0
		return true
	}
	r.Times, ok = parseCount(text)
	return ok
}

func (r *Rule) times() string {
	switch {
	case r.AtOnce():
		return ""
	case r.Times == 0:
		return "all"
	}
	return strconv.FormatInt(r.Times, 10)
}

func (r *Rule) setCode(text string) bool {
	n, err := strconv.ParseInt(text, 10, 16)
	if err != nil {
		n = codeOf(text)
	}
	r.Code = int16(n)
	return kerr.TypedErrorForCode(r.Code) != nil
}

// codeOf returns the Kafka error code with the given name, ignoring case, or 0 if there is none.
func codeOf(name string) int64 {
	name = apiname.InErrorText(strings.ToUpper(name))
	for code := int64(-1); code < 1000; code++ {
		if code != 0 && apiname.OfError(int16(code)) == name {
			return code
		}
	}
	return 0
}

func (r *Rule) code() string {
	if r.Code == 0 {
		return ""
	}
	return apiname.OfError(r.Code)
}
