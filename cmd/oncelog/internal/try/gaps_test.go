package try

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() { programs["twin"] = twin }

// twin is a test program that commits each batch after its work. Its arguments are the kind of work, and whether it is faulty.
func twin(ctx context.Context) error {
	kind, faulty := os.Args[3], os.Args[4] == "true"
	running, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	level := kgo.ReadCommitted()
	if faulty {
		level = kgo.ReadUncommitted()
	}
	c, err := client(kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation(), kgo.FetchIsolationLevel(level))
	for err == nil && running.Err() == nil {
		batch := c.PollFetches(running).Records()
		for _, order := range batch {
			key := string(order.Key)
			if kind == "batch key" && faulty {
				key += fmt.Sprint(" of ", len(batch))
			}
			if kind == "offset key" && faulty {
				key = fmt.Sprint(order.Partition, "-", order.Offset)
			}
			if err := twinWork(running, c, kind, key, order); err != nil && !faulty {
				return err
			}
		}
		err = c.CommitRecords(ctx, batch...)
	}
	return err
}

func twinWork(ctx context.Context, c *kgo.Client, kind, key string, order *kgo.Record) error {
	call := func(method, path string) error {
		r, err := http.NewRequestWithContext(ctx, method, os.Getenv("PAY")+"/orders/"+string(order.Key)+path, nil)
		if err != nil {
			return err
		}
		if method == http.MethodPost {
			r.Header.Set("Idempotency-Key", key)
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return errors.Join(err, response.Body.Close())
	}
	must := func(path string) (err error) {
		for err == nil && call(http.MethodPost, path) != nil {
			_, err = waitFor(ctx, 300*time.Millisecond, nil)
		}
		return err
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case kind == "database":
		return askBank(fmt.Sprintf("once %s 5 0", key))
	case kind == "dead letter" && call(http.MethodPost, "/charge") != nil:
		return c.ProduceSync(ctx, &kgo.Record{Topic: "failed", Key: order.Key, Value: order.Value}).FirstErr()
	case kind == "fallback" && call(http.MethodPost, "/charge") != nil:
		return call(http.MethodPost, "/charge-later")
	case kind == "parked row" && askBank(fmt.Sprintf("once %s 5 0", key)) != nil:
		return askBank(fmt.Sprintf("INSERT %s 5 0 INTO parked", key))
	case kind == "parked row":
		return nil
	case kind == "put":
		return call(http.MethodPut, "")
	case kind == "two endpoints":
		return errors.Join(must("/reserve"), call(http.MethodPost, "/capture"))
	case kind == "client error": // the faulty twin skips the record after a 4xx status
		if err := call(http.MethodPost, "/charge"); err == nil || strings.HasPrefix(err.Error(), "4") {
			return err
		}
	case kind == "reads":
		return errors.Join(call(http.MethodGet, ""), must("/charge"))
	}
	return must("/charge")
}

// tryCases runs twin with the first planned failure of each named Case, and with the failures of its error handlers.
func tryCases(t *testing.T, settings config.Settings, kind string, faulty bool, names ...string) (*verdict.Result, verdict.Store) {
	t.Helper()
	settings.Program = append(settings.Program, kind, fmt.Sprint(faulty))
	settings.Records, settings.Partitions, settings.Runs = 6, 1, 10
	if len(settings.Uses) == 0 {
		settings.Calls = []string{"PAY"}
	}
	o := Options{Settings: settings, Store: verdict.Store{Dir: t.TempDir()}}
	if err := o.resolve(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := open(o, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	planned, failures := plan.Planned(&s.result.Learned, &settings), []plan.Failure{{Act: plan.Nothing}}
	for _, name := range names {
		at := slices.IndexFunc(planned, func(f plan.Failure) bool {
			return f.Case().Name() == name && (f.Step.Service != "" || f.Kind().Transactional)
		})
		if at < 0 {
			t.Fatalf("the plan lacks %s: %v", name, planned)
		}
		failures = append(failures, planned[at])
	}
	err := s.tryAll(t.Context(), failures)
	if tell(t, s.result); err != nil {
		t.Fatal(err)
	}
	return s.result, o.Store
}

func checkTwin(t *testing.T, r *verdict.Result, faulty bool, want verdict.Guarantee) {
	t.Helper()
	if !faulty {
		want = verdict.EffectivelyOnce
	}
	if got := r.Effects[0].Guarantee; got != want || r.Runs != len(r.Tried)-1 {
		t.Errorf("%s in %d judged runs, want %s", got, r.Runs, want)
	}
}

func TestTwinsThatCallAService(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, failure string
		want          verdict.Guarantee
	}{
		{"dead letter", "lose-request", verdict.AtMostOnce},
		{"retries", "down-stopped", verdict.AtMostOnce},
		{"two endpoints", "unavailable at POST /orders/{id}/capture", verdict.AtMostOnce},
		{"client error", "throttled", verdict.AtMostOnce},
		{"batch key", "kill-amid-input", verdict.AtLeastOnce},
		{"reads", "kill-applied at POST /orders/{id}/charge", verdict.EffectivelyOnce},
	} {
		for _, faulty := range []bool{true, false} {
			t.Run(fmt.Sprint(c.kind, " ", faulty), func(t *testing.T) {
				t.Parallel()
				r, _ := tryCases(t, settingsOf(t, "twin"), c.kind, faulty, c.failure)
				checkTwin(t, r, faulty, c.want)
			})
		}
	}
}

func TestTwinsThatGetSIGTERMAtADatabase(t *testing.T) {
	file := startBank(t)
	for _, faulty := range []bool{true, false} {
		r, _ := tryCases(t, bankSettings(t, "twin", file), "database", faulty, "stop")
		checkTwin(t, r, faulty, verdict.AtMostOnce)
	}
}

func TestTheCallOfAnErrorHandlerFails(t *testing.T) {
	t.Parallel()
	checkHandler(t, settingsOf(t, "twin"), "fallback")
}

func TestTheInsertOfAnErrorHandlerFails(t *testing.T) {
	checkHandler(t, bankSettings(t, "twin", startBank(t)), "parked row")
}

// checkHandler checks that the write of the twins' error handler fails, and that only the faulty twin then loses a record.
func checkHandler(t *testing.T, settings config.Settings, kind string) {
	t.Helper()
	for _, faulty := range []bool{true, false} {
		r, _ := tryCases(t, settings, kind, faulty, "lose-request")
		last := r.Tried[len(r.Tried)-1]
		if lost := len(last.Wrong(r.Effects[0].Name).Lost) > 0; last.Failure.Handler.Service == "" || !last.Judged() || lost != faulty {
			t.Errorf("faulty %t: %s: %s", faulty, last.What, last.Result())
		}
	}
}

func TestARepeatedPUTIsADuplicateWithANote(t *testing.T) {
	t.Parallel()
	r, _ := tryCases(t, settingsOf(t, "twin"), "put", false, "kill-applied")
	says(t, r, "AT LEAST ONCE", "A repeated PUT or DELETE to PAY")
}

func TestTwinsWithInputFromTransactions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ faulty, counts bool }{{true, false}, {true, true}, {false, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, "twin")
			s.TransactionalInput = c.counts
			r, store := tryCases(t, s, "retries", c.faulty, "txn-input", "txn-input-stop", "lose-response")
			acceptShortTry(t, r)
			var junit strings.Builder
			if err := report.JUnit(r, &junit, verdict.AtLeastOnce); err != nil {
				t.Fatal(err)
			}
			why, fails := r.Fails(verdict.AtLeastOnce), c.faulty && c.counts
			failures := strings.Count(junit.String(), "<failure") - strings.Count(junit.String(), "holds only so far")
			if (why != "") != fails || failures > 0 != fails {
				t.Errorf("--expect fails because %q, want %t\n%s", why, fails, &junit)
			}
			if !c.faulty {
				says(t, r, "EFFECTIVELY ONCE", "input from transactions.")
				return
			}
			says(t, r, "With input from transactions", "4 aborted records reached PAY (order-7,", "read_uncommitted")
			again, err := Again(t.Context(), Options{Store: store}, r, 2)
			if err != nil || len(again.Wrong("PAY").Aborted) != 4 {
				t.Errorf("the repetition: %s, %v", again.Result(), err)
			}
			if _, err := report.WritePage(store, r, 2, nil); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestEndpointOf(t *testing.T) {
	for path, want := range map[string]string{
		"/v1/charges": "/v1/charges", "/orders/_doc/alice": "/orders/_doc/{id}", "/users/17/sendMail": "/users/{id}/sendMail",
		"/orders/alice:cancel": "/orders/{id}:cancel", "/rates/EUR": "/rates/{id}", "/%1B": "/{id}", "/": "/",
	} {
		if got := endpointOf(path, "alice"); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}

func TestOnlyRepeatsOfOneInstanceAreCircles(t *testing.T) {
	traffic := newTraffic()
	work := func(program int) time.Duration {
		traffic.progress.since = time.Now().Add(-time.Hour) // as after a slow start
		for i := range 2 * minRepeats {
			traffic.progress.note(&story.Line{Program: program, Service: "PAY", Record: fmt.Sprint(i), AnsweredMs: 1})
		}
		_, circling := traffic.progressed()
		return circling
	}
	if first, second := work(1), work(2); first+second != 0 {
		t.Errorf("instances that do their work once go in circles for %v and %v", first, second)
	}
	if begins, lasts := work(2), work(2); begins >= time.Hour || lasts < time.Hour {
		t.Errorf("the circles have lasted %v at the first repeat, and %v an hour later", begins, lasts)
	}
}
