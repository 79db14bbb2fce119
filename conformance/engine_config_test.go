package conformance

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestParseExpect(t *testing.T) {
	for _, list := range []string{
		"# a broker\n\ntxn/empty/1  # commits nothing\nidempotence/wrap/1\n",
		"\uFEFF# a broker\r\n\r\ntxn/empty/1  # commits nothing\r\nidempotence/wrap/1",
	} {
		expect, err := ParseExpect(strings.NewReader(list))
		if err != nil || len(expect) != 2 || expect["txn/empty/1"] != "commits nothing" || expect["idempotence/wrap/1"] != "" {
			t.Errorf("%q is read as %v, %v", list, expect, err)
		}
	}
	for list, want := range map[string]string{
		"txn/empty/1\n\ntxn/empty/1 # again\n": "line 3: txn/empty/1 is listed twice",
		"# known\ntxn/emty/1\n":                "line 2: no case has the id \"txn/emty/1\"",
		"txn/empty/1 # f\xfcr\n":               "line 1: not UTF-8, save the file as UTF-8",
		"t\x00x\x00":                           "line 1: not UTF-8, save the file as UTF-8",
	} {
		if _, err := ParseExpect(strings.NewReader(list)); !errors.Is(err, ErrConfig) || err.Error() != want {
			t.Errorf("%q: %v, want %s", list, err, want)
		}
	}
}

func TestConfigRefusesWhatCannotBeMeant(t *testing.T) {
	for name, config := range map[string]Config{
		"an unknown id":        {Expect: map[string]string{"txn/nothing/1": ""}},
		"shard 3 of 2":         {Shard: Shard{3, 2}},
		"shard 0 of 2":         {Shard: Shard{0, 2}},
		"a shard of -1 shards": {Shard: Shard{1, -1}},
	} {
		if _, err := Run(t.Context(), config); !errors.Is(err, ErrConfig) {
			t.Errorf("%s: %v, want %v", name, err, ErrConfig)
		}
	}
	for _, s := range []string{"", "1", "0/2", "3/2", "a/2", "1/b"} {
		if _, err := ParseShard(s); !errors.Is(err, ErrConfig) {
			t.Errorf("shard %q: %v, want %v", s, err, ErrConfig)
		}
	}
}

func TestShardsHoldEachCaseOnce(t *testing.T) {
	var all []string
	for _, text := range []string{"1/3", "2/3", "3/3"} {
		shard, err := ParseShard(text)
		if err != nil {
			t.Fatal(err)
		}
		cases, err := Config{Shard: shard}.selected()
		if err != nil {
			t.Fatal(err)
		}
		if want := len(defaultCases()) / 3; len(cases) < want || len(cases) > want+1 {
			t.Errorf("shard %s has %d cases of %d", text, len(cases), len(defaultCases()))
		}
		for _, c := range cases {
			all = append(all, c.ID)
		}
	}
	var want []string
	for _, c := range defaultCases() {
		want = append(want, c.ID)
	}
	slices.Sort(all)
	slices.Sort(want)
	if !slices.Equal(all, want) {
		t.Errorf("the shards hold %d cases, there are %d", len(all), len(want))
	}
}

// A run without Restart and Filter must have no new skipped cases, because --strict-skip would fail it.
func TestCrashIsSelectedByRestartOrByName(t *testing.T) {
	restart := func(context.Context) error { return nil }
	for _, tt := range []struct {
		config Config
		want   bool
	}{
		{Config{Destructive: true, Start: "broker"}, false},
		{Config{Restart: restart}, true},
		{Config{Restart: restart, Filter: []string{"txn"}}, false},
		{Config{Filter: []string{"crash/txn"}}, true},
	} {
		if cases, err := tt.config.selected(); err != nil || slices.ContainsFunc(cases, Case.needsCrash) != tt.want {
			t.Errorf("%+v: %v; want cases of a crash: %t", tt.config, err, tt.want)
		}
	}
}

// defaultCases returns the cases of a run without Filter and Restart.
func defaultCases() []Case { return slices.DeleteFunc(Cases(), Case.needsCrash) }
