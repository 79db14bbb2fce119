package try

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// tryThese runs the program of o without a failure and then with each of the given failures, and returns the result and
// the temporary store that holds it. It fails the test if the planner would never choose one of them. It uses six
// records unless the options provide others.
func tryThese(t *testing.T, o Options, failures ...plan.Failure) (*verdict.Result, verdict.Store) {
	t.Helper()
	o.Store = verdict.Store{Dir: t.TempDir()}
	o.Settings.Records, o.Settings.Runs = 6, len(failures)
	if err := o.resolve(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := open(o, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	all := config.Settings{Inputs: o.Settings.Inputs, Post: o.Settings.Post, Uses: o.Settings.Uses, Runs: 1000}
	planned := plan.Choose(&s.result.Learned, &all)
	for _, f := range failures {
		if !slices.Contains(planned, f) {
			t.Errorf("a try would not choose this: %s", f)
		}
	}
	if err := errors.Join(s.tryAll(t.Context(), append([]plan.Failure{{Act: plan.Nothing}}, failures...)),
		o.Store.Save(s.result)); err != nil {
		tell(t, s.result)
		t.Fatal(err)
	}
	return s.result, o.Store
}

// says checks that the verdict that r prints contains each of the given texts.
func says(t *testing.T, r *verdict.Result, want ...string) {
	t.Helper()
	var text strings.Builder
	report.Write(r, &text)
	for _, part := range want {
		if !strings.Contains(text.String(), part) {
			t.Errorf("the verdict does not say %q", part)
			tell(t, r)
		}
	}
}

func bankSettings(t *testing.T, program, file string) config.Settings {
	s := settingsOf(t, program)
	s.Partitions = 1
	s.Uses = []string{bankVariable}
	s.Before = fmt.Sprintf("rm -f %s # %s, %s", file, os.Getenv(bankVariable), bankPassword)
	s.Effects, s.EffectsNames = []string{"file:" + file}, []string{"balances"}
	return s
}

// For programs that write to a database, a failure at a database request yields the expected verdict and delivery
// guarantee, and no stored file contains the database's password. The programs share a server and its variable, so they
// run one after the other.
func TestProgramsWithADatabase(t *testing.T) {
	file := startBank(t)
	for _, c := range []struct {
		program, word string
		act           plan.Act
		passes        verdict.Guarantee // the strongest guarantee that --expect accepts
		want          []string
	}{
		{"adds", "ADD", plan.KillApplied, verdict.AtLeastOnce,
			[]string{"AT LEAST ONCE", "order-1 is 200 in balances, but 100 without a failure"}},
		{"adds once", "ONCE", "lose-response", verdict.EffectivelyOnce, []string{"EFFECTIVELY ONCE"}},
		{"checks first", "ADD", "zombie", verdict.AtLeastOnce, []string{"order-1 is 10 in balances", "had checked for a duplicate"}},
		{"swallows", "ONCE", "lose-request", verdict.AtMostOnce, []string{"order-1 is missing", "treated the record as done"}},
		{"puts aside", "ONCE", "down", verdict.EffectivelyOnce, []string{"Put aside: in 1 run, a record went to failed"}},
		{"never reconnects", "ADD", "lose-response", verdict.AtLeastOnce, []string{"order-1 is 200 in balances", "only after a restart"}},
		{"counts attempts", "ATTEMPT", plan.KillApplied, verdict.AtLeastOnce,
			[]string{"DIFFERS", "It is: order-1|100|2", "order-1|100|1", "may include it twice", "--ignore '^"}},
		{"refuses", "UNIQUE", plan.KillApplied, "", []string{"STOPS", "stops at order-1, which it had processed", "duplicate key", "***"}},
	} {
		t.Run(c.program, func(t *testing.T) {
			f := plan.Failure{Act: c.act, Step: story.Step{API: story.APIRequest, Service: bankVariable, Word: c.word, Nth: 1}}
			r, store := tryThese(t, Options{Settings: bankSettings(t, c.program, file)}, f)
			says(t, r, c.want...)
			acceptShortTry(t, r)
			if why := r.Fails(c.passes); c.passes != "" && why != "" {
				t.Errorf("--expect %s fails: %s", c.passes, why)
			}
			if c.passes != verdict.EffectivelyOnce && r.Fails(verdict.EffectivelyOnce) == "" || c.passes == "" && r.Fails(verdict.AtMostOnce) == "" {
				t.Error("--expect passes")
			}
			checkReports(t, store)
		})
	}
}

// checkReports writes the HTML and JUnit reports of the result in store, and checks that no stored file contains the
// database's password. If run 2 broke a guarantee, it also checks that a repetition has the same result, that the run's
// page can be written, and that JUnit reports a failure.
func checkReports(t *testing.T, store verdict.Store) {
	t.Helper()
	r, err := store.Load("try")
	if err != nil {
		t.Fatal(err)
	}
	var reports bytes.Buffer
	lines := func(n int) ([]story.Line, error) { return store.Story(r.Try, n) }
	err = errors.Join(report.HTML(r, &reports, lines), report.JUnit(r, &reports, verdict.EffectivelyOnce))
	if err := errors.Join(err, os.WriteFile(filepath.Join(store.Dir, "reports"), reports.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	if was := &r.Tried[1]; was.Outcome == verdict.Broken {
		again, err := Again(t.Context(), Options{Store: store}, r, was.N)
		if _, failed := report.WritePage(store, r, was.N, nil); err != nil || failed != nil || !repeats(&again, was) {
			t.Errorf("again: %s, %v; the page: %v", again.Result(), err, failed)
		}
		if !strings.Contains(reports.String(), "<failure") {
			t.Error("JUnit has no failure")
		}
	}
	checkNotStored(t, store, bankPassword)
}

// checkNotStored checks that no file in store contains the password.
func checkNotStored(t *testing.T, store verdict.Store, password string) {
	t.Helper()
	err := filepath.WalkDir(store.Dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		if packed, notPacked := gzip.NewReader(bytes.NewReader(text)); notPacked == nil {
			text, err = io.ReadAll(packed)
		}
		if bytes.Contains(text, []byte(password)) || bytes.Contains(text, []byte(url.QueryEscape(password))) {
			t.Errorf("%s has the password", name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func TestWhatWasNotCheckedIsSaid(t *testing.T) {
	file := startBank(t)
	s := bankSettings(t, "adds once", file)
	s.Uses, s.Outputs = nil, []string{"unused"}
	s.Before = "rm -f " + file
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: plan.KillBefore,
		Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}})
	says(t, r, "database failures (--uses)", "Nothing was written to unused")
	if acceptShortTry(t, r); len(r.Effects) != 1 || r.Fails(verdict.EffectivelyOnce) != "" {
		t.Errorf("effects %+v: %s", r.Effects, r.Fails(verdict.EffectivelyOnce))
	}
	r.Effects[0].Open = nil // as if all failures had been tried
	for _, expected := range []verdict.Guarantee{"", verdict.AtMostOnce, verdict.AtLeastOnce} {
		if why := r.Unproven(expected); !strings.Contains(why, "The topic unused of --output") {
			t.Errorf("%q is unproven because %q, want the empty topic", expected, why)
		}
	}
}

func TestATotalWithoutAKeyIsCompared(t *testing.T) {
	file := startBank(t)
	s := bankSettings(t, "adds", file)
	s.Effects = append(s.Effects, fmt.Sprintf(`awk -F'|' '{ n += $2 } END { print "revenue", n }' %s`, file))
	s.EffectsNames = append(s.EffectsNames, "revenue")
	add := story.Step{API: story.APIRequest, Service: bankVariable, Word: "ADD", Nth: 1}
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: plan.KillApplied, Step: add})
	says(t, r, "revenue   DIFFERS", "It is: revenue 2200")
}

func TestTriesThatWouldShowNothing(t *testing.T) {
	file := startBank(t)
	bypassed := bankSettings(t, "after", file)
	bypassed.Effects, bypassed.EffectsNames = nil, nil
	seeded := bankSettings(t, "after", file)
	seeded.Before = "echo 'order-1|5' > " + file
	constant := settingsOf(t, "pays")
	constant.Program, constant.Calls = append(constant.Program, "constant"), []string{"PAY"}
	for want, s := range map[string]config.Settings{
		"did not connect to the address in " + bankVariable: bypassed,
		"changed nothing in balances":                       seeded,
		"the same Idempotency-Key to PAY for different":     constant,
	} {
		if _, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the try ended with %v, want %q", err, want)
		}
	}
}

// For programs that call an HTTP service, use an outbox or accept POSTs, the verdict names the mistake that lost or
// duplicated a record under each injected failure. Where the expected cause is "", the result is effectively once.
func TestCausesOutsideKafka(t *testing.T) {
	t.Parallel()
	call, post := story.Step{API: story.APICall, Service: "PAY", Word: "POST", Nth: 1},
		story.Step{API: story.APIPost, Service: postService, Word: "POST", Nth: 1}
	produce := func(topic string) story.Step { return story.Step{API: "Produce", Topic: topic, Nth: 1} }
	last := call
	last.Nth = 6
	for _, c := range []struct {
		program, argument string
		act               plan.Act
		step              story.Step
		cause             string
	}{
		{"pays", "order", plan.KillApplied, call, ""},
		{"pays", "order", "unavailable", call, "ignores-service-error"},
		{"pays", "none", "lose-response", call, "no-idempotency-key"},
		{"pays", "process", plan.KillApplied, call, "key-changed-after-restart"},
		{"pays", "counter", plan.KillBefore, last, "key-reused"},
		{"unchecked", "", "reject", produce("receipts"), "gives-up"},
		{"after", "", "reject", produce("receipts"), ""},
		{"outbox", "before", plan.KillBefore, produce("events"), "marked-before-send"},
		{"outbox", "after", plan.KillApplied, produce("events"), "marked-after-send"},
		{"outbox", "after", "reject", produce("events"), ""},
		{"accepts", "early", "kill-unconfirmed", produce("accepted"), "responds-before-stored"},
		{"accepts", "late", "lose-response", post, "request-repeated"},
		{"accepts", "late", "kill-accepted", post, "request-repeated or nothing"},
	} {
		t.Run(fmt.Sprint(c.program, " ", c.argument, " ", c.act), func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, c.program)
			s.Program, s.Partitions = append(s.Program, c.argument), 1
			switch c.program {
			case "pays":
				s.Calls = []string{"PAY"}
			case "outbox":
				s.Inputs, s.OwnFolder = nil, true
			case "accepts":
				s.Inputs, s.Post = nil, "http://127.0.0.1:{port}/orders"
			}
			r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: c.act, Step: c.step})
			e := r.Effects[0]
			harmless := e.Guarantee == verdict.EffectivelyOnce && (c.cause == "" || strings.HasSuffix(c.cause, "or nothing"))
			if !harmless && (e.Cause == "" || e.Cause != strings.TrimSuffix(c.cause, " or nothing")) {
				t.Errorf("%s because of %q, want %q", e.Guarantee, e.Cause, c.cause)
				tell(t, r)
			}
		})
	}
}

// A program that auto-commits on a long timer is judged at least once, because the failure kill-uncommitted kills it
// between its work and its commit. No request and no kill at a random time falls into that interval.
func TestAProgramThatCommitsByATimerIsKilledBeforeThat(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "timer")
	s.Effects = []string{"stdout"}
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: "kill-uncommitted", Step: story.Step{API: "Fetch", Topic: "orders", Nth: 1}})
	says(t, r, "stdout    AT LEAST ONCE", "receipts  AT LEAST ONCE")
	if !strings.Contains(strings.Join(r.Unchecked, " "), "The lines of stdout were only counted") {
		t.Errorf("not checked: %q", r.Unchecked)
	}
}

func TestAProducerThatDoesNotRememberIsNotKilled(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "producer")
	s.Inputs = nil
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: "lose-response", Step: story.Step{API: "Produce", Topic: "orders", Nth: 1}})
	says(t, r, "a crash (the program starts over)")
}

// If a retry topic reorders the results of a key, the verdict is still effectively once, and reports the changed order
// on a line of its own. The input has a schema, so the output is decoded, too.
func TestAnotherOrderIsALineOfItsOwn(t *testing.T) {
	t.Parallel()
	o := Options{Settings: settingsOf(t, "retries later")}
	o.Settings.Schema, o.Settings.Topics = "order.avsc", map[string]int32{"retry": 1}
	o.Encoder = func(ctx context.Context, c *serde.Client, topic string) (func([]byte) ([]byte, error), error) {
		const text = `{"type":"record","name":"Order","fields":[{"name":"amount","type":"int"}]}`
		id, err := c.Register(ctx, topic+"-value", schema.Avro, text)
		return func(value []byte) ([]byte, error) { return c.Encode(ctx, serde.Place{Topic: topic}, id, value) }, err
	}
	for _, amount := range []int{30, 10, 70} {
		o.Input = append(o.Input, &kgo.Record{Key: []byte("account-1"), Value: fmt.Appendf(nil, `{"amount":%d}`, amount)})
	}
	r, _ := tryThese(t, o, plan.Failure{Act: "reject", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}})
	says(t, r, "EFFECTIVELY ONCE", "Order: in 1 run, the results of a key came in another order, such as those of account-1 in run 2")
	if got := r.Learned.Yields[0].Values["account-1"]; len(got) != 3 || got[0] != `{"amount":30}` {
		t.Errorf("the results are %q", got)
	}
}

// acceptShortTry makes --expect depend only on the harm in r, whose few failures cannot be evidence for a whole guarantee.
func acceptShortTry(t *testing.T, r *verdict.Result) {
	t.Helper()
	for i, e := range r.Effects {
		if slices.ContainsFunc(e.MissingEvidence, func(m verdict.MissingEvidence) bool { return m.ID != "shortened" }) {
			t.Errorf("%s lacks more than runs: %v", e.Name, e.MissingEvidence)
		}
		r.Effects[i].MissingEvidence = nil
	}
}
