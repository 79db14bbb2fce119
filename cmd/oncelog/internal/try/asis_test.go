package try

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// These tests run services as they are: with their own addresses and their own records.

func init() {
	maps.Copy(programs, map[string]func(context.Context) error{
		"fixed": fixedAddress, "first partition": firstPartition, "checks schema": checksSchema, "checks PWD": checksPWD,
		"export": export,
	})
}

// fixedAddress is a test program whose arguments are the address of its broker, and the port that it listens on unless
// PORT is set.
func fixedAddress(ctx context.Context) error {
	l, err := net.Listen("tcp", "127.0.0.1:"+cmp.Or(os.Getenv("PORT"), os.Args[4]))
	if err != nil {
		return err
	}
	defer l.Close()
	return commitAfterWork(ctx, kgo.SeedBrokers(os.Args[3]))
}

func firstPartition(ctx context.Context) error {
	first := map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}
	c, err := kgo.NewClient(withBrokers(nil)[0], kgo.ConsumePartitions(first))
	for err == nil {
		err = c.PollFetches(ctx).Err()
	}
	return err
}

// checksSchema is a test program that writes a receipt for each order whose schema is in the registry.
func checksSchema(ctx context.Context) error {
	return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
		response, err := http.Get(fmt.Sprint(os.Getenv("SCHEMA_REGISTRY_URL"), "/schemas/ids/", binary.BigEndian.Uint32(order.Value[1:])))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return c.ProduceSync(ctx, receipt(order)).FirstErr()
	})
}

func checksPWD(context.Context) error {
	return errors.New("PWD ends with " + filepath.Base(os.Getenv("PWD")))
}

func unusedPort(t *testing.T) int {
	t.Helper()
	var ports freeport.Reservation
	t.Cleanup(ports.Release)
	port, err := ports.Port()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func TestAServiceWithFixedAddressesIsReplaced(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "fixed")
	s.Listen, s.Runs = unusedPort(t), 6
	s.Program = append(s.Program, fmt.Sprint("localhost:", s.Listen), fmt.Sprint(unusedPort(t)))
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	second := slices.ContainsFunc(r.Tried, func(run verdict.Run) bool {
		k, err := plan.KindOf(run.Failure.Act)
		return err == nil && k.Second && run.Judged()
	})
	if r.Single || !second || r.Effects[0].Guarantee != verdict.AtLeastOnce {
		t.Errorf("a run with a second instance was judged: %t", second)
		tell(t, r)
	}
}

func TestATakenPortIsRefusedBeforeTheProgramStarts(t *testing.T) {
	l, err := freeport.Listen()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := settingsOf(t, "after")
	s.Listen = l.Addr().(*net.TCPAddr).Port
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if r != nil || !strings.Contains(fmt.Sprint(err), "another process listens") {
		t.Errorf("the try ended with %v", err)
	}
}

func TestAProgramThatDoesNotConnectGetsAdviceWhileItRuns(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "fixed")
	s.Program = append(s.Program, fmt.Sprint("127.0.0.1:", unusedPort(t)), "0")
	ctx, stop := context.WithCancelCause(t.Context())
	defer stop(nil)
	_, err := Do(ctx, Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s, Advise: func(advice string) { stop(errors.New(advice)) }})
	if !strings.Contains(fmt.Sprint(context.Cause(ctx)), "--listen 9092") {
		t.Errorf("there was no advice before the try ended with %v", err)
	}
}

func TestAProgramThatReadsOnePartitionIsToldSo(t *testing.T) {
	t.Parallel()
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "first partition")})
	if !strings.Contains(fmt.Sprint(err), "Use --partitions 1") {
		t.Errorf("the try ended with %v", err)
	}
}

func TestPWDIsTheDirectoryOfTheRun(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "checks PWD")
	s.OwnFolder = true
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if !strings.Contains(fmt.Sprint(err), "PWD ends with folder") {
		t.Errorf("the try ended with %v", err)
	}
}

const shop = `{"topic": "orders", "partitions": 3}
{"topic": "orders", "key": "order-1", "partition": 2, "value_json": {"amount": 5}}
{"topic": "orders", "key": "order-2", "partition": 2, "value_json": {"amount": 6}}
{"topic": "receipts", "key": "order-1", "value": "paid long ago"}
{"group": "payments", "topic": "orders", "partition": 2, "offset": 1}
{"topic": "_schemas", "partitions": 1, "configs": {"cleanup.policy": "compact"}}
{"topic": "_schemas", "key": {"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1},
 "value": {"subject":"orders-value","version":1,"id":77,"deleted":false,
   "schema":"{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"amount\",\"type\":\"int\"}]}"}}
`

// A fixture provides the topics, the schemas, and the records of the topics that the program reads, but no offsets.
func TestAFixtureIsTheInput(t *testing.T) {
	t.Parallel()
	f, err := fixture.Read(strings.NewReader(shop))
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Settings: settingsOf(t, "checks schema"), Store: verdict.Store{Dir: t.TempDir()}}
	if o.Fixture, err = local.Prepare(f, nil, false); err != nil {
		t.Fatal(err)
	}
	o.Settings.Inputs, o.Settings.Runs = nil, 3
	r, err := Do(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	lines, err := o.Store.Story(r.Try, 0)
	_, at, _ := story.ReadAt(lines, "order-2")
	if l := r.Learned; err != nil || !slices.Equal(r.Settings.Inputs, []string{"orders"}) || l.In != 2 || l.Out != 2 || at.Partition != 2 {
		t.Errorf("%d records of %v in, %d out; order-2 is at %v (%v)", l.In, r.Settings.Inputs, l.Out, at, err)
	}
	if again, err := Again(t.Context(), o, r, r.Effects[0].DoubledRun); err != nil || again.Outcome != verdict.Broken {
		t.Errorf("again: %s, %v", again.Result(), err)
	}
	checkObservation(t, o.Store.RunFolder(r.Try, r.Effects[0].DoubledRun), &r.Tried[r.Effects[0].DoubledRun-1])
	o.Settings.Inputs = []string{"refunds"}
	if _, err := Do(t.Context(), o); !strings.Contains(fmt.Sprint(err), "no records of refunds, only of orders, receipts") {
		t.Errorf("with another --input, the try ended with %v", err)
	}
}

// export is a test program that polls once, rewrites a file with the keys, commits, and exits.
func export(ctx context.Context) error {
	file, err := os.Create("keys")
	if err != nil {
		return err
	}
	defer file.Close()
	c, err := client(kgo.DisableAutoCommit(), kgo.MaxConcurrentFetches(0)) // which fetches only during a poll
	if err != nil {
		return err
	}
	for _, order := range c.PollFetches(ctx).Records() {
		fmt.Fprintln(file, string(order.Key))
	}
	return c.CommitUncommittedOffsets(ctx)
}

func TestAJobThatHasCommittedAllIsNotRestarted(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "export")
	s.Effects, s.OwnFolder = []string{"file:keys"}, true
	s.Partitions = 1
	kill := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}}
	r, _ := tryThese(t, Options{Settings: s}, kill)
	says(t, r, "EFFECTIVELY ONCE")
}

func TestADatabaseThatDiesIsNotBlamedOnTheProgram(t *testing.T) {
	o := Options{Store: verdict.Store{Dir: t.TempDir()}}
	var s *session
	lives := t.Run("while it lives", func(t *testing.T) { // its cleanup stops the database
		o.Settings = bankSettings(t, "swallows", startBank(t))
		if err := o.resolve(t.Context()); err != nil {
			t.Fatal(err)
		}
		s = open(o, "try")
		if err := s.learn(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	if !lives || s == nil {
		return
	}
	defer s.guard.Close()
	want := "--uses " + bankVariable
	kill := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}}
	if r := s.runIfPossible(t.Context(), 2, kill); r.Judged() || !strings.HasPrefix(r.Problem, want) {
		t.Errorf("a run with a failure: %s", r.Result())
	}
	if err := s.tryAll(t.Context(), []plan.Failure{{Act: plan.Nothing}}); !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("the control run ended the try with %v", err)
	}
}
