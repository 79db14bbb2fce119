package try

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// strict is a test program that consumes JSON orders and produces a receipt for each. Its command-line argument selects
// how it handles an invalid one.
func strict(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			fmt.Printf("Received %s: %s\n", order.Key, order.Value)
			if os.Args[3] == "copy" {
				if err := c.ProduceSync(ctx, &kgo.Record{Topic: "receipts", Value: order.Value}).FirstErr(); err != nil {
					return err
				}
				continue
			}
			var fields struct{ ID string }
			err := json.Unmarshal(order.Value, &fields)
			if err == nil {
				err = c.ProduceSync(ctx, receipt(order)).FirstErr()
			} else if os.Args[3] == "drop the batch" {
				break
			} else {
				err = handle(ctx, c, order, err)
			}
			if err != nil {
				return err
			}
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// handle handles the unreadable record order as os.Args[3] specifies: it returns err, hangs, skips the record, logs it,
// or writes it to a dead-letter topic.
func handle(ctx context.Context, c *kgo.Client, order *kgo.Record, err error) error {
	switch os.Args[3] {
	case "end":
		return err
	case "hang":
		if order.Value == nil { // One timeout in a test is enough.
			return err
		}
		<-ctx.Done()
	case "skip":
	case "log":
		slog.Error("Unreadable record", "topic", order.Topic, "partition", order.Partition, "offset", order.Offset)
	case "dead letter":
		return c.ProduceSync(ctx, &kgo.Record{Topic: "orders.DLT", Key: order.Key, Value: order.Value}).FirstErr()
	default:
		return errors.ErrUnsupported
	}
	return nil
}

func TestBadRecords(t *testing.T) {
	t.Parallel()
	for does, want := range map[string]struct {
		outcome verdict.BadOutcome
		keys    string
		says    string
	}{
		"end":            {verdict.BadStops, "order-8", "order-9"},
		"hang":           {verdict.BadStops, "order-8", "order-9"},
		"skip":           {verdict.BadSkipped, "order-8 order-16", "skipped"},
		"log":            {verdict.BadPutAside, "order-8 order-16", "Unreadable record"},
		"dead letter":    {verdict.BadPutAside, "order-8 order-16", "orders.DLT"},
		"drop the batch": {verdict.BadLosesOthers, "order-8 order-16", "order-9"},
		"copy":           {verdict.BadProcessed, "8 16", "like a good record"},
		"not look":       {verdict.BadProcessed, "order-8 order-16", "like a good record"},
	} {
		t.Run(does, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, "strict")
			s.Program = append(s.Program, does)
			if does == "not look" { // its results are calls
				s = settingsOf(t, "twin")
				s.Program, s.Calls = append(s.Program, "retries", "false"), []string{"PAY"}
			}
			if does == "copy" { // the copy of a bad record lacks the field to match on
				s.Match = "number"
			}
			if does == "hang" { // this case uses up the whole timeout
				s.Timeout = 30 * time.Second
			}
			s.Runs, s.BadRecords = 1, true
			store := verdict.Store{Dir: t.TempDir()}
			r, err := Do(t.Context(), Options{Store: store, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			got := r.BadRecords
			if got.Outcome != want.outcome || strings.Join(got.Keys, " ") != want.keys || !strings.Contains(got.What, want.says) {
				t.Errorf("%+v, want %+v", got, want)
			}
			if got := r.Tombstone; got.Outcome != want.outcome || len(got.Keys) != 1 || got.Run != r.LastRun() {
				t.Errorf("with a tombstone: %+v, want %s", got, want.outcome)
			}
			if r.Effects[0].Lost > 0 || got.Run != len(r.Tried)+1 {
				t.Errorf("run %d counts as one of the others: %+v", got.Run, r.Effects[0])
			}
			if story, err := store.Story(r.Try, got.Run); err != nil || len(story) == 0 {
				t.Errorf("run %d has %d lines: %v", got.Run, len(story), err)
			}
		})
	}
}

// linesAbout tells a program's error reports about a bad record from its ordinary lines about it, and ignores lines
// about other records. The test lines are copied from the output of real clients and frameworks.
func TestLinesAboutBadRecords(t *testing.T) {
	bad := &watched{name: "order-8", offset: 7, value: []byte(`{"id":"order-8","num`)}
	good := []watched{{name: "order-7", offset: 6}}
	received := "Received order-7: {\"id\":\"order-7\",\"number\":7}\n"
	for text, want := range map[string]struct{ usual, reports bool }{
		received + "Received order-8: {\"id\":\"order-8\",\"num\n":                                                    {true, false},
		received + "Received order-8: {\"id\":\"order-8\",\"num\nCannot parse order-8\n":                              {true, true},
		received + "Cannot parse order-18\nUnexpected end of JSON\n":                                                  {false, false},
		"ERROR o.s.k.l.DefaultErrorHandler : Backoff FixedBackOff{interval=0} exhausted for orders-0@7\n":             {false, true},
		"ERROR o.s.k.l.DefaultErrorHandler : Backoff FixedBackOff{interval=0} exhausted for orders-0@17\n":            {false, false},
		"WARN Skipping record due to deserialization error. topic=[orders] partition=[0] offset=[7]\n":                {false, true},
		`{"level":"ERROR","message":"[Runner] Error","topic":"orders","partition":0,"offset":"7"}` + "\n":             {false, true},
		"INFO Setting offset for partition orders-0 to the committed offset FetchPosition{offset=7, offsetEpoch=0}\n": {false, false},
	} {
		if usual, report := linesAbout([]byte(text), bad, good, []string{"orders"}); usual != want.usual || (report != "") != want.reports {
			t.Errorf("%s: usual %v, report %q, want %+v", text, usual, report, want)
		}
	}
}

func TestTheWorstOutcomeIsNamed(t *testing.T) {
	cut := watched{name: "order-8", flaw: "cut off"}
	foreign := watched{name: "order-16", flaw: "not UTF-8"}
	for want, fates := range map[string][]badResult{
		"skips [order-16] []":                 {{watched: cut, processed: true}, {watched: foreign}},
		"skips [order-8] []":                  {{watched: cut}, {watched: foreign, topics: []string{"dlt"}}},
		"processes [order-8] []":              {{watched: cut, processed: true}, {watched: foreign, report: "no order-16"}},
		"puts-aside [order-8 order-16] [dlt]": {{watched: cut, report: "no order-8"}, {watched: foreign, topics: []string{"dlt"}}},
	} {
		r := summarizeBad(fates)
		if got := fmt.Sprint(r.Outcome, " ", r.Keys, " ", r.Topics); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		for _, each := range []string{"order-8 (cut off)", "order-16 (not UTF-8)"} {
			if strings.Count(r.What, each) != 1 {
				t.Errorf("%q does not tell what became of %s", r.What, each)
			}
		}
	}
}

// If the program under test got past unreadable records only because it was restarted after crashes, the title and text
// of the BadRecords result say so. An exit without an error is no crash.
func TestCrashesAtBadRecordsAreTold(t *testing.T) {
	bad := []watched{{name: "order-8", offset: 7}, {name: "order-16", offset: 15}}
	commits := func(offset int64) story.Line {
		return story.Line{API: "OffsetCommit", AnsweredMs: 1,
			Parts: []story.Part{{Topic: "orders", Offset: offset}, {Topic: "orders", Partition: 1}}}
	}
	crash, end := story.Line{Change: story.Exited, Detail: "exit code 1"}, story.Line{Change: story.Exited, Detail: "exit code 0"}
	skips := verdict.BadRecords{Outcome: verdict.BadSkipped, What: "The program skipped order-8 and order-16."}
	for name, c := range map[string]struct {
		verdict.BadRecords
		story   []story.Line
		crashes int
		title   string
		what    string
	}{
		"at each one": {
			skips, []story.Line{commits(8), crash, commits(16), crash, commits(24)}, 2, "CRASHES, THEN SKIPS THEM",
			"The program ended with an error at each bad record, and went on only because it was started again. " + skips.What,
		},
		"once": {
			skips, []story.Line{commits(8), crash, commits(24)}, 1, "CRASHES, THEN SKIPS THEM",
			"The program ended with an error once, and went on only because it was started again. " + skips.What,
		},
		"without an error": {skips, []story.Line{commits(8), end, commits(24)}, 0, "SKIPS THEM", skips.What},
		"for ever": {
			verdict.BadRecords{Outcome: verdict.BadStops, What: "The program stops at order-8."}, []story.Line{commits(7), crash, crash}, 2,
			"STOPS FOR EVER",
			"The program stops at order-8.",
		},
	} {
		advise(&c.BadRecords, bad, offsetsAtCrashes(c.story))
		if c.Crashes != c.crashes || c.What != c.what || c.BadRecords.Title() != c.title || c.Advice == "" {
			t.Errorf("%s: %s: %+v", name, c.BadRecords.Title(), c.BadRecords)
		}
	}
}

// The JUnit, HTML and text reports all describe how the program handled unreadable records. JUnit counts good records
// lost that way as a failure only if the expected guarantee forbids losses.
func TestBadRecordsAreInEachReport(t *testing.T) {
	bad := &verdict.BadRecords{Run: 3, Outcome: verdict.BadStops, Lost: []string{"order-9"}, What: "It stops at <order-8>.", Advice: "Go on."}
	r := &verdict.Result{BadRecords: bad}
	for expected, failures := range map[verdict.Guarantee]int{"": 1, verdict.AtMostOnce: 0, verdict.AtLeastOnce: 1,
		verdict.EffectivelyOnce: 1} {
		var cases strings.Builder
		if err := report.JUnit(r, &cases, expected); err != nil {
			t.Fatal(err)
		}
		if got := strings.Count(cases.String(), "<failure"); got != failures || !strings.Contains(cases.String(), "&lt;order-8&gt;") {
			t.Errorf("%q: %d failures, want %d:\n%s", expected, got, failures, &cases)
		}
	}
	var page, text strings.Builder
	if err := report.HTML(r, &page, nil); err != nil {
		t.Fatal(err)
	}
	report.Write(r, &text)
	for _, want := range []string{"&lt;order-8&gt;", "Go on.", "oncelog try again 3"} {
		if !strings.Contains(page.String(), want) || !strings.Contains(text.String(), html.UnescapeString(want)) {
			t.Errorf("%q is missing in the page or in the text:\n%s\n%s", want, &page, &text)
		}
	}
}

func TestTheRecordAtWhichAProgramStops(t *testing.T) {
	b := &badRun{}
	for i, flaw := range []string{"", "", "cut off", "", "not UTF-8", "", ""} {
		b.watched = append(b.watched, watched{name: fmt.Sprint(i), offset: int64(i), flaw: flaw})
	}
	for missing, want := range map[string]string{
		"0 1 3 5 6": "2 4", // all results are missing
		"1 3 5 6":   "2",   // it had not written the result of 1
		"3 5 6":     "2",
		"5 6":       "4",
		"6":         "4",
	} {
		lost := slices.DeleteFunc(slices.Clone(b.watched), func(w watched) bool { return !strings.Contains(missing, w.name) })
		if got := strings.Join(b.stops(lost).Keys, " "); got != want {
			t.Errorf("without %s, it stops at %s, want %s", missing, got, want)
		}
	}
}

func TestTheInputForBadRecordsIsCheckedBeforeTheFirstRun(t *testing.T) {
	for _, c := range []struct {
		keys, value, match string
		isRefused          bool
	}{
		{"abcd", "pen", "", true}, {"abcdee", "pen", "", true}, {"abcdef", "1", "", true}, {"aaaaa", "pen", "id", true},
		{"abcdef", "pen", "", false}, {"aaaaaa", "pen", "id", false},
	} {
		o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: config.Settings{BadRecords: true, Match: c.match}}
		for _, key := range c.keys {
			o.Input = append(o.Input, &kgo.Record{Key: []byte(string(key)), Value: []byte(c.value)})
		}
		if !c.isRefused {
			if err := o.checkBadInput(); err != nil {
				t.Errorf("%+v: %v", c, err)
			}
		} else if r, err := Do(t.Context(), o); r != nil || !errors.Is(err, ErrFewRecords) {
			t.Errorf("%+v: the try has started: %t; it ended with %v", c, r != nil, err)
		}
	}
}
