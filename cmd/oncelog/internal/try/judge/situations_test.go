package judge

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// scripted returns a run in which the words of script happen 10 ms apart. A request may have a fault after a colon.
// The input is two records with the key a.
func scripted(t *testing.T, script string) *Observation {
	part := func(topic string, offset int64, records int) []story.Part {
		return []story.Part{{Topic: topic, Offset: offset, Records: records}}
	}
	words := map[string]story.Line{
		"fetch":     {API: "Fetch", Parts: part("orders", 0, 1)},
		"fetch2":    {API: "Fetch", Parts: part("orders", 0, 2)},
		"write":     {API: "Produce", Acks: -1, Parts: part("topic", 0, 1)},
		"other":     {API: "Produce", Acks: -1, Parts: part("other", 0, 1)},
		"txwrite":   {API: "Produce", Acks: -1, Txid: "t", Parts: part("topic", 0, 1)},
		"txoffsets": {API: "TxnOffsetCommit", Txid: "t", Parts: part("orders", 2, 0)},
		"endtxn":    {API: "EndTxn", Txid: "t"},
		"commit":    {API: "OffsetCommit", Parts: part("orders", 2, 0)},
		"commit1":   {API: "OffsetCommit", Parts: part("orders", 1, 0)},
		"ack":       {API: "ShareAcknowledge", Parts: []story.Part{{Topic: "orders", Last: 1, Ack: story.Accept}}},
		"savepoint": {API: story.APIRequest, Service: "DB", Word: "SAVEPOINT"},
		"select":    {API: story.APIRequest, Service: "DB", Word: "SELECT", Record: "a"},
		"insert":    {API: story.APIRequest, Service: "DB", Word: "INSERT"},
		"call":      {API: story.APICall, Service: "PAY", Word: "POST", Record: "a"},
		"idle":      {Ms: 500},
		"kill":      {Change: story.Killed},
		"term":      {Change: story.Interrupted},
		"exit":      {Change: story.Exited},
		"heartbeat": {API: "Heartbeat"},
		"pause":     {Change: story.Paused},
		"start":     {Change: story.Started},
	}
	faults := map[string]story.Line{
		"blocked": {Act: fault.Drop, Hangs: true}, "applied": {Act: fault.LoseAnswer, Hangs: true},
		"dropped": {Act: fault.Drop}, "unanswered": {Act: fault.LoseAnswer}, "held": {Act: fault.Hold, AnsweredMs: 100},
		"rejected": {Act: "error", Codes: []string{"RECORD_LIST_TOO_LARGE"}}, "429": {Act: fault.Hold, Codes: []string{"429"}},
		"moved": {Act: "error", Codes: []string{"NOT_LEADER_OR_FOLLOWER"}}, "": {},
		"timeout": {Act: "error", AtResponse: true, Codes: []string{"REQUEST_TIMED_OUT"}},
	}
	e := &Observation{Outputs: []string{"topic"}, Services: []string{"PAY"}, UsualCommits: true, Producer: !strings.Contains(script, "fetch")}
	e.Written = []*kgo.Record{{Topic: "orders", Key: []byte("a")}, {Topic: "orders", Key: []byte("a"), Offset: 1}}
	ms, program := 0.0, 1
	for word := range strings.FieldsSeq(script) {
		name, suffix, _ := strings.Cut(word, ":")
		l, isWord := words[name]
		f, isFault := faults[suffix]
		if !isWord || !isFault {
			t.Fatalf("unknown word %s", word)
		}
		if ms += 10 + l.Ms; name == "start" {
			program++
		}
		l.Ms, l.AnsweredMs, l.Program = ms, ms+1+f.AnsweredMs, program
		l.Act, l.Hangs, l.Codes, l.AtResponse = f.Act, f.Hangs, f.Codes, f.AtResponse
		e.Story = append(e.Story, l)
	}
	return e
}

func TestSituationsFollowFromWhatWasAtStake(t *testing.T) {
	for _, c := range []struct {
		output, script string
		want           Situations
	}{
		{"topic", "fetch write commit:blocked kill start", CrashAfterWrite},
		{"topic", "fetch write ack:blocked kill start", CrashAfterWrite},
		{"topic", "fetch write idle kill start fetch2", CrashAfterWrite | OtherBatches},
		{"topic", "fetch idle kill start fetch write commit", 0}, // The results were still in a cache.
		{"topic", "fetch other:applied kill start fetch write", 0},
		{"topic", "fetch write commit kill start", RestartAfterCommit},
		{"topic", "fetch write commit1 kill start", RestartAfterCommit | RestartWithinKey},
		{"topic", "fetch write:blocked kill start", CrashBeforeWrite},
		{"topic", "fetch commit:applied kill start", CrashBeforeWrite | RestartAfterCommit},
		{"topic", "fetch commit write:applied kill start", CrashAfterWrite | RestartAfterCommit},
		{"topic", "fetch txwrite txoffsets endtxn:blocked kill start", CrashAfterWrite | CrashBeforeWrite | CrashBeforeEndTxn},
		{"topic", "fetch txwrite txoffsets endtxn:applied kill start", CrashBeforeWrite | CrashAfterEndTxn | RestartAfterCommit},
		{"topic", "fetch write:held term exit start", Shutdown},
		{"topic", "fetch write commit term exit start", RestartAfterCommit},
		{"topic", "fetch write:held start fetch", Rebalance},
		{"topic", "fetch write commit start fetch", 0},
		{"topic", "fetch write:rejected", FailedWrite | RejectedWrite | PassableWrite},
		{"topic", "fetch write:moved", PassableWrite},
		{"topic", "fetch write:timeout", UncertainWrite},
		{"topic", "write:applied kill start", CrashAfterWrite},
		{"topic", "write write:blocked kill start", CrashBeforeWrite}, // A relay has marked its first record by then.
		{"topic", "write:unanswered", UncertainWrite | LostAck},
		{"PAY", "fetch call:429", FailedWrite | ThrottledWrite | PassableWrite},
		{"PAY", "fetch call:dropped other:rejected", FailedWrite | RejectedWrite | PassableWrite},
		{"PAY", "fetch call:unanswered other:rejected", UncertainWrite}, // The handler had nothing to lose.
		{"rows", "fetch insert:applied kill start", CrashAfterWrite},
		{"rows", "fetch savepoint:applied kill start fetch insert", 0},
		{"rows", "fetch select:applied kill start fetch insert", 0},
		{"rows", "fetch select insert:held pause start fetch insert", OvertakenWrite},
		{"rows", "fetch savepoint:held pause start fetch insert", 0},
		{"sqlite", "kill start fetch", 0},
		{"sqlite", "fetch kill start", CrashBeforeWrite},
		{"sqlite", "fetch commit:blocked kill start", CrashAfterWrite},
		{"sqlite", "fetch idle kill start", CrashAfterWrite | CrashBeforeWrite},
	} {
		e := scripted(t, c.script)
		e.Usual = []Yield{{Effect: c.output, Counts: map[string]int{"a": 2}}}
		if got := e.Situations()[c.output]; got != c.want {
			t.Errorf("%s, %s: got %b, want %b", c.output, c.script, got, c.want)
		}
	}
}

func TestABatchThatWasNeverSent(t *testing.T) {
	for stored, want := range []bool{true, false, false} { // Of three records, one was blocked, and one may be marked a moment too early.
		e := scripted(t, "write:blocked kill start")
		e.Usual = []Yield{{Effect: "topic", Counts: map[string]int{"a": 3}}}
		e.Yields = []Yield{{Effect: "topic", Counts: map[string]int{"a": stored}}}
		if got := e.MissesUnsentBatch(); got != want {
			t.Errorf("with %d stored records: %t", stored, got)
		}
	}
}
