package fault

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/protocol"
)

// Limits on rules.
const (
	MaxRule  = 4 << 10 // bytes of one line
	MaxFile  = 1 << 20 // bytes of a file of rules
	MaxRules = 256     // in a Set, and in a file
)

// Parse parses a fault rule from one line: an action such as drop, then key=value pairs in any order. A value with
// spaces must be in double quotes.
func Parse(line string) (Rule, error) {
	if err := checkLine(line); err != nil {
		return Rule{}, err
	}
	name, rest := cutWord(strings.TrimSpace(line))
	act, err := actOf(name)
	if err != nil {
		return Rule{}, err
	}
	pairs, err := pairsOf(rest)
	if err != nil {
		return Rule{}, err
	}
	return build(act, pairs)
}

// ParseMatch parses only the conditions of a fault rule, such as "api=Produce topic=orders".
func ParseMatch(line string) (Match, error) {
	if err := checkLine(line); err != nil {
		return Match{}, err
	}
	pairs, err := pairsOf(line)
	if err != nil {
		return Match{}, err
	}
	for _, p := range pairs {
		if !slices.Contains(matching, p[0]) {
			return Match{}, fmt.Errorf("unknown key %q; the keys are %s", phrase.Shorten(p[0], maxQuoted), strings.Join(matching, ", "))
		}
	}
	r, err := build(Drop, pairs)
	return r.Match, err
}

func checkLine(line string) error {
	if len(line) > MaxRule {
		return fmt.Errorf("the rule has %d bytes; at most %d are allowed", len(line), MaxRule)
	}
	if !utf8.ValidString(line) {
		return errors.New("the rule is not UTF-8")
	}
	return nil
}

// pairsOf splits a line into its key=value pairs, and unquotes the values.
func pairsOf(rest string) (pairs [][2]string, err error) {
	for rest = strings.TrimSpace(rest); rest != ""; rest = strings.TrimSpace(rest) {
		name, value, found := strings.Cut(rest, "=")
		if !found || strings.ContainsAny(name, " \t\"") {
			word, _ := cutWord(rest)
			return nil, fmt.Errorf("%q must be key=value", phrase.Shorten(word, maxQuoted))
		}
		if value, rest, err = valueOf(value); err != nil {
			return nil, fmt.Errorf("%s=%w", name, err)
		}
		pairs = append(pairs, [2]string{name, value})
	}
	return pairs, nil
}

// cutWord splits s before its first space or tab.
func cutWord(s string) (word, rest string) {
	if end := strings.IndexAny(s, " \t"); end >= 0 {
		return s[:end], s[end:]
	}
	return s, ""
}

// valueOf returns the value at the start of s, unquoted if it is in quotes, and the rest of s.
func valueOf(s string) (value, rest string, err error) {
	if !strings.HasPrefix(s, `"`) {
		value, rest = cutWord(s)
		return value, rest, nil
	}
	quoted, err := strconv.QuotedPrefix(s)
	if err != nil {
		return "", "", fmt.Errorf("%s: the closing quote is missing, or an escape is not valid", phrase.Shorten(s, maxQuoted))
	}
	rest = s[len(quoted):]
	if rest != "" && rest[0] != ' ' && rest[0] != '\t' {
		return "", "", fmt.Errorf("put a space between %s and %q", phrase.Shorten(quoted, maxQuoted), phrase.Shorten(rest, maxQuoted))
	}
	value, err = strconv.Unquote(quoted)
	return value, rest, err
}

// ParseFile parses a file of fault rules. It has either one rule per line, where empty lines and lines that begin with
// # are skipped, or one JSON array of objects such as {"act": "drop", "api": "Produce", "nth": 2}.
func ParseFile(content []byte) ([]Rule, error) {
	if len(content) > MaxFile {
		return nil, fmt.Errorf("the file has %d bytes; at most %d are allowed", len(content), MaxFile)
	}
	lines := textfile.NewScanner(bytes.NewReader(content), MaxFile)
	lines.TakeBytes() // comments may have any encoding; Parse checks the rules
	var rules []Rule
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if len(rules) == 0 && strings.HasPrefix(line, "[") {
			return parseJSON(content)
		}
		if line == "" || line[0] == '#' {
			continue
		}
		r, err := Parse(line)
		if err != nil {
			return nil, lines.Errorf("%w", err)
		}
		if rules = append(rules, r); len(rules) > MaxRules {
			return nil, lines.Errorf("more than %d rules", MaxRules)
		}
	}
	return rules, lines.Err()
}

func parseJSON(content []byte) ([]Rule, error) {
	text, err := textfile.ReadAll(bytes.NewReader(content), MaxFile)
	if err != nil {
		return nil, err
	}
	var objects []map[string]any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&objects); err != nil {
		return nil, fmt.Errorf("rules in JSON must be an array of objects: %w", textfile.WithLine(text, err))
	}
	if d.More() {
		return nil, errors.New("rules in JSON: there is text after the array")
	}
	if len(objects) > MaxRules {
		return nil, fmt.Errorf("the file has %d rules; at most %d are allowed", len(objects), MaxRules)
	}
	rules := make([]Rule, 0, len(objects))
	for i, o := range objects {
		r, err := parseObject(o)
		if err != nil {
			return nil, fmt.Errorf("rule %d: %w", i+1, err)
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// describeJSON describes a decoded JSON value that is neither a string nor a number.
func describeJSON(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case []any:
		return "a list"
	case map[string]any:
		return "an object"
	}
	return fmt.Sprint(value)
}

func parseObject(o map[string]any) (Rule, error) {
	actName := ""
	var pairs [][2]string
	for name, value := range o {
		switch v := value.(type) {
		case string:
			if name == "act" {
				actName = v
				continue
			}
			pairs = append(pairs, [2]string{name, v})
		case json.Number:
			pairs = append(pairs, [2]string{name, v.String()})
		default:
			return Rule{}, fmt.Errorf("%q must be a string or a number, not %s", phrase.Shorten(name, maxQuoted), describeJSON(value))
		}
	}
	act, err := actOf(actName)
	if err != nil {
		return Rule{}, err
	}
	// Sort, so that the same one of several errors is reported each time.
	slices.SortFunc(pairs, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
	return build(act, pairs)
}

// build returns the validated fault rule with the given action and key-value pairs, with defaults for the missing keys.
func build(act Act, pairs [][2]string) (Rule, error) {
	r := Rule{Act: act, Nth: 1, Times: 1, Per: "all", Behind: 1, At: "request", Then: "close", As: "broken"}
	given := map[string]bool{}
	for _, p := range pairs {
		if given[p[0]] {
			return Rule{}, fmt.Errorf("%s is set twice", p[0])
		}
		given[p[0]] = true
		if err := r.set(p[0], p[1]); err != nil {
			return Rule{}, err
		}
	}
	if r.Chance > 0 && !given["times"] {
		r.Times = 0
	}
	if !given["idle"] && r.skipsIdleByDefault() {
		r.Idle = "no"
	}
	return r, r.checkRequired(given)
}

// skipsIdleByDefault reports whether the rule gets idle=no unless it has that key. An error or a
// closed connection disturbs an idle fetch as much as any other, and so does a fault of a broker.
func (r *Rule) skipsIdleByDefault() bool {
	disturbsIdleFetch := (r.Act == Error || r.Act == Close) && slices.ContainsFunc(r.Match.APIs, protocol.IsFetch)
	return r.canBeUsedUp() && !r.Act.Apart() && !disturbsIdleFetch && r.checkSkipsIdle() == nil
}

func (r *Rule) set(name, value string) error {
	at := slices.IndexFunc(keys[:], func(k key) bool { return k.name == name })
	if at < 0 {
		return fmt.Errorf("unknown key %q; the keys are %s", phrase.Shorten(name, maxQuoted), strings.Join(r.allowedKeys(), ", "))
	}
	k := &keys[at]
	if !k.anywhere && !slices.Contains(kinds[r.Act].keys, name) {
		return fmt.Errorf("%s has no effect on %s; its keys are %s", name, r.Act, strings.Join(r.allowedKeys(), ", "))
	}
	if len(value) > MaxRule || !k.set(r, value) {
		return fmt.Errorf("%s must be %s, not %s", name, k.want, strconv.Quote(phrase.Shorten(value, maxQuoted)))
	}
	return nil
}

// allowedKeys returns the names of the key=value options that the rule's action accepts.
func (r *Rule) allowedKeys() (names []string) {
	for _, k := range keys {
		if k.anywhere || slices.Contains(kinds[r.Act].keys, k.name) {
			names = append(names, k.name)
		}
	}
	return names
}

// immediateKeys are the matching keys that are meaningful in a rule that acts without a request.
var immediateKeys = []string{"topic", "partition", "txid", "node"}

// checkRequired returns an error if the rule lacks a key that its action requires, or has keys that do not fit
// together. given is the set of keys in the rule's text. It also sets the default timeout of Reorder.
func (r *Rule) checkRequired(given map[string]bool) error {
	if err := r.checkRegistry(); err != nil {
		return err
	}
	if err := r.checkSkipsIdle(); err != nil && r.Idle == "no" {
		return err
	}
	if r.AtOnce() {
		for _, k := range keys {
			if given[k.name] && (k.anywhere && !slices.Contains(immediateKeys, k.name) || k.name == "at") {
				return fmt.Errorf("%s needs api=: without it %s happens at once, and not when a request comes", k.name, r.Act)
			}
		}
	}
	switch {
	case r.Act == Error && !given["code"]:
		return errors.New("error needs code=, such as code=NOT_LEADER_OR_FOLLOWER")
	case r.Act == Delay && r.For == 0:
		return errors.New("delay needs for=, such as for=2s")
	case r.Act == Reorder && r.For == 0:
		r.For = defaultReorder
	case (r.Act == Clock || r.Act == SlowDisk) && r.By == 0:
		return fmt.Errorf("%s needs by=, such as by=60s", r.Act)
	case (r.Act == BumpEpoch || r.Act == Expire) && r.AtOnce() && r.Match.Transactional == "":
		return fmt.Errorf("%s needs txid=, a transactional id, or api= for that of a request", r.Act)
	case (r.Act == BumpEpoch || r.Act == Expire) && r.AtOnce() && strings.Contains(r.Match.Transactional, "*"):
		return fmt.Errorf("txid=%s must be one whole name: without api= %s happens at once", phrase.Shorten(r.Match.Transactional, maxQuoted), r.Act)
	case given["seed"] && !given["chance"]:
		return errors.New("seed needs chance=, such as chance=0.1")
	}
	return nil
}

// checkSkipsIdle returns an error if the rule cannot skip idle requests.
func (r *Rule) checkSkipsIdle() error {
	switch {
	case !slices.ContainsFunc(r.Match.APIs, decision.CanBeIdle):
		return errors.New("idle=no needs api= with Fetch, ShareFetch or OffsetCommit, because no other request can be idle")
	case slices.Contains(r.Match.APIs, kmsg.ShareFetch.Int16()) && !r.actsOnResponse():
		return errors.New("idle=no with api=ShareFetch needs lose-response, or a fault with at=response: " +
			"only the response shows whether there are records, and the broker has acquired them by then")
	}
	return nil
}
