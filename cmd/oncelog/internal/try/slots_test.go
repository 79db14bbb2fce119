package try

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() { programs["needs room"] = needsRoom }

// needsRoom is a test program whose second instance exits beside other runs, as if they had all connections of the database.
// It needs a folder of its own.
func needsRoom(ctx context.Context) error {
	if first, err := net.Dial("unix", "first"); err != nil {
		l, err := net.Listen("unix", "first")
		if err == nil { // otherwise a killed instance has left its socket
			defer l.Close()
		}
	} else if !strings.HasSuffix(os.Getenv(bankVariable), fmt.Sprint("/", firstSlot)) {
		return errors.Join(errors.New("error: too many clients"), first.Close())
	}
	return bank("once", nil)(ctx)
}

// slotSettings returns the settings for a program that has a database of the bank in each slot.
func slotSettings(t *testing.T, program, file string) config.Settings {
	t.Setenv(bankVariable, os.Getenv(bankVariable)+"/{slot}")
	return bankSettings(t, program, file+"{slot}")
}

func TestParallelAndSequentialVerdictsAgree(t *testing.T) {
	file := startBank(t)
	for program, want := range map[string]verdict.Guarantee{
		"adds": verdict.AtLeastOnce, "adds once": verdict.EffectivelyOnce, "swallows": verdict.AtMostOnce,
	} {
		t.Run(program, func(t *testing.T) {
			step := story.Step{API: story.APIRequest, Service: bankVariable, Word: "ONCE", Nth: 1}
			failures := []plan.Failure{{Act: "lose-request", Step: step}, {Act: plan.KillApplied, Step: step}}
			if program == "adds" {
				step.Word = "ADD"
				failures = []plan.Failure{{Act: plan.KillApplied, Step: step}, {Act: "lose-request", Step: step}}
			}
			sequential, store := tryThese(t, Options{Settings: bankSettings(t, program, file)}, failures...)
			checkReports(t, store)
			parallel, store := tryThese(t, Options{Settings: slotSettings(t, program, file)}, failures...)
			checkReports(t, store)
			for i, run := range parallel.Tried {
				if other := &sequential.Tried[i]; run.Outcome != other.Outcome || run.Result() != other.Result() {
					t.Errorf("%s: %s in parallel, but %s alone", run.What, run.Result(), other.Result())
				}
			}
			if parallel.Effects[0].Guarantee != want || sequential.Effects[0].Guarantee != want || parallel.Apart != "" {
				t.Errorf("the verdicts are not %s, or the runs were apart: %s", want, parallel.Apart)
				tell(t, parallel)
			}
			isAdvice := func(remark string) bool { return strings.Contains(remark, "one after the other") }
			if !slices.ContainsFunc(sequential.Learned.Remarks, isAdvice) || slices.ContainsFunc(parallel.Learned.Remarks, isAdvice) {
				t.Errorf("remarks: %q without slots, and %q with them", sequential.Learned.Remarks, parallel.Learned.Remarks)
			}
			if used, err := filepath.Glob(file + "[1-9]"); err != nil || len(used) < 3 {
				t.Errorf("the runs have used the databases %q: %v", used, err)
			}
		})
	}
}

func TestASecondInstanceWithoutRoomIsTriedAlone(t *testing.T) {
	o := Options{Settings: slotSettings(t, "needs room", startBank(t))}
	o.Settings.OwnFolder = true
	step := story.Step{API: story.APIRequest, Service: bankVariable, Word: "ONCE", Nth: 1}
	r, _ := tryThese(t, o, plan.Failure{Act: "zombie", Step: step}, plan.Failure{Act: plan.KillApplied, Step: step})
	if run := &r.Tried[1]; run.Outcome != verdict.Kept || r.Single || r.Apart != "" {
		t.Errorf("the run with a second instance is %s (%s), with the notes %q", run.Outcome, run.Result(), r.Notes)
	}
	r.Apart = "it exited"
	r.Notes = verdict.Notes(r)
	says(t, r, "Note: The runs went one after the other")
}

func TestSlotsThatAreNotSeparateAreNotUsed(t *testing.T) {
	file := startBank(t)
	for _, c := range []struct{ before, effect, want string }{
		{"rm -f FILE{slot}", "cat FILE{slot}", ""},
		{"rm -f FILE* # {slot}", "cat FILE{slot}", "--before changed the results of another slot in balances"},
		{"rm -f FILE{slot}", "cat FILE1", "balances shows the results of another slot"},
		{"rm -f FILE1", "cat FILE{slot}", "--before has neither {slot} nor"},
		{"rm -f FILE{slot}; echo $" + bankVariable + "; test {slot} = 1", "cat FILE{slot}", "teller:***@"},
	} {
		t.Run(c.want, func(t *testing.T) {
			o := Options{Settings: slotSettings(t, "adds", file), Store: verdict.Store{Dir: t.TempDir()}}
			o.Settings.Records, o.Settings.Before = 2, strings.ReplaceAll(c.before, "FILE", file)
			o.Settings.Effects = []string{strings.ReplaceAll(c.effect, "FILE", file), "echo constant"}
			if err := o.resolve(t.Context()); err != nil {
				t.Fatal(err)
			}
			s := open(o, "try")
			defer s.guard.Close()
			if err := s.learn(t.Context()); err != nil {
				t.Fatal(err)
			}
			remarks := fmt.Sprint(s.result.Learned.Remarks)
			if parallel := s.slots > 0; parallel != (c.want == "") || !parallel && s.concurrency() != 1 || !strings.Contains(remarks, c.want) {
				t.Errorf("%d slots, with the remarks %s", s.slots, remarks)
			}
		})
	}
}

func TestSlotsFitTheConnectionsOfPostgreSQL(t *testing.T) {
	for connections, want := range map[int]int{0: 8, 1: 8, 5: 8, 10: 4, 20: 2, 21: 1, 200: 1} {
		if got := slotsThatFit(connections); got != want {
			t.Errorf("%d connections: %d slots, want %d", connections, got, want)
		}
	}
}

func TestASlotIsReusedOnlyAfterItsRelease(t *testing.T) {
	pool := newSlotPool(3)
	a, _ := pool.take()
	b, release := pool.take()
	release()
	c, _ := pool.take()
	d, _ := pool.take()
	if got := []int{a, b, c, d}; !slices.Equal(got, []int{2, 3, 4, 3}) || len(pool) != 0 {
		t.Errorf("the slots are %v, and %d are free", got, len(pool))
	}
}
