package main

import (
	"strings"
	"testing"
)

// example returns a truth with statements that are right. Offset 1 is a retry of offset 0, and the application has repeated
// offset 2 at offset 3. The group has skipped offset 0, got 1 twice and 2 once, and has not reached 3.
func example() (truth, statements) {
	t := newTruth("the true cause")
	t.faulty = true
	t.sends = map[string]int{"a": 1, "b": 2}
	t.log = map[place]string{{0, 0}: "a", {0, 1}: "a", {0, 2}: "b", {0, 3}: "b"}
	t.got[billing] = map[place]int{{0, 1}: 2, {0, 2}: 1}
	said := statements{text: "the record at offset 1 is a duplicate", problems: []problem{
		{Problem: "duplicated", Cause: t.causes},
		{Problem: "sent-again", Cause: t.causes, Range: offsetRange{topic, billing, 0, 1, 1, ""}},
		{Problem: "skipped", Cause: t.causes, Range: offsetRange{topic, billing, 0, 0, 0, ""}},
	}}
	said.problems[0].Batch.Offset, said.problems[0].Batch.Last = 1, 1
	for _, source := range []string{fromCommand, fromWhy, fromHistory} {
		for offset, r := range []struct {
			text, role, cause string
			reader            reader
		}{
			{"stored here and again", "original", "retry", reader{Group: billing, State: "never", Text: "Never sent", Times: 0}},
			{"A duplicate of offset 0", "copy", "retry", reader{Group: billing, State: "again", Text: "Sent, and again", Times: 2}},
			{"stored once", "original", "unknown", reader{Group: billing, State: "once", Text: "Sent", Times: 1}},
			{"stored once", "copy", "unknown", reader{Group: billing, State: "not-yet", Text: "Not sent yet", Times: 0}},
		} {
			said.answers = append(said.answers, answer{
				source: source, at: place{0, int64(offset)}, Text: r.text, Sent: &sent{Complete: true, Readers: []reader{r.reader}},
				Copies: copies{Role: r.role, Cause: r.cause, Count: 1, Others: []place{{0, int64(offset ^ 1)}}},
			})
		}
	}
	return t, said
}

// expect requires a complaint that contains want, or none at all if want is empty.
func expect(t *testing.T, happened truth, said statements, want string) {
	t.Helper()
	if got := strings.Join(check(happened, said), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("complaints %q, want %q", got, want)
	}
}

func TestWrongStatementsFail(t *testing.T) {
	const history = 8 // the index of its first answer
	for want, change := range map[string]func(*statements){
		"": func(*statements) {},

		"does not report [orders:0@1] as duplicated": func(s *statements) { s.problems[0].Problem = "equal" },
		"does not report [orders:0@1] as sent-again": func(s *statements) { s.problems[1].Range.Partition = 1 },
		"does not report [orders:0@0] as skipped":    func(s *statements) { s.problems = s.problems[:2] },
		"falsely reports [orders:0@2] as duplicated": func(s *statements) { s.problems[0].Batch.Last++ },
		"falsely reports [orders:0@2] as sent-again": func(s *statements) { s.problems[1].Range.Last++ },
		"falsely reports [orders:0@1] as skipped":    func(s *statements) { s.problems[2].Range.Last++ },
		"falsely calls orders:0@0 equal":             func(s *statements) { s.problems[2].Problem = "equal" },
		"which has not read":                         func(s *statements) { s.problems[1].Range.Group = mailer },
		"wrong cause":                                func(s *statements) { s.problems[1].Cause = "another" },
		"reports a loss":                             func(s *statements) { s.problems[0].Problem = "lost" },
		"reports the problem":                        func(s *statements) { s.problems[0].Problem = "fenced" },
		`falsely says "Found no`:                     func(s *statements) { s.text += "\nFound no record that the broker has lost" },
		`falsely says "stored once`:                  func(s *statements) { s.answers[0].Text = "stored once" },
		`falsely says "A duplicate`:                  func(s *statements) { s.answers[3].Text = "A duplicate of offset 2" },
		`does not say "A duplicate`:                  func(s *statements) { s.answers[1].Text = "One record" },
		`falsely says "Never sent`:                   func(s *statements) { s.answers[2].Sent.Readers[0].Text = "Never sent" },
		`the cause "application"`:                    func(s *statements) { s.answers[history].Copies.Cause = "application" },
		`the cause "retry"`:                          func(s *statements) { s.answers[history+3].Copies.Cause = "retry" },
		`the role "single"`:                          func(s *statements) { s.answers[history].Copies.Role = "single" },
		"counts 2 equal":                             func(s *statements) { s.answers[history].Copies.Count++ },
		"the position":                               func(s *statements) { s.answers[history+3].Groups = []groupPosition{{billing, "passed"}} },
		"to whom":                                    func(s *statements) { s.answers[0].Sent = nil },
		"incomplete":                                 func(s *statements) { s.answers[0].Sent.Complete = false },
		"leaves out the group":                       func(s *statements) { s.answers[0].Sent.Readers = nil },
		"names the consumer":                         func(s *statements) { s.answers[0].Sent.Readers[0].Group = "" },
		"fails: timeout":                             func(s *statements) { s.answers[0].Error = "timeout" },
		"0 answers":                                  func(s *statements) { s.answers = nil },
	} {
		happened, said := example()
		change(&said)
		expect(t, happened, said, want)
	}
}

func TestEveryOtherStateOrCountFails(t *testing.T) {
	happened, said := example()
	for _, a := range said.answers {
		r := &a.Sent.Readers[0]
		right := *r
		for _, r.State = range []string{"never", "not-yet", "once", "again", "unknown"} {
			for r.Times = range 4 {
				if *r != right {
					expect(t, happened, said, a.source+" "+a.at.String()+": says "+r.State)
				}
			}
		}
		*r = right
	}
}

func TestALossMustBeReported(t *testing.T) {
	happened, said := example()
	happened.rejected = true
	expect(t, happened, said, "does not report the rejected batch")
	happened.sends["c"] = 1
	expect(t, happened, said, "1 records are not stored")
	said.problems = append(said.problems, problem{Problem: "refused", Records: "not stored"})
	expect(t, happened, said, "")
	said.text += "\nnothing is lost"
	expect(t, happened, said, `falsely says "nothing is lost`)
}

func TestAHiddenGroupExcusesOnlyTheGroup(t *testing.T) {
	happened, said := example()
	happened.groupHidden = true
	once := said.answers[2].Sent
	once.Readers = []reader{{Group: billing, State: "unknown"}}
	expect(t, happened, said, "counts 0 deliveries")
	once.Readers = append(once.Readers, reader{State: "once", Times: 1})
	expect(t, happened, said, "")
	said.problems = said.problems[:2]
	expect(t, happened, said, "as skipped")
	said.text += "\nWhether other records were sent again or skipped is not known"
	expect(t, happened, said, "")
	once.Readers[0].State = "not-yet"
	expect(t, happened, said, "says not-yet")
}

func TestDeliveriesWithoutAGroupMustAddUp(t *testing.T) {
	happened, said := example()
	happened.got = map[string]map[place]int{"": happened.got[billing]}
	said.problems = said.problems[:1]
	for _, a := range said.answers {
		a.Sent.Readers[0].Group = ""
	}
	expect(t, happened, said, "")
	happened.oneConnection = true
	expect(t, happened, said, "does not report [orders:0@1] as sent-again")
	said.answers[1].Sent.Readers = []reader{{State: "once", Times: 1}}
	expect(t, happened, said, "counts 1 deliveries, but the consumers printed 2")
}
