package try

import (
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// The runs of oncelog try end and are judged even if the program under test commits after every empty poll.
func TestCommitsThatChangeNothingEndARun(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "textbook")
	s.Runs = 2
	s.Timeout = 30 * time.Second
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	if r.Runs != s.Runs {
		t.Errorf("%d runs could be judged, want %d", r.Runs, s.Runs)
		tell(t, r)
	}
}

func TestIdleRequests(t *testing.T) {
	commit := func(api, txid string, offset int64) story.Line {
		return story.Line{API: api, Group: "payments", Txid: txid, Parts: []story.Part{{Topic: "orders", Offset: offset}}}
	}
	in := func(api string) story.Line { return story.Line{API: api, Txid: "pay"} }
	hit := commit("OffsetCommit", "", 7)
	hit.Act = fault.LoseAnswer
	prepare, refused, restart := in("InitProducerID"), in("InitProducerID"), in("InitProducerID")
	refused.Codes, restart.Program = []string{"CONCURRENT_TRANSACTIONS"}, 2
	abort := in("EndTxn")
	abort.Abort = true
	for name, c := range map[string]struct {
		sent []story.Line
		work string // a letter for each request: w changes something, i does not
	}{
		"the first commit": {[]story.Line{commit("OffsetCommit", "", 0)}, "w"},
		"the same again": {[]story.Line{commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 8)},
			"wiw"},
		"back":                 {[]story.Line{commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 3)}, "ww"},
		"the answer was lost":  {[]story.Line{hit, commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 7)}, "wwi"},
		"an empty transaction": {[]story.Line{in("AddOffsetsToTxn"), in("EndTxn")}, "ii"},
		"with records":         {[]story.Line{in("AddOffsetsToTxn"), in("Produce"), in("EndTxn"), in("EndTxn")}, "wwwi"},
		"moves only offsets":   {[]story.Line{in("AddOffsetsToTxn"), commit("TxnOffsetCommit", "pay", 7), in("EndTxn")}, "www"},
		"moves nothing any more": {
			[]story.Line{commit("TxnOffsetCommit", "pay", 7), in("EndTxn"), commit("TxnOffsetCommit", "pay", 7), in("EndTxn")}, "wwii",
		},
		"after an abort": {[]story.Line{commit("TxnOffsetCommit", "pay", 7), abort, commit("TxnOffsetCommit", "pay", 7), in("EndTxn")},
			"wwww"},
		"of a dead program": {[]story.Line{in("Produce"), in("InitProducerID"), in("EndTxn")}, "wwi"},
		"idle checkpoints":  {[]story.Line{prepare, prepare, prepare}, "wii"},
		"a used producer":   {[]story.Line{prepare, prepare, in("Produce"), in("EndTxn"), prepare}, "wwwwi"},
		"a recovery":        {[]story.Line{prepare, in("Produce"), refused, prepare, prepare}, "wwwwi"},
		"a restart":         {[]story.Line{prepare, restart}, "ww"},
	} {
		o, got := newOffsets(), ""
		for i := range c.sent {
			l := &c.sent[i]
			l.EmptyPoll = o.noteRequest(l)
			l.AnsweredMs = 1
			o.noteResponse(l)
		}
		for _, l := range c.sent {
			if l.EmptyPoll {
				got += "i"
			} else {
				got += "w"
			}
		}
		if got != c.work {
			t.Errorf("%s: %s, want %s", name, got, c.work)
		}
	}
}
