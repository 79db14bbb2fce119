package judge

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// timeline returns a run whose lines are the words of script, 10 ms apart. A word is one of scripted, or one of the lines below.
// It belongs to instance 1, or to instance 2 if it begins with "2". After "!" comes the error code of its response. The response to
// a held request comes with the word "release".
func timeline(t *testing.T, script string) *Observation {
	more := map[string]story.Line{
		"join": {API: "JoinGroup", Joins: true}, "resume": {Change: story.Resumed}, "offsets": {API: "OffsetFetch"},
		"init": {API: "InitProducerID", Txid: "t"}, "init-other": {API: "InitProducerID", Txid: "u"},
		"late": {API: "Fetch", Parts: []story.Part{{Topic: "orders", Keys: []string{"late"}, Records: 1}}},
	}
	e := scripted(t, "fetch")
	e.Story, e.AfterQuiet = nil, "late"
	for i, word := range strings.Fields(script) {
		ms := float64(10 * (i + 1))
		word, code, fails := strings.Cut(word, "!")
		name, second := strings.CutPrefix(word, "2")
		l, known := more[name]
		switch {
		case name == "release":
			e.hit().AnsweredMs = ms
			continue
		case name == "unblock":
			e.UnblockedMs = ms
			continue
		case !known:
			lines := scripted(t, name).Story
			l = lines[len(lines)-1]
		}
		l.Ms, l.AnsweredMs, l.Program = ms, ms+1, map[bool]int{false: 1, true: 2}[second]
		if l.Act == fault.Hold || l.Act == fault.Drop {
			l.AnsweredMs = 0
		}
		if fails {
			l.Codes = []string{code}
		}
		e.Story = append(e.Story, l)
	}
	return e
}

func TestANeedIsMetOnlyIfTheRequestsShowIt(t *testing.T) {
	const paused, fenced = "fetch2 txwrite txoffsets endtxn:held!PRODUCER_FENCED pause 2start ", " resume release"
	for _, c := range []struct {
		need       Need
		met, lacks []string
	}{
		{NeedsHit, []string{"fetch write:dropped"}, []string{"fetch write"}},
		{NeedsError, []string{"fetch write:rejected", "fetch call:429"}, []string{"fetch write", "fetch call:held release"}},
		{NeedsApplied, []string{"fetch write:applied", "fetch call:unanswered", "fetch write:timeout"},
			[]string{"fetch write", "fetch write:applied!CONCURRENT_TRANSACTIONS", "fetch commit:unanswered!NOT_COORDINATOR"}},
		{NeedsEndAtHit, []string{"fetch write:blocked kill", "fetch write:rejected exit", "fetch write:rejected term"},
			[]string{"fetch write:blocked", "fetch write:blocked 2start 2kill", "fetch kill"}},
		{NeedsKillWithInput, []string{"fetch kill"}, []string{"join kill", "fetch exit", "fetch exit 2start 2kill"}},
		{NeedsKillAtWork, []string{"fetch2 write kill", "fetch2 commit1 kill", "fetch2 txoffsets kill", "fetch2 commit:blocked kill"},
			[]string{"fetch2 commit kill", "fetch commit1 kill", "fetch2 txoffsets endtxn kill", "join kill"}},
		{NeedsShutdownAtWork, []string{"fetch2 term commit", "fetch2 commit:held term release", "fetch2 commit write:held term"},
			[]string{"fetch2 commit term", "fetch2 ack term", "fetch2 commit:held release term", "fetch2 exit"}},
		{NeedsRestart, []string{"fetch commit kill 2start", "fetch exit 2start"}, []string{"fetch kill", "join kill 2start"}},
		{NeedsExpiredLocks, []string{"fetch2 ack:held!INVALID_RECORD_STATE", "fetch2 ack:held release fetch2"},
			[]string{"fetch2 ack:held release"}},
		{NeedsRebalance,
			[]string{"start join fetch2 commit:held 2start 2join release", "start join fetch commit1 2start 2join fetch2", "start fetch 2start"},
			[]string{"start join fetch2 commit 2start 2join 2fetch", "start join fetch2 2start", "start join fetch2 2start exit 2join"}},
		{NeedsTakeover, []string{"fetch commit:held pause 2start 2join resume"},
			[]string{"join fetch commit:held pause 2start resume 2join", "fetch commit:held pause 2start 2join",
				"fetch2 commit:held release pause 2start 2join resume"}},
		{NeedsLiveTransaction,
			[]string{
				"fetch commit:held!UNKNOWN_MEMBER_ID pause resume release", "fetch endtxn:held pause 2start 2fetch" + fenced,
				paused + "2init" + fenced, paused + "2offsets!UNSTABLE_OFFSET_COMMIT" + fenced, paused + "2join unblock 2write" + fenced,
			},
			[]string{
				paused + "2init-other 2join 2fetch2 2write" + fenced, paused + "2join 2write unblock" + fenced,
				paused + "2join" + fenced + " 2init",
			}},
		{NeedsKnownTransaction,
			[]string{"fetch commit:held pause resume", "fetch endtxn:held pause" + fenced, "fetch endtxn:held pause 2start 2init resume"},
			[]string{"fetch endtxn:held pause 2start 2join 2fetch resume exit"}},
		{NeedsResultAfterQuiet, []string{"fetch late kill 2start"}, []string{"fetch kill 2start 2late", "fetch late"}},
		{NeedsInput, []string{"fetch"}, []string{"join"}},
	} {
		for want, scripts := range map[string][]string{"": c.met, c.need.missing: c.lacks} {
			for _, script := range scripts {
				if got := timeline(t, script).Lacks(c.need); got != want {
					t.Errorf("%s: lacks %q, want %q", script, got, want)
				}
			}
		}
	}
}

func TestALossOfRecordsThatWereNeverSent(t *testing.T) {
	e := &Observation{Outputs: []string{"out"}}
	e.Story = []story.Line{{API: "Produce", Parts: []story.Part{{Topic: "out", Keys: []string{"a"}, Records: 1}}}}
	for lost, want := range map[string]bool{"": false, "a": false, "a b": false, "b": true} {
		if got := e.LostOnlyUnsent([]Wrong{{Effect: "out", Lost: strings.Fields(lost)}}); got != want {
			t.Errorf("%q: %t", lost, got)
		}
	}
}
