package judge

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// script returns a request log of a consumer: a JoinGroup, a Fetch of the records a and b from orders-0, and then
// lines, 10 ms apart.
func script(lines ...story.Line) (all []story.Line) {
	all = []story.Line{
		{Program: 1, API: "JoinGroup", Group: "payments", AnsweredMs: 1},
		{Ms: 1, Program: 1, API: "Fetch", AnsweredMs: 2, Parts: []story.Part{{Topic: "orders", Keys: []string{"a", "b"}, Records: 2}}},
	}
	for i, l := range lines {
		l.Ms = float64(10 * (i + 1))
		if len(l.Codes) == 0 && l.Act == "" {
			l.AnsweredMs = l.Ms + 1
		}
		if l.Program == 0 {
			l.Program = 1
		}
		all = append(all, l)
	}
	return all
}

func commit(l story.Line) story.Line {
	l.API, l.Parts = "OffsetCommit", []story.Part{{Topic: "orders", Offset: 2}}
	return l
}

func write(l story.Line) story.Line {
	l.API, l.Parts = "Produce", []story.Part{{Topic: "receipts", Offset: -1, Keys: []string{"a"}, Records: 1}}
	if l.Acks == 0 {
		l.Acks = -1
	}
	return l
}

// unanswered returns the request log line l as a Produce of key to the topic receipts with acks=0.
func unanswered(key string, l story.Line) story.Line {
	l.API, l.Parts = "Produce", []story.Part{{Topic: "receipts", Offset: -1, Keys: []string{key}, Records: 1}}
	return l
}

// The requests of an instance that goes through a rebalance, and keeps only partition 1.
var (
	rejoin      = story.Line{API: "JoinGroup", Joins: true}
	synced      = story.Line{API: "SyncGroup"}
	otherCommit = story.Line{API: "OffsetCommit", Parts: []story.Part{{Topic: "orders", Partition: 1, Offset: 2}}}
)

// A client leaves a revoked partition out of a commit without explicit offsets, whenever the program writes its results.
func TestACommitWithoutARevokedPartitionHidesNoCause(t *testing.T) {
	for name, rebalance := range map[string][]story.Line{
		"classic":            {rejoin, synced},
		"cooperative":        {rejoin, synced, rejoin},
		"joined before":      {synced},
		"new group protocol": {{API: "ConsumerGroupHeartbeat"}},
	} {
		for at := range len(rebalance) + 1 {
			lines := slices.Insert(slices.Clone(rebalance), at, write(story.Line{}))
			e := Observation{Story: script(append(lines, otherCommit, refetched, write(story.Line{Program: 2}))...), Outputs: []string{"receipts"}}
			if got := e.doubled("a", "receipts"); got != "output-and-offset-apart" {
				t.Errorf("%s, written after %d of its requests: the cause is %q, want output-and-offset-apart", name, at, got)
			}
		}
	}
}

// A crash does not explain a duplicate in a partition that the program leaves out of each commit.
func TestAPartitionThatIsNeverCommittedIsNotCommittedSeparately(t *testing.T) {
	for name, c := range map[string]struct {
		last    []story.Line
		isApart bool
	}{
		"it commits only another partition": {[]story.Line{by(2, otherCommit)}, false},
		"it commits both":                   {[]story.Line{by(2, otherCommit), by(2, commit(story.Line{}))}, true},
		"its timer has not fired":           {nil, true},
	} {
		e := observed("ab", append([]story.Line{write(story.Line{}), killed, refetched, write(story.Line{Program: 2})}, c.last...)...)
		for effect, apart := range map[string]string{"receipts": "output-and-offset-apart", "stdout": "effect-and-offset-apart"} {
			if got := e.doubled("a", effect); (got == apart) != c.isApart {
				t.Errorf("%s: the cause in %s is %q", name, effect, got)
			}
		}
	}
}

// A rebalance does not explain a commit without the record's partition if the program has made such a commit before.
func TestAProgramThatOmitsPartitionsHasAnotherMistake(t *testing.T) {
	earlier := writeOf("b", story.Line{})
	for name, c := range map[string]struct {
		first []story.Line
		want  string
	}{
		"it commits what it has written":  {[]story.Line{earlier, commitUpTo(1, story.Line{})}, "output-and-offset-apart"},
		"it omits what it has written":    {[]story.Line{earlier, otherCommit}, ""},
		"it omits what it writes later":   {[]story.Line{otherCommit, earlier}, "output-and-offset-apart"},
		"it omits that after a rebalance": {[]story.Line{earlier, rejoin, synced, otherCommit}, "output-and-offset-apart"},
	} {
		e := observed("bac", append(c.first, rejoin, synced, write(story.Line{}), otherCommit, refetched, write(story.Line{Program: 2}))...)
		if got := e.doubled("a", "receipts"); got != c.want {
			t.Errorf("%s: the cause is %q, want %q", name, got, c.want)
		}
	}
}

func TestCauses(t *testing.T) {
	lost, doubled := Wrong{Effect: "receipts", Lost: []string{"a"}}, Wrong{Effect: "receipts", Doubled: []string{"a"}}
	for name, c := range map[string]struct {
		Observation
		wrong Wrong
		want  string
	}{
		"lost without a group": {Observation{Story: script()[1:], FromEnd: true}, lost, "no-group"},
		"doubled without a group": {Observation{Story: script(write(story.Line{}), write(story.Line{Program: 2}))[1:]}, doubled,
			"no-group"},
		"rejected, without a group": {
			Observation{Story: script(write(story.Line{Codes: []string{"RECORD_LIST_TOO_LARGE"}}))[1:]}, lost, "gives-up",
		},
		"sent twice, without a group": {
			Observation{Story: script(write(story.Line{ProducerID: -1, Act: fault.LoseAnswer}), write(story.Line{ProducerID: -1}))[1:]},
			doubled, "no-idempotence",
		},
		"it stores its own offsets": {
			Observation{Story: script(write(story.Line{}), story.Line{Program: 2, API: "Fetch", Parts: []story.Part{{Topic: "orders", Offset: 1}}},
				write(story.Line{Program: 2}))[1:]},
			doubled, "output-and-offset-apart",
		},
		"committed, then killed": {Observation{Story: script(commit(story.Line{})), CommitsEarly: true}, lost,
			"commit-before-work"},
		"committed by a timer, late at first": {Observation{Story: script(write(story.Line{Act: fault.Drop, Hangs: true}),
			commit(story.Line{})), Input: []*kgo.Record{{Key: []byte("a")}}, CommitsEarly: true}, lost, "commit-during-work"},
		"committed by a timer": {Observation{Story: script(commit(story.Line{}))}, lost, "commit-during-work"},
		"committed while a write waits": {Observation{Story: script(write(story.Line{Act: fault.Drop, Hangs: true}),
			commit(story.Line{}))}, lost, "commit-during-work"},
		"committed after a write that failed": {Observation{Story: script(write(story.Line{Codes: []string{"REQUEST_TIMED_OUT"}}),
			commit(story.Line{}))}, lost, "gives-up"},
		"no answer was asked for": {Observation{Story: script(unanswered("a", story.Line{Act: fault.Drop}),
			commit(story.Line{}))}, lost, "acks"},
		"sent without acks after a failure": {Observation{Story: script(unanswered("b", story.Line{Act: fault.Drop}),
			commit(story.Line{}))}, lost, "acks"},
		"nothing committed, and read on at end": {Observation{Story: script(), FromEnd: true}, lost, "starts-at-end"},
		"committed after a rebalance": {Observation{Story: script(story.Line{API: "Heartbeat",
			Codes: []string{"REBALANCE_IN_PROGRESS"}}, commit(story.Line{}))}, lost, "skipped-in-rebalance"},
		"nothing is known": {Observation{Story: script()}, lost, ""},
		"written by two starts": {Observation{Story: script(write(story.Line{}), write(story.Line{Program: 2}))}, doubled,
			"output-and-offset-apart"},
		"sent twice without idempotence": {Observation{Story: script(write(story.Line{ProducerID: -1, Act: fault.LoseAnswer}),
			write(story.Line{ProducerID: -1}))}, doubled, "no-idempotence"},
		"by a member that was replaced": {Observation{Story: script(write(story.Line{}), write(story.Line{Program: 2}),
			commit(story.Line{Codes: []string{"UNKNOWN_MEMBER_ID"}}))}, doubled, "revoked-partition"},
		"sent as new after a lost answer": {
			Observation{Story: script(write(story.Line{Act: fault.LoseAnswer}), write(story.Line{}))},
			doubled, "sent-as-new",
		},
		"read again after a lost answer": {
			Observation{Story: script(write(story.Line{Act: fault.LoseAnswer}), script()[1], write(story.Line{}))},
			doubled, "",
		},
		"read again among many": {
			Observation{Story: script(
				write(story.Line{Act: fault.LoseAnswer}), story.Line{API: "Fetch", Parts: []story.Part{{Topic: "orders", Records: 200}}},
				write(story.Line{}),
			)},
			doubled, "",
		},
		"killed before its commit": {
			Observation{Story: script(write(story.Line{}), killed, refetched, write(story.Line{Program: 2}))}, doubled, "output-and-offset-apart",
		},
		"its commit is lost": {
			Observation{Story: script(write(story.Line{}), commit(story.Line{Act: fault.Drop}), script()[1], write(story.Line{}))},
			doubled, "output-and-offset-apart",
		},
		"read again after its commit": {
			Observation{Story: script(write(story.Line{}), commit(story.Line{}), script()[1], write(story.Line{}))}, doubled, "",
		},
		"killed after its commit": {
			Observation{Story: script(write(story.Line{}), commit(story.Line{}), killed, refetched, write(story.Line{Program: 2}))}, doubled, "",
		},
		"left out of a commit before a rebalance": {
			Observation{Story: script(write(story.Line{}), to("other", commit(story.Line{})), refetched, write(story.Line{Program: 2}))}, doubled, "",
		},
		"left out of a commit, and then a rebalance begins": {
			Observation{Story: script(write(story.Line{}), otherCommit, rejoin, synced, refetched, write(story.Line{Program: 2}))}, doubled, "",
		},
		"committed after a rebalance, and read again": {
			Observation{Story: script(rejoin, synced, write(story.Line{}), commit(story.Line{}), refetched, write(story.Line{Program: 2}))},
			doubled, "",
		},
		"printed again after its commit": {
			Observation{Story: script(commit(story.Line{}), script()[1])}, Wrong{Effect: "stdout", Doubled: []string{"a"}}, "",
		},
		"killed at a commit that passed it": {
			Observation{Story: script(write(story.Line{Codes: rejection}), writeOf("b", story.Line{}), commit(story.Line{})), KilledAtOvertake: true},
			lost, "commit-past-unfinished",
		},
		"killed at its own commit": {
			Observation{Story: script(write(story.Line{Codes: rejection}), commit(story.Line{})), KilledAtOvertake: true}, lost, "gives-up",
		},
		"written during a rebalance": {
			Observation{Story: script(story.Line{API: "JoinGroup", Joins: true}, write(story.Line{}), script()[1], write(story.Line{}))},
			doubled, "output-and-offset-apart",
		},
		"revoked before its commit": {
			Observation{Story: script(write(story.Line{}), commitUpTo(0, story.Line{}), refetched, write(story.Line{Program: 2}))},
			doubled, "output-and-offset-apart",
		},
		"committed and killed, but the write was first": {
			Observation{Story: script(commit(story.Line{}), unanswered("a", story.Line{Act: fault.Drop, Hangs: true}))},
			lost, "acks",
		},
		"acks=0, and never sent": {
			Observation{Story: script(unanswered("b", story.Line{}), commit(story.Line{}))},
			lost, "acks",
		},
		"begins again at each start": {
			Observation{Story: script(write(story.Line{}), write(story.Line{Program: 2})), CommitsNever: true},
			doubled, "never-commits",
		},
		"begins again, and prints": {
			Observation{Story: script(refetched), CommitsNever: true},
			Wrong{Effect: "stdout", Doubled: []string{"a"}}, "never-commits",
		},
		"committed and killed before it sent": {
			Observation{Story: script(unanswered("b", story.Line{}), commit(story.Line{})), CommitsEarly: true},
			lost, "commit-before-work",
		},
		"committed and killed as it sent": {
			Observation{Story: script(commit(story.Line{}), unanswered("a", story.Line{Act: fault.Drop, Hangs: true})), CommitsEarly: true},
			lost, "commit-before-work",
		},
		"elsewhere": {Observation{Story: script(refetched)}, Wrong{Effect: "stdout", Doubled: []string{"a"}}, "effect-and-offset-apart"},
	} {
		c.Outputs = []string{"receipts"}
		if strings.HasPrefix(c.want, "commit-") { // an early commit alone loses nothing
			c.Story = append(c.Story, by(1, killed))
		}
		got := ""
		if causes := c.Causes(1, []Wrong{c.wrong}); len(causes) > 0 {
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
	overtaking := script(commit(story.Line{}), unanswered("a", story.Line{}))
	overtaking[3].Ms = overtaking[2].Ms + 0.1
	for name, c := range map[string]struct {
		story []story.Line
		want  bool
	}{
		"before": {script(commit(story.Line{}), write(story.Line{})), true},
		"after":  {script(write(story.Line{}), commit(story.Line{})), false},
		// The commit has overtaken the write before it.
		"at once after a write with acks=0": {overtaking, false},
		"before a write with acks=0":        {script(commit(story.Line{}), unanswered("a", story.Line{})), true},
		"never":                             {script(write(story.Line{})), false},
	} {
		if got := (&Observation{Story: c.story, Input: []*kgo.Record{{Key: []byte("a")}},
			Outputs: []string{"receipts"}}).CommitsFirst(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// NeverCommits is true only for a group consumer that committed no offset in this run or in the first.
func TestNeverCommitting(t *testing.T) {
	waits := script(write(story.Line{}))
	for name, c := range map[string]struct {
		Observation
		want bool
	}{
		"no commit":             {Observation{Story: waits}, true},
		"a late commit":         {Observation{Story: script(write(story.Line{}), commit(story.Line{}))}, false},
		"one in the first run":  {Observation{Story: waits, UsualCommits: true}, false},
		"no group to commit to": {Observation{Story: waits[1:]}, false},
		"a producer":            {Observation{Story: waits, Producer: true}, false},
	} {
		if got := c.NeverCommits(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// withoutReportedLosses keeps only acknowledged records as lost, because a producer that exits with an error has
// reported its failed writes.
func TestPromised(t *testing.T) {
	wrong := []Wrong{{Effect: "receipts", Lost: []string{"a", "c"}}}
	e := Observation{Story: script(write(story.Line{})), Outputs: []string{"receipts"}}
	if got := e.withoutReportedLosses(wrong); len(got) != 1 || !slices.Equal(got[0].Lost, []string{"a"}) {
		t.Errorf("%v, want only a, which was acknowledged", got)
	}
}

func TestOnlyAHeldWriteFollowsACheck(t *testing.T) {
	for word, want := range map[string]bool{"INSERT": true, "SELECT": false} {
		check := story.Line{API: story.APIRequest, Service: "DB", Word: "SELECT", Record: "a"}
		held := story.Line{API: story.APIRequest, Service: "DB", Word: word, Record: "a", Act: fault.Hold}
		if got := (&Observation{Story: script(check, held)}).checkedBeforePause(); got != want {
			t.Errorf("paused at %s: %t, want %t", word, got, want)
		}
	}
}

func TestOvertaken(t *testing.T) {
	hangs := story.Line{API: story.APICall, Service: "PAY", Record: "b", Act: fault.Drop, Hangs: true}
	upTo := func(partition int32, offset int64) story.Line {
		return story.Line{API: "OffsetCommit", Parts: []story.Part{{Topic: "orders", Partition: partition, Offset: offset}}}
	}
	for name, c := range map[string]struct {
		story             []story.Line
		committed, passed bool
	}{
		"no commit":            {script(hangs), false, false},
		"an earlier commit":    {script(upTo(0, 2), hangs), false, false},
		"up to the record":     {script(hangs, upTo(0, 1)), true, false},
		"in another partition": {script(hangs, upTo(1, 5)), true, false},
		"beyond the record":    {script(hangs, upTo(0, 1), upTo(0, 2)), true, true},
	} {
		e := &Observation{Story: c.story, Written: []*kgo.Record{{Topic: "orders", Key: []byte("b"), Offset: 1}}}
		if ms, passed := e.Overtaken(); ms > 0 != c.committed || passed != c.passed {
			t.Errorf("%s: the last commit is at %v ms, and has passed the record: %t", name, ms, passed)
		}
	}
}

func TestARecordInAnotherTopicDoesNotUndoAReportedLoss(t *testing.T) {
	e := observed("ab", to("audit", write(story.Line{})), write(story.Line{Codes: rejection}))
	e.Outputs = append(e.Outputs, "audit")
	got := e.withoutReportedLosses([]Wrong{{Effect: "receipts", Lost: []string{"a"}}, {Effect: "audit", Lost: []string{"a"}}})
	if len(got) != 1 || got[0].Effect != "audit" {
		t.Errorf("%+v, want only the loss of the acknowledged record in audit", got)
	}
}
