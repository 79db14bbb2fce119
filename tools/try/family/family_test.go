package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var oncelog = flag.String("oncelog", "", "the program for TestVerdicts; make test-patterns sets it")

func TestMain(m *testing.M) {
	if isConsumer() {
		main()
	}
	os.Exit(m.Run())
}

func mustParse(t *testing.T, text string) combination {
	t.Helper()
	c, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestVerdicts checks that oncelog try finds the true guarantee of a few consumers.
func TestVerdicts(t *testing.T) {
	if *oncelog == "" {
		t.Skip("make test-patterns runs this test")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"timer,after,retry,calls,yes,one,numbers,finish,read-uncommitted",
		"size,after,no-seek,topic,no,many,text,none,acks-1",
		"one,after,retry-topic-once,calls,yes,one,repeated,none,safe",
		transactional + "+unchecked-audit",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := mustParse(t, name)
			v, err := (&judge{oncelog: *oncelog, consumer: self}).try(t.Context(), c, t.TempDir())
			if err == nil {
				err = v.check(c)
			}
			if err != nil {
				t.Errorf("%v; the true guarantee is %s", err, c.guarantee())
			}
		})
	}
}

func TestPairwiseCoversEveryValidPair(t *testing.T) {
	chosen, covered := pairwise(), map[[2]string]bool{}
	for _, c := range chosen {
		for _, pair := range c.pairs() {
			covered[pair] = true
		}
	}
	for _, c := range combinations() {
		for _, pair := range c.pairs() {
			if !covered[pair] {
				t.Fatalf("no combination has %v", pair)
			}
		}
	}
	if len(chosen) < 40 {
		t.Errorf("%d combinations, want 40 or more", len(chosen))
	}
}

func TestOnlyTheTrueVerdictPasses(t *testing.T) {
	const safe, repeats = "one,after,retry,calls,yes,one,text,none,safe", "one,after,retry,calls,no,one,text,none,safe"
	const uncommitted = "one,after,retry,calls,yes,one,text,none,read-uncommitted"
	const unchecked, receipts = transactional + "+unchecked-audit", `{"name": "receipts", "guarantee": "effectively-once"}`
	for _, c := range []struct{ combination, effects, want string }{
		{unchecked, receipts + `, {"name": "audit", "guarantee": "at-most-once"}`, "<nil>"},
		{unchecked, receipts + `, {"name": "audit", "guarantee": "effectively-once"}`, "too good"},
		{unchecked, receipts, "no verdict"},
		{safe, `{"guarantee": "effectively-once"}`, "<nil>"},
		{safe, `{"guarantee": "at-most-once"}`, "false alarm"},
		{safe, `{"differs": 1}`, "false alarm"},
		{safe, ``, "no verdict"},
		{repeats, `{"guarantee": "at-least-once"}`, "<nil>"},
		{repeats, `{"guarantee": "at-least-once", "stops": 1}`, "false alarm"},
		{repeats, `{"guarantee": "none"}`, "false alarm"},
		{repeats, `{"guarantee": "effectively-once"}`, "too good"},
		{uncommitted, `{"guarantee": "effectively-once", "conditions": [{"id": "read-uncommitted"}]}`, "<nil>"},
		{uncommitted, `{"guarantee": "effectively-once"}`, "wrong conditions"},
		{safe, `{"guarantee": "effectively-once", "conditions": [{"id": "tv1"}]}`, "wrong conditions"},
	} {
		var v verdict
		if err := json.Unmarshal([]byte(`{"effects": [`+c.effects+`]}`), &v); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(v.check(mustParse(t, c.combination))); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s with %s: %s, want %s", c.combination, c.effects, got, c.want)
		}
	}
}

func TestInvalidCombinationsAreRefused(t *testing.T) {
	for _, text := range []string{
		"", "one", "one,after,retry,calls,maybe,one,text,none,safe", "one,transaction,retry,topic,no,one,text,none,acks-1",
		transactional + "+", transactional + "+typo",
	} {
		if _, err := parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestEachProgramHasItsRecording(t *testing.T) {
	const dir = "../../../cmd/oncelog/internal/try/verdict/testdata/hazards"
	for _, p := range programs {
		text, err := readGzip(filepath.Join(dir, p.name+".json.gz"))
		if err != nil || !strings.Contains(string(text), fmt.Sprintf("%q", mustParse(t, p.combination))) {
			t.Errorf("no recording of %s (%v); run make hazards ONLY=%s", p.combination, err, p.name)
		}
	}
}

func TestEachUpdateHasACorrectAndAFaultyConsumer(t *testing.T) {
	guarantees := map[string]string{}
	for _, name := range updaters {
		c := mustParse(t, name)
		guarantees[c["variant"]] += c.guarantee() + " "
	}
	for name := range updates {
		if got := guarantees[name]; got != "effectively-once at-most-once " {
			t.Errorf("the consumers with the variant %s are %s", name, got)
		}
	}
}

func TestEachMistakeOfAReaderHasACorrectTwin(t *testing.T) {
	for i, want := range []string{"none", "none", "none", "at-least-once", "at-least-once"} {
		twin, faulty := mustParse(t, statefulReaders[2*i]), mustParse(t, statefulReaders[2*i+1])
		if faulty.guarantee() != want || twin.guarantee() == want || twin.loses() {
			t.Errorf("%s is %s, and %s is %s", twin, twin.guarantee(), faulty, faulty.guarantee())
		}
	}
}
