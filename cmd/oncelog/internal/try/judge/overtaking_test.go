package judge

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func writeOf(key string, l story.Line) story.Line {
	l = write(l)
	l.Parts[0].Keys = []string{key}
	return l
}

func commitUpTo(offset int64, l story.Line) story.Line {
	l = commit(l)
	l.Parts[0].Offset = offset
	return l
}

func TestLaterWritesCanPassOnlyIfNothingBlocksThem(t *testing.T) {
	type line = story.Line
	rejected, hangs := line{Act: fault.Error, Codes: rejection}, line{Act: fault.Drop, Hangs: true}
	for name, c := range map[string]struct {
		lines []line
		want  bool
	}{
		"rejected":                     {[]line{writeOf("a", rejected)}, true},
		"the last record is rejected":  {[]line{writeOf("b", rejected), writeOf("a", line{})}, false},
		"the only connection hangs":    {[]line{writeOf("a", hangs), killed, writeOf("b", line{Program: 2})}, false},
		"another connection goes on":   {[]line{writeOf("a", hangs), writeOf("b", line{})}, true},
		"only the response is missing": {[]line{writeOf("a", line{Act: fault.LoseAnswer}), writeOf("b", line{})}, false},
	} {
		if got := observed("ab", c.lines...).exposureOf("receipts").situations().Has(PassableWrite); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestWritesAreOutOfOrderOnlyBeforeAFailure(t *testing.T) {
	type line = story.Line
	a, b := writeOf("a", line{}), writeOf("b", line{})
	for name, c := range map[string]struct {
		lines []line
		want  bool
	}{
		"in order":         {[]line{a, b}, false},
		"to two topics":    {[]line{a, b, to("audit", writeOf("a", line{}))}, false},
		"out of order":     {[]line{b, a}, true},
		"after a failure":  {[]line{commit(line{Act: fault.Drop}), b, a}, false},
		"in a transaction": {[]line{writeOf("b", line{Txid: "x"}), writeOf("a", line{Txid: "x"})}, false},
	} {
		if got := observed("ab", c.lines...).Traits().Has(OutOfOrder); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestHandlersThatCommitInAnyOrderAreToldSo(t *testing.T) {
	type line = story.Line
	first, second := commitUpTo(1, line{}), commitUpTo(2, line{})
	for _, name := range []string{"gives-up", "commit-during-work"} {
		for i, e := range []*Observation{
			observed("ab", second, first), observed("ab", first, second), observed("ab", second, script()[1], first),
			observed("ab", writeOf("b", line{Act: fault.Drop, Hangs: true}), writeOf("a", line{}), second),
		} {
			if advice := e.Explain(name, 1).Advice; strings.Contains(advice, commitInOrder) != (i == 0) {
				t.Errorf("%s, case %d: %s", name, i, advice)
			}
		}
	}
	overtaken := observed("ab", writeOf("a", line{Act: fault.Drop, Hangs: true}), writeOf("b", line{}), second)
	if advice := overtaken.Explain("commit-during-work", 1).Advice; !strings.Contains(advice, commitInOrder) {
		t.Errorf("after a write that was overtaken: %s", advice)
	}
}

func TestARebalanceCountsOnlyIfItMeetsTheWork(t *testing.T) {
	const begin, hears = "start join fetch2 ", " heartbeat!REBALANCE_IN_PROGRESS"
	for script, want := range map[string]bool{
		begin + "write:held 2start 2join release":                                                true,
		begin + "commit:held 2start 2join" + hears + " release":                                  true,
		begin + "commit:held 2start 2join release" + hears:                                       false, // It waited behind the commit.
		begin + "commit1:held 2start 2join release" + hears:                                      true,
		begin + "commit 2start 2join heartbeat:held!REBALANCE_IN_PROGRESS fetch2 release":        true,
		begin + "commit 2start 2join heartbeat:held!REBALANCE_IN_PROGRESS release fetch2 commit": false, // The fetch waited.
		begin + "call 2start 2join" + hears:                                                      false, // Only the commit was left.
		begin + "call:held 2start 2join release" + hears:                                         false, // The held write had all the work.
		begin + "call:held 2start 2join" + hears + " release":                                    true,
		begin + "2start 2join" + hears:                                                           true,
		begin + "write:held 2start release":                                                      false,
	} {
		if got := timeline(t, script).exposureOf("topic").situations().Has(Rebalance); got != want {
			t.Errorf("%s: %t", script, got)
		}
	}
}

func TestTheMostRepeatedRecord(t *testing.T) {
	type line = story.Line
	a, b, ping := writeOf("a", line{}), writeOf("b", line{}), writeOf("ping", line{})
	failed := writeOf("a", line{Codes: rejection})
	e := observed("ab", a, b, ping, ping, ping, script()[1], b, failed, failed)
	if got, want := e.MostRepeated(), (Repetition{Key: "b", Output: "receipts", Reads: 2, Writes: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
