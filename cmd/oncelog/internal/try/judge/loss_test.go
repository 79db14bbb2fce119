package judge

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/library"
)

var (
	killed    = story.Line{Change: story.Killed}
	exited    = story.Line{Change: story.Exited}
	refetched = by(2, script()[1])
	rejection = []string{"RECORD_LIST_TOO_LARGE"}
)

func by(program int, l story.Line) story.Line {
	l.Program = program
	return l
}

func to(topic string, l story.Line) story.Line {
	l.Parts[0].Topic = topic
	return l
}

func call(record, key string, codes ...string) story.Line {
	return story.Line{API: story.APICall, Service: "PAY", Word: "POST", Record: record, IdempotencyKey: key, Codes: codes}
}

// observed returns the observation of a consumer that sent lines after it had fetched two records with the given keys.
func observed(keys string, lines ...story.Line) *Observation {
	e := &Observation{Story: script(lines...), Outputs: []string{"receipts"}, Services: []string{"PAY"}}
	e.Story[1].Parts[0].Keys = strings.Split(keys, "")
	for i := range keys {
		e.Written = append(e.Written, &kgo.Record{Topic: "orders", Key: []byte{keys[i]}, Offset: int64(i)})
	}
	e.Input = e.Written
	return e
}

func TestACauseNeedsEvidence(t *testing.T) {
	type line = story.Line
	done, insert := commit(line{}), line{API: story.APIRequest, Service: "DB", Word: "INSERT", Record: "a"}
	inTxn, end, abort := write(line{Txid: "x"}), line{API: "EndTxn", Txid: "x"}, line{API: "EndTxn", Txid: "x", Abort: true}
	offsets := line{API: "TxnOffsetCommit", Txid: "x", Parts: done.Parts}
	unfenced, unheard, behind := offsets, end, commit(line{})
	unfenced.NoGeneration, unheard.Act, behind.Parts[0].Offset = true, fault.LoseAnswer, 1
	sigterm, joins := line{Change: story.Interrupted}, line{Program: 2, API: "JoinGroup", Joins: true}
	again, rejectedInTxn := script()[1], write(line{Txid: "x", Codes: rejection})
	offsetsFirst := observed("ab", offsets, rejectedInTxn, abort, again, offsets, end) // the order of librdkafka
	offsetsFirst.CommitsEarly = true
	retried := func(keys string, lines ...line) *Observation {
		first := []line{call("a", "a1", "503"), to("retry", write(line{}))}
		e := observed(keys, append(append(first, lines...), done, to("retry", commit(line{})))...)
		e.Copies = map[string][]*kgo.Record{"retry": {{Topic: "retry", Key: []byte("a")}}}
		return e
	}
	for i, c := range []struct {
		harm         Harm
		effect, want string
		*Observation
	}{
		{Doubled, "receipts", "marked-after-send", observed("ab", insert, write(line{}), killed, by(2, insert), by(2, write(line{})), refetched)},
		{Doubled, "receipts", "output-and-offset-apart",
			observed("ab", insert, write(line{}), killed, refetched, by(2, insert), by(2, write(line{})))},
		{Lost, "rows", "stale-overwrite",
			observed("aa", refetched, by(2, insert), by(2, insert), by(2, done), line{Change: story.Resumed}, insert)},
		{Lost, "rows", "", observed("aa", insert, killed, refetched, by(2, insert), by(2, done))},
		{Lost, "rows", "marked-before-work", observed("ab", insert, killed, refetched, by(2, insert), by(2, done))},
		{Lost, "rows", "", observed("ab", killed, refetched, by(2, done))},
		{Lost, "rows", "", observed("ab", insert, done, killed)},
		{Lost, "rows", "committed-at-shutdown", observed("ab", sigterm, done)},
		{Lost, "PAY", "committed-at-shutdown", observed("ab", call("a", "a", "503"), sigterm, done)},
		{Lost, "PAY", "commit-before-work", observed("ab", done, sigterm, line{Change: story.Exited})},
		{Lost, "PAY", "committed-in-outage", observed("ab", line{API: story.APICall, Service: "PAY", Act: fault.Drop}, done, sigterm, killed)},
		{Lost, "PAY", "overtaken-in-retry-topic", retried("aa", call("a", "a2"))},
		{Lost, "PAY", "dropped-from-retry-topic", retried("ab")},
		{Lost, "PAY", "key-reused", observed("ab", call("b", "1"), call("a", "1"), done)},
		{Lost, "PAY", "", observed("aa", call("a", "a2"), done)},
		{Lost, "PAY", "dead-letter-failed", observed("ab", call("a", "a", "503"), to("dead", write(line{Codes: rejection})), done)},
		{Lost, "receipts", "", observed("ab", done)},
		{Lost, "receipts", "", observed("ab", write(line{Acks: 1}), done)},
		{Lost, "receipts", "abort-without-seek", observed("ab", inTxn, offsets, abort, offsets, end)},
		{Lost, "receipts", "abort-without-seek", observed("ab", write(line{Txid: "x", Codes: rejection}), abort, offsets, end)},
		{Lost, "receipts", "skipped-in-retry", observed("ab", inTxn, abort, again, offsets, end)},
		{Lost, "receipts", "skipped-in-retry", observed("ab", abort, again, offsets, end)},
		{Lost, "receipts", "skipped-in-retry", observed("ab", rejectedInTxn, abort, again, offsets, end)},
		{Lost, "receipts", "skipped-in-retry", observed("ab", write(line{Codes: rejection}), again, done)},
		{Lost, "receipts", "skipped-in-retry", offsetsFirst},
		{Lost, "PAY", "skipped-in-retry", observed("ab", call("a", "a", "503"), again, done)},
		{Lost, "PAY", "committed-at-shutdown", observed("ab", call("a", "a", "503"), again, sigterm, done)},
		{Lost, "receipts", "gives-up", observed("ab", write(line{Codes: rejection}), again, write(line{Codes: rejection}), done)},
		{Lost, "receipts", "marked-before-work", observed("ab", rejectedInTxn, abort, refetched, by(2, offsets), by(2, end))},
		{Lost, "receipts", "marked-before-work", observed("ab", write(line{Codes: rejection}), exited, refetched, by(2, done))},
		{Lost, "receipts", "marked-before-work", observed("ab", write(line{Act: fault.Drop, Hangs: true}), killed, refetched, by(2, done))},
		{Lost, "receipts", "", observed("ab", write(line{Codes: rejection}), exited, by(2, done))},
		{Lost, "receipts", "", observed("aa", write(line{Codes: rejection}), exited, refetched, by(2, done))},
		{Lost, "receipts", "commit-during-work", observed("ab", write(line{Codes: rejection}), exited, refetched, by(2, done), by(2, killed))},
		{Lost, "receipts", "gives-up",
			observed("ab", write(line{Codes: rejection}), exited, refetched, by(2, write(line{Codes: rejection})), by(2, done))},
		{Lost, "receipts", "gives-up", observed("ab", rejectedInTxn, abort, again, rejectedInTxn, abort, done, line{Change: story.Exited})},
		{Lost, "receipts", "offset-outside-transaction", observed("ab", rejectedInTxn, abort, again, rejectedInTxn, killed, refetched,
			by(2, inTxn), by(2, done), by(2, killed))},
		{Lost, "receipts", "commit-after-failed-send", observed("ab", write(line{Txid: "x", Codes: rejection}), offsets, end)},
		{Lost, "receipts", "offset-outside-transaction", observed("ab", inTxn, done, killed)},
		{Lost, "receipts", "offsets-ahead-of-results", observed("ab", offsets, end, killed)},
		{Doubled, "rows", "", observed("ab", done)},
		{Doubled, "receipts", "", observed("ab", write(line{ProducerID: -1}), write(line{ProducerID: -1}))},
		{Doubled, "receipts", "transaction-repeated", observed("ab", inTxn, offsets, unheard, inTxn, offsets, end)},
		{Doubled, "receipts", "offset-outside-transaction", observed("ab", inTxn, end, killed, refetched, by(2, inTxn), by(2, end))},
		{Doubled, "receipts", "offsets-in-later-transaction",
			observed("ab", inTxn, end, killed, refetched, by(2, inTxn), by(2, offsets), by(2, end))},
		{Doubled, "receipts", "offsets-without-generation",
			observed("ab", inTxn, joins, refetched, by(2, inTxn), by(2, unfenced), by(2, end), unfenced, end)},
		{Doubled, "receipts", "offset-one-behind", observed("ba", write(line{}), behind, killed, refetched, write(line{Program: 2}))},
		{Doubled, "receipts", "output-and-offset-apart", observed("ba", write(line{}), behind, killed, refetched, write(line{Program: 2}), done)},
		{Doubled, "receipts", "reads-uncommitted",
			observed("ab", inTxn, line{API: "Fetch", Uncommitted: true, Parts: inTxn.Parts}, abort, inTxn, end)},
		{Doubled, "PAY", "key-changed-after-restart", observed("ab", call("a", "1"), killed, refetched, by(2, call("a", "2")))},
		{Doubled, "PAY", "", observed("ab", call("a", "1"), killed, refetched, by(2, call("a", "1")))},
	} {
		w := Wrong{Effect: c.effect, Lost: []string{"a"}}
		if c.harm == Doubled {
			w.Lost, w.Doubled = nil, w.Lost
		}
		got := append(c.Causes(1, []Wrong{w}), Cause{})[0]
		if got.Name != c.want || (got.Advice == "") != (c.want == "") {
			t.Errorf("case %d, %s in %s: %+v, want %q", i, c.harm, c.effect, got, c.want)
		}
	}
}

func TestAdviceNamesNoUselessSetting(t *testing.T) {
	for _, c := range library.All() {
		e := observed("ab", write(story.Line{ProducerID: -1}))
		e.Client = string(c)
		if advice := e.Explain("no-idempotence", 1).Advice; strings.Contains(advice, "cks=") || strings.Contains(advice, "WaitForAll") {
			t.Errorf("%s has acks=all: %s", c, advice)
		}
	}
	for _, c := range [][3]string{
		{"kafka-go", "reads-uncommitted", "another client"},
		{"kafkajs", "reads-uncommitted", "another client"},
		{"franz-go", "reads-uncommitted", "kgo.ReadCommitted()"},
		{"confluent-kafka-python", "revoked-partition", "enable.auto.offset.store=false"},
		{"confluent-kafka-python", CommittedAtShutdown, "enable.auto.offset.store=false"},
	} {
		if advice := (&Observation{Client: c[0]}).Explain(c[1], 1).Advice; !strings.Contains(advice, c[2]) {
			t.Errorf("%v: %s", c, advice)
		}
	}
}

func TestARejectedRecordIsLostUnlessItIsWrittenAgain(t *testing.T) {
	rejected := write(story.Line{Codes: rejection})
	rejected.Parts[0].Rejected = rejection[0]
	for e, want := range map[*Observation]int{
		observed("ab", rejected):                                  1,
		observed("ab", rejected, rejected):                        1,
		observed("ab", rejected, write(story.Line{})):             0,
		observed("ab", rejected, to("dead", write(story.Line{}))): 0,
	} {
		if got := e.HarmWithoutFailure(0); len(got) != want {
			t.Errorf("%v: %+v, want %d causes", e.Story, got, want)
		}
	}
}

func TestAbortedInputIsBlamedOnTheSettingOrTheClient(t *testing.T) {
	for uncommitted, want := range map[bool]string{true: "reads-uncommitted", false: "client-delivers-aborted"} {
		e := observed("ab")
		e.Client, e.Story[1].Uncommitted = "kafka-go", uncommitted
		got := e.causeOfAborted(1, []Wrong{{Effect: "PAY", Aborted: []string{"a"}}})[0]
		if got.Name != want || !strings.Contains(got.Advice, "another client") {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}

func TestAdviceKnowsThatTransactionsAreInUse(t *testing.T) {
	for _, c := range library.All() {
		e := observed("ab", write(story.Line{Txid: "x"}), story.Line{API: "EndTxn", Txid: "x"})
		e.Client = string(c)
		if advice := e.Explain("output-and-offset-apart", 1).Advice; !strings.Contains(advice, "outside the program's transactions") {
			t.Errorf("%s: %s", c, advice)
		}
	}
}

func TestAnUnsentRecordMayStillBeClaimed(t *testing.T) {
	e := &Observation{Producer: true, Remembers: true, Outputs: []string{"parcels"}, Story: []story.Line{
		{Ms: 500, Program: 1, Change: story.Killed},
		{Ms: 1000, Program: 2, Change: story.Started},
		{Ms: 8000, Program: 2, Change: story.Exited},
	}}
	causes := e.Causes(2, []Wrong{{Effect: "parcels", Lost: []string{"a"}}})
	for _, want := range []string{"within 7.0 s of the restart", "still claimed", "--quiet"} {
		if len(causes) != 1 || !strings.Contains(causes[0].What+causes[0].Advice, want) {
			t.Errorf("got %+v, want one cause with %q", causes, want)
		}
	}
}
