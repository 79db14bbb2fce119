package try

import (
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
)

// The runs of oncelog try end and are judged even if the program under test commits after every empty poll.
func TestCommitsThatChangeNothingEndARun(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "textbook")
	s.Runs = 2
	s.Timeout = 30 * time.Second
	r, err := Do(t.Context(), Options{Store: Store{t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	if r.Runs != s.Runs {
		t.Errorf("%d runs could be judged, want %d", r.Runs, s.Runs)
		tell(t, r)
	}
}

func TestIdleRequests(t *testing.T) {
	commit := func(api, txid string, offset int64) Line {
		return Line{API: api, Group: "payments", Txid: txid, Parts: []Part{{Topic: "orders", Offset: offset}}}
	}
	in := func(api string) Line { return Line{API: api, Txid: "pay"} }
	hit := commit("OffsetCommit", "", 7)
	hit.Act = fault.LoseAnswer
	abort := in("EndTxn")
	abort.Abort = true
	for name, c := range map[string]struct {
		sent []Line
		work string // a letter for each request: w changes something, i does not
	}{
		"the first commit":     {[]Line{commit("OffsetCommit", "", 0)}, "w"},
		"the same again":       {[]Line{commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 8)}, "wiw"},
		"back":                 {[]Line{commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 3)}, "ww"},
		"the answer was lost":  {[]Line{hit, commit("OffsetCommit", "", 7), commit("OffsetCommit", "", 7)}, "wwi"},
		"an empty transaction": {[]Line{in("AddOffsetsToTxn"), in("EndTxn")}, "ii"},
		"with records":         {[]Line{in("AddOffsetsToTxn"), in("Produce"), in("EndTxn"), in("EndTxn")}, "wwwi"},
		"moves only offsets":   {[]Line{in("AddOffsetsToTxn"), commit("TxnOffsetCommit", "pay", 7), in("EndTxn")}, "www"},
		"moves nothing any more": {
			[]Line{commit("TxnOffsetCommit", "pay", 7), in("EndTxn"), commit("TxnOffsetCommit", "pay", 7), in("EndTxn")}, "wwii",
		},
		"after an abort":    {[]Line{commit("TxnOffsetCommit", "pay", 7), abort, commit("TxnOffsetCommit", "pay", 7), in("EndTxn")}, "wwww"},
		"of a dead program": {[]Line{in("Produce"), in("InitProducerID"), in("EndTxn")}, "wwi"},
	} {
		o, got := newOffsets(), ""
		for i := range c.sent {
			l := &c.sent[i]
			l.emptyPoll = o.noteRequest(l)
			l.AnsweredMs = 1
			o.noteResponse(l)
		}
		for _, l := range c.sent {
			if l.emptyPoll {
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
