package try

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
)

// script returns a request log of a consumer: a JoinGroup, a Fetch of the records a and b from orders-0, and then
// lines, 10 ms apart.
func script(lines ...Line) (story []Line) {
	story = []Line{
		{Program: 1, API: "JoinGroup", Group: "payments", AnsweredMs: 1},
		{Ms: 1, Program: 1, API: "Fetch", AnsweredMs: 2, Parts: []Part{{Topic: "orders", Keys: []string{"a", "b"}, Records: 2}}},
	}
	for i, l := range lines {
		l.Ms = float64(10 * (i + 1))
		if len(l.Codes) == 0 && l.Act == "" {
			l.AnsweredMs = l.Ms + 1
		}
		if l.Program == 0 {
			l.Program = 1
		}
		story = append(story, l)
	}
	return story
}

func commit(l Line) Line {
	l.API, l.Parts = "OffsetCommit", []Part{{Topic: "orders", Offset: 2}}
	return l
}

func write(l Line) Line {
	l.API, l.Parts = "Produce", []Part{{Topic: "receipts", Offset: -1, Keys: []string{"a"}, Records: 1}}
	if l.Acks == 0 {
		l.Acks = -1
	}
	return l
}

// unanswered returns the request log line l as a Produce of key to the topic receipts with acks=0.
func unanswered(key string, l Line) Line {
	l.API, l.Parts = "Produce", []Part{{Topic: "receipts", Offset: -1, Keys: []string{key}, Records: 1}}
	return l
}

func TestCauses(t *testing.T) {
	lost, doubled := Wrong{Effect: "receipts", Lost: []string{"a"}}, Wrong{Effect: "receipts", Doubled: []string{"a"}}
	for name, c := range map[string]struct {
		evidence
		wrong Wrong
		want  string
	}{
		"lost without a group":                  {evidence{story: script()[1:], fromEnd: true}, lost, "no-group"},
		"doubled without a group":               {evidence{story: script(write(Line{}), write(Line{Program: 2}))[1:]}, doubled, "no-group"},
		"committed, then killed":                {evidence{story: script(commit(Line{})), commitsEarly: true}, lost, "commit-before-work"},
		"committed by a timer, late at first":   {evidence{story: script(write(Line{Act: fault.Drop, Hangs: true}), commit(Line{})), input: []*kgo.Record{{Key: []byte("a")}}, commitsEarly: true}, lost, "commit-during-work"},
		"committed by a timer":                  {evidence{story: script(commit(Line{}))}, lost, "commit-during-work"},
		"committed while a write waits":         {evidence{story: script(write(Line{Act: fault.Drop, Hangs: true}), commit(Line{}))}, lost, "commit-during-work"},
		"committed after a write that failed":   {evidence{story: script(write(Line{Codes: []string{"REQUEST_TIMED_OUT"}}), commit(Line{}))}, lost, "gives-up"},
		"no answer was asked for":               {evidence{story: script(unanswered("a", Line{Act: fault.Drop}), commit(Line{}))}, lost, "acks"},
		"sent without acks after a failure":     {evidence{story: script(unanswered("b", Line{Act: fault.Drop}), commit(Line{}))}, lost, "acks"},
		"nothing committed, and read on at end": {evidence{story: script(), fromEnd: true}, lost, "starts-at-end"},
		"committed after a rebalance":           {evidence{story: script(Line{API: "Heartbeat", Codes: []string{"REBALANCE_IN_PROGRESS"}}, commit(Line{}))}, lost, "skipped-in-rebalance"},
		"nothing is known":                      {evidence{story: script()}, lost, ""},
		"written by two starts":                 {evidence{story: script(write(Line{}), write(Line{Program: 2}))}, doubled, "output-and-offset-apart"},
		"sent twice without idempotence":        {evidence{story: script(write(Line{ProducerID: -1}), write(Line{ProducerID: -1}))}, doubled, "no-idempotence"},
		"another transactional id":              {evidence{story: script(write(Line{Txid: "x"}), Line{API: "TxnOffsetCommit"}, write(Line{Txid: "y", Program: 2}))}, doubled, "new-transactional-id"},
		"offset outside the transaction":        {evidence{story: script(write(Line{Txid: "x"}), write(Line{Txid: "x", Program: 2}))}, doubled, "offset-outside-transaction"},
		"by a member that was replaced":         {evidence{story: script(write(Line{}), write(Line{Program: 2}), commit(Line{Codes: []string{"UNKNOWN_MEMBER_ID"}}))}, doubled, "revoked-partition"},
		"read before it was committed":          {evidence{story: script(write(Line{Txid: "x"}), Line{API: "Fetch", Uncommitted: true, Parts: []Part{{Topic: "receipts"}}}, write(Line{Txid: "x", Program: 2}))}, doubled, "reads-uncommitted"},
		"sent as new after a lost answer": {
			evidence{story: script(write(Line{Act: fault.LoseAnswer}), write(Line{}))},
			doubled, "sent-as-new",
		},
		"read again after a lost answer": {
			evidence{story: script(write(Line{Act: fault.LoseAnswer}), script()[1], write(Line{}))},
			doubled, "output-and-offset-apart",
		},
		"read again among many": {
			evidence{story: script(
				write(Line{Act: fault.LoseAnswer}), Line{API: "Fetch", Parts: []Part{{Topic: "orders", Records: 200}}}, write(Line{}),
			)},
			doubled, "output-and-offset-apart",
		},
		"committed and killed, but the write was first": {
			evidence{story: script(commit(Line{}), unanswered("a", Line{Act: fault.Drop, Hangs: true}))},
			lost, "acks",
		},
		"acks=0, and never sent": {
			evidence{story: script(unanswered("b", Line{}), commit(Line{}))},
			lost, "acks",
		},
		"begins again at each start": {
			evidence{story: script(write(Line{}), write(Line{Program: 2})), commitsNever: true},
			doubled, "never-commits",
		},
		"begins again, and prints": {
			evidence{story: script(), commitsNever: true},
			Wrong{Effect: "stdout", Doubled: []string{"a"}}, "never-commits",
		},
		"committed and killed before it sent": {
			evidence{story: script(unanswered("b", Line{}), commit(Line{})), commitsEarly: true},
			lost, "commit-before-work",
		},
		"committed and killed as it sent": {
			evidence{story: script(commit(Line{}), unanswered("a", Line{Act: fault.Drop, Hangs: true})), commitsEarly: true},
			lost, "commit-before-work",
		},
		"elsewhere": {evidence{story: script()}, Wrong{Effect: "stdout", Doubled: []string{"a"}}, "effect-and-offset-apart"},
	} {
		c.outputs = []string{"receipts"}
		got := ""
		if causes := c.causes(1, []Wrong{c.wrong}); len(causes) > 0 {
			got = causes[0].Name
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if c.want != "" && (mistakes[c.want].what == "" || mistakes[c.want].advice == "") {
			t.Errorf("%s has no advice", c.want)
		}
	}
}

func TestCommitsFirst(t *testing.T) {
	overtaking := script(commit(Line{}), unanswered("a", Line{}))
	overtaking[3].Ms = overtaking[2].Ms + 0.1
	for name, c := range map[string]struct {
		story []Line
		want  bool
	}{
		"before": {script(commit(Line{}), write(Line{})), true},
		"after":  {script(write(Line{}), commit(Line{})), false},
		// The commit has overtaken the write before it.
		"at once after a write with acks=0": {overtaking, false},
		"before a write with acks=0":        {script(commit(Line{}), unanswered("a", Line{})), true},
		"never":                             {script(write(Line{})), false},
	} {
		if got := (&evidence{story: c.story, input: []*kgo.Record{{Key: []byte("a")}}, outputs: []string{"receipts"}}).commitsFirst(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// neverCommits is true only for a group consumer that committed no offset in this run or in the first. The summary then
// gives "never-commits" as the only cause of its duplicates.
func TestNeverCommitting(t *testing.T) {
	waits := script(write(Line{}))
	for name, c := range map[string]struct {
		evidence
		learned Learned
		want    bool
	}{
		"no commit":             {evidence{story: waits}, Learned{}, true},
		"a late commit":         {evidence{story: script(write(Line{}), commit(Line{}))}, Learned{}, false},
		"one in the first run":  {evidence{story: waits}, Learned{Kinds: map[string]int{"OffsetCommit": 1}}, false},
		"one in a transaction":  {evidence{story: waits}, Learned{Kinds: map[string]int{"TxnOffsetCommit": 1}}, false},
		"no group to commit to": {evidence{story: waits[1:]}, Learned{}, false},
		"a producer":            {evidence{story: waits, producer: true}, Learned{}, false},
	} {
		if got := c.neverCommits(&c.learned); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}

	e := evidence{story: script(write(Line{}), write(Line{Program: 2})), outputs: []string{"receipts"}}
	wrong := []Wrong{{Effect: "receipts", Doubled: []string{"a"}}, {Effect: "stdout", Doubled: []string{"a"}}}
	r := Result{Learned: Learned{NeverCommits: true, Client: Client{Name: "kafka-go"}}, Settings: Settings{Outputs: e.outputs}}
	r.Tried = []Run{{N: 1, Failure: Failure{Act: KillBefore}, Outcome: Broken, Effects: wrong, Causes: e.causes(1, wrong)}}
	r.explainRestarts()
	effects, _ := judge([]Yield{oneReceipt[0], {Effect: "stdout", Counts: oneReceipt[0].Counts}}, r.Tried)
	for _, effect := range effects {
		if len(effect.Causes) != 1 || effect.Cause != "never-commits" || !strings.HasPrefix(effect.Causes[0].Advice, "Call CommitMessages") {
			t.Errorf("%s: %+v", effect.Name, effect.Causes)
		}
	}
}

// withoutReportedLosses keeps only acknowledged records as lost, because a producer that exits with an error has
// reported its failed writes.
func TestPromised(t *testing.T) {
	wrong := []Wrong{{Effect: "receipts", Lost: []string{"a", "c"}}}
	e := evidence{story: script(write(Line{})), outputs: []string{"receipts"}}
	if got := e.withoutReportedLosses(wrong); len(got) != 1 || !slices.Equal(got[0].Lost, []string{"a"}) {
		t.Errorf("%v, want only a, which was acknowledged", got)
	}
}
