package conformance

import "testing"

func TestBaselineIgnoresOnlyWhatVariesBetweenRuns(t *testing.T) {
	for _, tt := range []struct {
		what, before, now string
		known             bool
	}{
		{"topic", "oncelog-0123abcd-a-b-1-7-topic1", "oncelog-ffff0000-a-b-1-212-topic1", true},
		{"topic", "oncelog-0123abcd-a-b-1-7-topic1", "oncelog-0123abcd-a-b-1-7-topic2", false},
		{"producer id and epoch", "7 1", "6631354311523984604 1", true},
		{"values", "[7/0/0 8/0/0]", "[1007/0/0 1009/0/0]", true},
		{"values", "[7/0/0]", "[7/0/1]", false},
		{"high watermark", "3", "4", false},
		{"an old epoch", "PRODUCER_FENCED (90)", "NONE", false},
		{"timestamp", "1798483603126", "1798483603210", true},
		{"wait", "59.2s", "1m0.5s", true},
		{"leader", "q1Sh-9_ISia_zwGINzRvyQ", "MkU3OEVBNTcwNTJENDM2Qk", true},
		{"batch", "CRC 69ccfaa5, its header says a6177e39", "CRC bd9411b0, its header says 6b356e51", true},
		{"Produce", "EOF", "read tcp [::1]:50000->[::1]:9092: read: connection reset by peer", true},
		{"after acks=0", "EOF", "read tcp [::1]:50000->[::1]:9092: i/o timeout", false},
		{"CreateTopics", "POLICY_VIOLATION (44)", `POLICY_VIOLATION (44): "no"`, true},
	} {
		now := []Check{{What: tt.what, Got: tt.now}}
		markKnown("a/b/1", now, []Check{{What: tt.what, Got: tt.before}})
		if now[0].Known != tt.known {
			t.Errorf("%+v: got the opposite", tt)
		}
	}
}

func TestVerdictsWithBaseline(t *testing.T) {
	differs := Check{What: "offset", Want: "1", Got: "2"}
	for name, tt := range map[string]struct {
		before Result
		level  Level
		times  int
		want   Verdict
	}{
		"same failure":           {Result{Verdict: Fail, Checks: []Check{differs}}, Must, 1, ExpectedFail},
		"same note":              {Result{Verdict: Note, Checks: []Check{differs}}, Should, 1, Note},
		"fails more often":       {Result{Verdict: Fail, Checks: []Check{differs}}, Must, 2, Fail},
		"new note":               {Result{Verdict: Pass}, Should, 1, Fail},
		"skipped before, MUST":   {Result{Verdict: Skip}, Must, 1, Fail},
		"skipped before, SHOULD": {Result{Verdict: Skip}, Should, 1, Note},
	} {
		r := judgeOffline(t, Config{Baseline: &Report{Results: []Result{tt.before}}}, Case{Level: tt.level, Run: func(t *T) {
			for range tt.times {
				t.equal("offset", 2, 1)
			}
		}})
		if r.Verdict != tt.want {
			t.Errorf("%s: %s, want %s", name, r.Verdict, tt.want)
		}
	}
}
