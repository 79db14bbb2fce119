package try

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() { programs["stores"] = stores }

// stores is a test program that stores each order with Redis's protocol. It exits if the connection fails. After an
// error response, it does what its command-line argument says: "exit", "retry" or "go on". With "lock first",
// it sets a lock before the order, and goes on only after an error of the order.
func stores(ctx context.Context) error {
	conn, err := net.Dial("tcp", os.Getenv(bankVariable))
	if err != nil {
		return err
	}
	responses := bufio.NewReader(conn)
	return eachOrder(ctx, func(_ *kgo.Client, order *kgo.Record) error {
		if os.Args[3] == "lock first" {
			fmt.Fprintf(conn, "*2\r\n$3\r\nSET\r\n$%d\r\nlock:%s\r\n", len(order.Key)+len("lock:"), order.Key)
			if response, err := responses.ReadString('\n'); response != "+OK\r\n" {
				return errors.Join(err, errors.New(response))
			}
		}
		for {
			fmt.Fprintf(conn, "*2\r\n$3\r\nSET\r\n$%d\r\n%s\r\n", len(order.Key), order.Key)
			switch response, err := responses.ReadString('\n'); {
			case err != nil, response == "+OK\r\n", os.Args[3] == "go on", os.Args[3] == "lock first":
				return err
			case os.Args[3] == "exit":
				return errors.New(response)
			}
		}
	})
}

// startStore starts a server for the program stores, and returns the file that has its keys. rejection is its response to
// other commands than SET, with {} for the command.
func startStore(t *testing.T, rejection string) (file string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	t.Setenv(bankVariable, l.Addr().String())
	b := &bankServer{file: filepath.Join(t.TempDir(), "keys")}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				var size, command, key string
				for r := bufio.NewReader(conn); ; {
					if _, err := fmt.Fscan(r, &size, &size, &command, &size, &key); err != nil {
						return
					}
					response := strings.ReplaceAll(rejection, "{}", command)
					if strings.HasPrefix(key, "lock:") && command == "SET" {
						response = "+OK"
					} else if command == "SET" {
						response = "+" + b.apply("once "+key+" 1 0")
					}
					fmt.Fprint(conn, response, "\r\n")
				}
			}()
		}
	}()
	return b.file
}

func tryServiceError(t *testing.T, rejection, onError string, failures ...plan.Failure) (*verdict.Result, verdict.Store) {
	t.Helper()
	s := bankSettings(t, "stores", startStore(t, rejection))
	s.Program, s.Before = append(s.Program, onError), "rm -f "+strings.TrimPrefix(s.Effects[0], "file:")
	return tryThese(t, Options{Settings: s}, failures...)
}

// errorAtSet returns an error at the nth SET of a record.
func errorAtSet(nth int) plan.Failure {
	step := story.WriteStep(bankVariable, true)
	step.Target, step.Nth = "SET", nth
	return plan.Failure{Act: plan.ServiceError, Step: step}
}

func leavesErrorsUnchecked(r *verdict.Result) bool {
	return slices.ContainsFunc(r.UncheckedHazards, func(c verdict.Caveat) bool { return c.ID == "database-error" })
}

func TestAProgramThatGoesOnAfterADatabaseErrorLosesARecord(t *testing.T) {
	for onError, want := range map[string]verdict.Guarantee{
		"go on": verdict.AtMostOnce, "exit": verdict.EffectivelyOnce, "retry": verdict.EffectivelyOnce,
	} {
		t.Run(onError, func(t *testing.T) {
			r, store := tryServiceError(t, "-ERR unknown command '{}'", onError, errorAtSet(1))
			if r.Effects[0].Guarantee != want || r.Runs != 1 || leavesErrorsUnchecked(r) {
				t.Errorf("%s after %d runs, with the hazards %v", r.Effects[0].Guarantee, r.Runs, r.UncheckedHazards)
				tell(t, r)
			}
			if want == verdict.AtMostOnce {
				says(t, r, "order-1 is missing", "treated the record as done", "roll back")
				checkReports(t, store)
			}
		})
	}
}

func TestALaterWriteOfARecordGetsAnErrorToo(t *testing.T) {
	r, _ := tryServiceError(t, "-ERR unknown command '{}'", "lock first", errorAtSet(1), errorAtSet(2))
	if r.Tried[1].Outcome != verdict.Kept || !r.Tried[2].HasLoss() || leavesErrorsUnchecked(r) {
		t.Errorf("only the second error must lose a record; the hazards are %v", r.UncheckedHazards)
		tell(t, r)
	}
	says(t, r, "AT MOST ONCE", "a record's 2nd SET to "+bankVariable)
}

func TestARecordInATableOfFailedRecordsIsNotCalledLost(t *testing.T) {
	insert := func(table, key string) story.Line {
		writes := []story.Step{story.WriteStep("DB", key != "")}
		return story.Line{API: story.APIRequest, Service: "DB", Word: "INSERT", Target: table, Record: key, Writes: writes}
	}
	failed, executed, lost := insert("stored", "a"), insert("", "a"), judge.Wrong{Lost: []string{"a"}}
	failed.Act, failed.Codes, executed.Word = fault.Error, []string{"40P01"}, ""
	for name, c := range map[string]struct {
		lines   []story.Line
		wrong   judge.Wrong
		effects string
		want    string // the table; "" if the harm stands
	}{
		"in one request":          {[]story.Line{failed, insert("failed", "a")}, lost, "select id from stored", "failed"},
		"prepared":                {[]story.Line{failed, insert("failed", ""), executed}, lost, "", "failed"},
		"missing from that table": {[]story.Line{failed, insert("app.failed", "a")}, lost, "table stored union table FAILED", ""},
		"in the usual table":      {[]story.Line{failed, insert("stored", "a")}, lost, "", ""},
		"before the error":        {[]story.Line{insert("failed", "a"), failed}, lost, "", ""},
		"a log without the key":   {[]story.Line{failed, insert("errors", ""), insert("stored", "b")}, lost, "", ""},
		"one of a batch":          {[]story.Line{failed, insert("failed", "a")}, judge.Wrong{Lost: []string{"a", "b"}}, "", ""},
		"with a duplicate":        {[]story.Line{failed, insert("failed", "a")}, judge.Wrong{Lost: lost.Lost, Doubled: lost.Lost}, "", ""},
	} {
		run := &trial{settings: &config.Settings{Effects: []string{c.effects}}, learned: new(plan.Learned)}
		run.learned.ServiceSteps = []plan.ServiceStep{{Step: failed.ServiceStep()}}
		r := verdict.Run{Failure: plan.Failure{Act: plan.ServiceError}, Outcome: verdict.Broken, Effects: []judge.Wrong{c.wrong}}
		if run.withholdLoss(&r, c.lines); r.FallbackTable != c.want || r.Judged() != (c.want == "") || r.HasLoss() != (c.want == "") {
			t.Errorf("%s: the run is %s, with the table %q", name, r.Outcome, r.FallbackTable)
		}
	}
}
