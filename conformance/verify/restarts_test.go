package verify

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var (
	oneRound   = History{{Kind: Round}}
	oneRestart = History{{Kind: Restart}, {Kind: Kill, Process: "broker"}, {Kind: Resumed}}
)

// judgeSaved returns the verdict of a round with the given events, which must be the same after the history was saved.
func judgeSaved(t *testing.T, parts ...History) Verdict {
	t.Helper()
	h := append(slices.Clone(oneRound), slices.Concat(parts...)...)
	var file bytes.Buffer
	if err := h.Write(&file); err != nil {
		t.Fatal(err)
	}
	saved, err := ReadHistory(&file)
	if err != nil {
		t.Fatal(err)
	}
	v := Judge(h, Floors{})
	if again := Judge(saved, Floors{}); !reflect.DeepEqual(v, again) {
		t.Errorf("the saved history has the verdict %+v, want %+v", again, v)
	}
	return v
}

// wantOnly fails the test unless the verdict has exactly one anomaly, of that name, or passes if name is "".
func wantOnly(t *testing.T, v Verdict, name string) {
	t.Helper()
	if name == "" && v.Outcome() != Passed || name != "" && (len(v.Anomalies) != 1 || v.Anomalies[0].Name != name) {
		t.Errorf("%s with %v and %v, want the anomaly %q", v.Outcome(), v.Anomalies, v.Missed, name)
	}
}

func TestSequenceErrorsAfterARestart(t *testing.T) {
	rejectedWith := func(code string) History {
		return History{
			{Kind: Send, Process: "p/0", Topic: "t", Value: "a"},
			{Kind: Fail, Process: "p/0", Topic: "t", Value: "a", Error: code + ": text"},
		}
	}
	rejected, granted := rejectedWith("OUT_OF_ORDER_SEQUENCE_NUMBER"), History{{Kind: Grant, Process: "p/0"}}
	stored := History{{Kind: Log, Topic: "t", Value: "a", ProducerID: -1}}
	other := func(process, txn string, partition int32) History {
		return History{
			{Kind: Send, Process: process, Txn: txn, Topic: "t", Partition: partition, Value: "b"},
			{Kind: Log, Topic: "t", Partition: partition, Offset: 1, Value: "b", ProducerID: -1},
		}
	}
	for name, c := range map[string]struct {
		parts []History
		want  string
	}{
		"a later record is stored":             {[]History{oneRestart, rejected, other("p/0", "", 0)}, "sequence-broken"},
		"no restart":                           {[]History{rejected}, "sequence-broken"},
		"a kill of verify chaos":               {[]History{{{Kind: Kill}}, rejected}, "sequence-broken"},
		"before the first restart":             {[]History{rejected, oneRestart}, "sequence-broken"},
		"an unknown producer":                  {[]History{granted, oneRestart, rejectedWith("UNKNOWN_PRODUCER_ID")}, "sequence-broken"},
		"a producer from after the restart":    {[]History{oneRestart, granted, rejected}, "sequence-broken"},
		"before the broker stays down":         {[]History{rejected, {{Kind: Restart}, {Kind: RestartFailed}, {Kind: Unread}}}, "sequence-broken"},
		"a producer from during the restart":   {[]History{oneRestart[:1], granted, oneRestart[1:], rejected}, ""},
		"a producer from between two restarts": {[]History{oneRestart, granted, oneRestart, rejected}, ""},
		"a restart that killed nothing":        {[]History{oneRestart, granted, {{Kind: Restart}}, rejected, {{Kind: Resumed}}}, "sequence-broken"},
		"the producer stops":                   {[]History{oneRestart, rejected}, ""},
		"the rejected record is stored":        {[]History{oneRestart, rejected, stored, other("p/0", "", 0)}, ""},
		"an earlier record is stored":          {[]History{oneRestart, other("p/0", "", 0), rejected}, ""},
		"another partition":                    {[]History{oneRestart, rejected, other("p/0", "", 1)}, ""},
		"another producer":                     {[]History{oneRestart, rejected, other("p/1", "", 0)}, ""},
		"another transaction":                  {[]History{oneRestart, rejected, other("p/0", "p/0/1", 0)}, ""},
	} {
		t.Run(name, func(t *testing.T) { wantOnly(t, judgeSaved(t, c.parts...), c.want) })
	}
}

func TestRepeatedMarkersAfterARestart(t *testing.T) {
	sent := History{{Kind: Send, Process: "p/0", Txn: "x", Topic: "t", Value: "a"}}
	logWith := func(secondCommits bool) History {
		return History{
			{Kind: Log, Topic: "t", Value: "a", ProducerID: 1, Transactional: true},
			{Kind: Log, Topic: "t", Offset: 1, ProducerID: 1, Epoch: 1, Control: true},
			{Kind: Log, Topic: "t", Offset: 2, ProducerID: 1, Epoch: 1, Control: true, Commit: secondCommits},
		}
	}
	read := logWith(false)
	for i := range read {
		read[i].Kind, read[i].Process = Read, "reader"
	}
	for name, c := range map[string]struct {
		parts []History
		want  string
	}{
		"the markers contradict each other": {[]History{sent, oneRestart, logWith(true)}, "marker-mismatch"},
		"read before the first restart":     {[]History{sent, read, oneRestart, logWith(false)}, "marker-mismatch"},
		"no restart":                        {[]History{sent, logWith(false)}, "marker-mismatch"},
		"a kill of verify chaos":            {[]History{sent, {{Kind: Kill}}, logWith(false)}, "marker-mismatch"},
		"a restart that killed nothing":     {[]History{sent, {{Kind: Restart}, {Kind: Resumed}}, logWith(false)}, "marker-mismatch"},
		"written again":                     {[]History{sent, read[:2], oneRestart, read[2:], logWith(false)}, ""},
	} {
		t.Run(name, func(t *testing.T) { wantOnly(t, judgeSaved(t, c.parts...), c.want) })
	}
}

func TestAnAnomalyNamesTheLastRestartBeforeIt(t *testing.T) {
	record := func(kind Kind, offset int64) History {
		return History{{Kind: kind, Process: "p", Topic: "t", Offset: offset, Value: "a", ProducerID: -1}}
	}
	lost := judgeSaved(t, oneRestart, oneRestart, record(Send, 0), record(Ack, 0), oneRestart)
	twice := judgeSaved(t, record(Send, 0), record(Read, 0), oneRestart, record(Read, 1), oneRestart, record(Log, 0), record(Log, 1))
	early := judgeSaved(t, record(Send, 0), record(Ack, 0), oneRestart)
	for want, v := range map[string]Verdict{"(event 8, after restart 2)": lost, "(event 11, after restart 1)": twice, "(event 2)": early} {
		if len(v.Anomalies) != 1 || !strings.HasSuffix(v.Anomalies[0].String(), want) {
			t.Errorf("%v, want one anomaly that ends with %s", v.Anomalies, want)
		}
	}
}

func TestRestartsThatProveNothing(t *testing.T) {
	idle := History{{Kind: Restart}, {Kind: Resumed}}
	failed := History{{Kind: Restart}, {Kind: RestartFailed, Error: "exit status 7"}}
	for want, parts := range map[string][]History{
		"made a broker close a connection": {{{Kind: Kill}}, idle, {{Kind: Mishap, Value: Cut}}, idle},
		"exit status 7":                    {oneRestart, failed},
		"after only 1 of 2 restarts":       {oneRestart, oneRestart[:2]},
		"the logs could not be read":       {oneRestart, {{Kind: Unread}}},
	} {
		if v := judgeSaved(t, parts...); v.Outcome() != Inconclusive || len(v.Missed) != 1 || !strings.Contains(v.Missed[0], want) {
			t.Errorf("%s with %q, want inconclusive with %q", v.Outcome(), v.Missed, want)
		}
	}
	v := judgeSaved(t, idle, oneRestart)
	if f := v.Figures; v.Outcome() != Passed || f.Restarts != 2 || f.Kills != 1 || f.Resumed != 2 {
		t.Errorf("one of two runs killed a broker: %s with %+v", v.Outcome(), f)
	}
}

// Without the final logs, no record counts as lost, but what the clients saw still fails the run.
func TestAHistoryWithoutItsLogs(t *testing.T) {
	down := History{{Kind: Restart}, {Kind: RestartFailed, Error: "down"}, {Kind: Unread}}
	whole := sound()
	for n := range whole {
		if found := Judge(slices.Concat(whole[:n], down), Floors{}); found.Outcome() != Inconclusive {
			t.Errorf("after %d events of a sound history: %s with %v", n, found.Outcome(), found.Anomalies)
		}
	}
	for name, seen := range map[string]History{
		"vanished":          {{Kind: Loss, Process: "reader", Topic: "t"}},
		"pid-reuse":         {{Kind: Grant, Process: "a", ProducerID: 1}, {Kind: Grant, Process: "b", ProducerID: 1}},
		"hw-regress":        {{Kind: Watermark, Topic: "t", HighWatermark: 2}, {Kind: Watermark, Topic: "t", HighWatermark: 1}},
		"G1a-aborted-read":  {{Kind: Send, Txn: "x", Value: "a"}, {Kind: Read, Stable: true, Value: "a"}},
		"nonmonotonic-poll": {{Kind: Read, Offset: 1}, {Kind: Read}},
		"duplicate":         {{Kind: Send, Value: "a"}, {Kind: Ack, Value: "a"}, {Kind: Read, Offset: 1, Value: "a"}},
		"lost-write":        {{Kind: Send, Value: "a"}, {Kind: Ack, Value: "a"}, {Kind: Send, Value: "b"}, {Kind: Ack, Value: "b"}},
	} {
		wantOnly(t, judgeSaved(t, oneRestart, seen, down), name)
	}
}

func TestWatermarksAfterACrash(t *testing.T) {
	mark := func(process, request string, since int, offset int64) History {
		return History{{Kind: Watermark, Process: process, Request: request, Since: since, Topic: "t", HighWatermark: offset, LastStable: offset}}
	}
	fetched := func(offset int64) History { return mark("c", "Fetch", 0, offset) }
	unnamed := func(process string, offset int64) History { return mark(process, "", 0, offset) }
	begins, ends := oneRestart[:2], oneRestart[2:]
	for name, c := range map[string]struct {
		parts []History
		fails bool
	}{
		"Fetch":                           {[]History{fetched(108), oneRestart, fetched(70)}, false},
		"Fetch before the clients go on":  {[]History{fetched(108), begins, fetched(70), ends}, false},
		"the higher one is recorded late": {[]History{begins, fetched(108), ends, fetched(70)}, false},
		"Fetch after ListOffsets":         {[]History{mark("w", "", 1, 108), oneRestart, mark("c", "Fetch", 5, 70)}, false},
		"a reader without the request":    {[]History{unnamed("reader-all", 108), begins, unnamed("reader-all", 70), ends}, false},
		"the other reader":                {[]History{unnamed("reader-committed", 108), oneRestart, unnamed("reader-committed", 70)}, false},
		"ListOffsets":                     {[]History{mark("w", "", 1, 108), oneRestart, mark("w", "", 5, 70)}, true},
		"an old ListOffsets":              {[]History{mark("w", oldListOffsets, 1, 108), oneRestart, mark("w", oldListOffsets, 5, 70)}, false},
		"an old ListOffsets, no restart":  {[]History{mark("w", oldListOffsets, 1, 108), mark("w", oldListOffsets, 2, 70)}, true},
		"ListOffsets after Fetch":         {[]History{fetched(108), oneRestart, fetched(70), mark("w", "", 6, 70)}, true},
		"one process sends both requests": {[]History{unnamed("c", 108), oneRestart, fetched(70), unnamed("c", 70)}, true},
		"another process without request": {[]History{unnamed("c", 108), oneRestart, unnamed("c", 70)}, true},
		"no restart":                      {[]History{fetched(108), fetched(70)}, true},
		"before the crash":                {[]History{fetched(108), fetched(70), oneRestart}, true},
		"after the clients have gone on":  {[]History{oneRestart, fetched(108), fetched(70)}, true},
		"a second fall":                   {[]History{fetched(108), oneRestart, fetched(70), fetched(69)}, true},
		"a kill of verify chaos":          {[]History{fetched(108), {{Kind: Kill}}, fetched(70)}, true},
		"a restart that killed nothing":   {[]History{oneRestart, fetched(108), {{Kind: Restart}, {Kind: Resumed}}, fetched(70)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			v := judgeSaved(t, c.parts...)
			var names []string
			for _, a := range v.Anomalies {
				names = append(names, a.Name)
			}
			if c.fails && !slices.Equal(names, []string{"hw-regress", "lso-regress"}) || !c.fails && v.Outcome() != Passed {
				t.Errorf("%s with %v and %q", v.Outcome(), v.Anomalies, v.Missed)
			}
		})
	}
}

func TestLostTopicNeverPasses(t *testing.T) {
	lost := History{{Kind: Restart}, {Kind: Kill}, {Kind: TopicLost, Topic: "t"}, {Kind: Unread}}
	wantOnly(t, judgeSaved(t, lost), LostTopic)
	wantOnly(t, judgeSaved(t, lost[:3]), LostTopic)
	if v := judgeSaved(t, History{{Kind: Tolerate, Value: LostTopic}}, lost[:3]); v.Outcome() != Inconclusive {
		t.Errorf("%s if the anomaly is tolerated, want %s", v.Outcome(), Inconclusive)
	}
}
