package fault

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// hitters offers events to a set with the rules of lines, and returns the id of the rule that hits
// each, or "-".
func hitters(t *testing.T, lines []string, events []Event) (ids []string) {
	t.Helper()
	var s Set
	for _, line := range lines {
		if _, err := s.Add(parse(t, line)); err != nil {
			t.Fatal(err)
		}
	}
	for _, e := range events {
		id := "-"
		if h := s.Decide(e); h != nil {
			id = h.RuleID
			h.Done("done")
		}
		ids = append(ids, id)
	}
	return ids
}

func TestARuleIsNotUsedUpByTheHitOfAnother(t *testing.T) {
	events := slices.Repeat([]Event{produced("app", "orders", 0)}, 5)
	for rules, want := range map[string]string{
		"lose-response; lose-response":       "12---",
		"lose-response; lose-response nth=2": "12---",
		"lose-response nth=2; lose-response": "21---",
		"drop times=2; close nth=2 times=2":  "1122-",
		"drop nth=2; close times=3":          "2122-",
		"drop times=all; close":              "11111",
		"drop; close chance=1 times=2":       "122--",
	} {
		if got := strings.Join(hitters(t, strings.Split(rules, "; "), events), ""); got != want {
			t.Errorf("%s: the hits are %s, want %s", rules, got, want)
		}
	}
}

// A modelRule has the keys of a rule that decide which requests it hits.
type modelRule struct {
	topic, per string
	nth, times int // times is 0 for all
	chance     string
}

func drawRule(random *rand.Rand) modelRule {
	oneOf := func(values ...string) string { return values[random.IntN(len(values))] }
	return modelRule{
		topic: oneOf("*", "*", "a", "b"), per: oneOf("all", "all", "client", "partition"), nth: 1 + random.IntN(3), times: random.IntN(4),
		chance: oneOf("", "", fmt.Sprint("chance=0.5 seed=", random.IntN(100))),
	}
}

func (r modelRule) String() string {
	times := strings.Replace(fmt.Sprint(r.times), "0", "all", 1)
	return fmt.Sprintf("drop topic=%s per=%s nth=%d times=%s %s", r.topic, r.per, r.nth, times, r.chance)
}

func (r modelRule) keyOf(e Event) string {
	return map[string]string{"client": e.ClientID, "partition": fmt.Sprint(e.Parts)}[r.per]
}

// take gives the rule id those events that it hits, and that no earlier rule has in ids.
func (r modelRule) take(t *testing.T, id string, events []Event, ids []string) {
	unlimited := r
	unlimited.times = 0
	drawn := hitters(t, []string{unlimited.String()}, events) // a draw depends on no other rule
	matches, hits := map[string]int{}, map[string]int{}
	for i, e := range events {
		if r.topic != "*" && r.topic != e.Parts[0].Topic {
			continue
		}
		key := r.keyOf(e)
		matches[key]++
		isDue := matches[key] >= r.nth && (r.times == 0 || hits[key] < r.times)
		if isDue && ids[i] == "-" && (r.chance == "" || drawn[i] != "-") {
			ids[i] = id
			hits[key]++
		}
	}
}

func TestRulesHitAsTheirModelSays(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		events, lines := make([]Event, 30), []string{}
		for i := range events {
			events[i] = produced(fmt.Sprint("app-", random.IntN(2)), []string{"a", "b"}[random.IntN(2)], random.Int32N(2))
		}
		want := slices.Repeat([]string{"-"}, len(events))
		for i := range 1 + random.IntN(5) {
			rule := drawRule(random)
			rule.take(t, fmt.Sprint(i+1), events, want)
			lines = append(lines, rule.String())
		}
		if got := hitters(t, lines, events); !slices.Equal(got, want) {
			t.Fatalf("seed %d: %q hit\n%v, want\n%v", seed, lines, got, want)
		}
	}
}

func TestChanceDrawsTheSameRequestsForASeed(t *testing.T) {
	const want = "-----1-1--1-1--1--1--1--1-1-1-"
	events := slices.Repeat([]Event{produced("app", "orders", 0)}, 30)
	if got := strings.Join(hitters(t, []string{"drop nth=3 chance=0.3 seed=7"}, events), ""); got != want {
		t.Errorf("the hits are %s, want %s", got, want)
	}
}

func TestARuleWithoutAPISkipsLookups(t *testing.T) {
	work := produced("app", "orders", 0)
	metadata, versions := work, Event{Key: kmsg.ApiVersions.Int16()}
	metadata.Key = kmsg.Metadata.Int16()
	for line, want := range map[string]string{
		"lose-response": "3", "drop topic=orders": "3", "drop nth=2": "5", "delay for=1s times=2": "3 5", "drop api=Metadata": "2",
		"hold": "1", "drop times=all": "1 2 3 4 5",
	} {
		if got := hits(t, line, versions, metadata, work, metadata, work); got != want {
			t.Errorf("%q acts on %q, want %q", line, got, want)
		}
	}
}

func TestWhichRulesSkipIdleRequestsByDefault(t *testing.T) {
	skipping := map[string]string{ // the values of api= with which each form does
		"drop":                     "Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit",
		"delay for=1s times=3":     "Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit",
		"duplicate nth=2":          "Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit",
		"reorder":                  "Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit",
		"lose-response":            "Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit ShareFetch Fetch,ShareFetch",
		"delay for=1s at=response": "Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit ShareFetch Fetch,ShareFetch",
		"error code=6":             "OffsetCommit",
		"close at=response":        "OffsetCommit",

		"hold": "", "kill": "", "expire at=response": "", "drop times=all": "", "drop chance=0.5": "", "drop idle=any": "",
	}
	for form, want := range skipping {
		var got []string
		for api := range strings.FieldsSeq("Produce Fetch OffsetCommit Fetch,Produce Fetch,OffsetCommit ShareFetch Fetch,ShareFetch") {
			rule := parse(t, form+" api="+api)
			if rule.Idle == "no" {
				got = append(got, api)
			}
			if again := parse(t, rule.String()); again.Idle != rule.Idle {
				t.Errorf("%q has idle=%s, but its text has idle=%s", rule, rule.Idle, again.Idle)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s gets idle=no with %q, want %q", form, got, want)
		}
	}
}
