package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Every demo runs to its end on brokers that it starts itself, each of its scenes has the expected outcome, and every
// record that it asks the learner about is in the scene's table of outcomes. inBinary in tools/pages plays them in real time.
func TestDemos(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	for _, d := range All() {
		t.Run(d.Name, func(t *testing.T) {
			result, steps := playVirtually(t, d.Name, 0)
			asked := ""
			for _, s := range steps {
				if testing.Verbose() {
					t.Logf("%s %-8s %-12s %s", s.Time.Format("05.000"), s.Kind, s.Who, s.What)
				}
				if s.Ask != "" {
					asked = s.Record
				}
				if s.Result == nil || asked == "" {
					continue
				}
				if !slices.ContainsFunc(s.Result.Rows, func(row Row) bool { return row.Record == asked }) {
					t.Errorf("%s: the reader is asked about %s, which the ledger does not have", s.Scene, asked)
				}
				asked = ""
			}
			if len(result.Scenes) == 0 {
				t.Error("no scene was played")
			}
		})
	}
}

// Every demo has a complete description, and the code that it shows exists.
func TestDemosAreWhole(t *testing.T) {
	for _, d := range All() {
		source, err := d.Source()
		if err != nil || !strings.Contains(source, "func ") {
			t.Errorf("%s: shows no client code: %v", d.Name, err)
		}
		if len(d.Moral) != 3 || d.Title == "" || !strings.HasSuffix(d.Question, "?") || len(d.Scenarios) == 0 || d.Needs.Brokers < 1 {
			t.Errorf("%s: wants a title, a question, scenarios, three lines of moral and the number of brokers", d.Name)
		}
		if !strings.HasSuffix(d.Summary, ".") || strings.Contains(d.Summary, ". ") || len(d.Summary) > 140 {
			t.Errorf("%s: its summary is %q, want one sentence of at most 140 characters", d.Name, d.Summary)
		}
	}
}

// The demo "hanging" gives no explanation while it measures how long an open transaction blocks a consumer, because
// explanations pause for the learner.
func TestNothingIsExplainedDuringAMeasuredWait(t *testing.T) {
	waiting, measured := false, 0
	_, err := Run(t.Context(), "hanging", Options{Steps: func(s Step) {
		switch {
		case strings.HasPrefix(s.What, "had to wait"):
			waiting = false
			measured++
		case s.Who == "sleeper" && s.Record == "order-1":
			waiting = true
		case s.Kind == Explains && waiting:
			t.Errorf("explained while the warehouse waits: %s", s.What)
		}
	}})
	if err != nil || measured != 2 {
		t.Errorf("%d waits are measured, %v; want 2", measured, err)
	}
}

// openStage returns a stage with one broker, which is closed when the test ends.
func openStage(t *testing.T) *Stage {
	t.Helper()
	return openStageWith(t, &Options{})
}

func openStageWith(t *testing.T, options *Options) *Stage {
	t.Helper()
	s, err := open(t.Context(), &Demo{Name: "test", Needs: Needs{Brokers: 1}}, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// A failed action in a demo scene, here a rejected produce, ends the scene as Fatal ends a test: deferred calls still
// run, and Play returns the error.
func TestAFailedStepEndsItsScene(t *testing.T) {
	s := openStage(t)
	undone := false
	small := map[string]string{"max.message.bytes": "100"}
	err := s.Play(t.Context(), Plan{Name: "a batch that is too large", Configs: small, Play: func(ctx context.Context, sc *Scene) {
		defer func() { undone = true }()
		photo := []byte(rand.Text() + rand.Text() + rand.Text() + rand.Text())
		sc.Producer("producer").send(ctx, &kgo.Record{Key: []byte("photo-1"), Value: photo})
		t.Error("the scene goes on")
	}})
	if !errors.Is(err, kerr.MessageTooLarge) || !undone {
		t.Errorf("got %v, undone: %v; want MESSAGE_TOO_LARGE", err, undone)
	}
}

// franz-go can call the hooks of a client that is closed.
func TestNoStepIsReportedAfterTheEnd(t *testing.T) {
	var steps atomic.Int32
	s, err := open(t.Context(), &Demo{Name: "test", Needs: Needs{Brokers: 1}}, &Options{Steps: func(Step) { steps.Add(1) }})
	if err != nil {
		t.Fatal(err)
	}
	var late hooks
	err = s.Play(t.Context(), Plan{Name: "a late hook", Play: func(_ context.Context, sc *Scene) { late.c = sc.Producer("producer") }})
	fail := func() (reported int32) {
		before := steps.Load()
		late.OnBrokerE2E(kgo.BrokerMetadata{}, kmsg.Produce.Int16(), kgo.BrokerE2E{ReadErr: kgo.ErrClientClosed})
		return steps.Load() - before
	}
	if err != nil || fail() != 1 {
		t.Errorf("the hook reports no step while the demo plays: %v", err)
	}
	if err := s.close(); err != nil || fail() != 0 {
		t.Errorf("the hook reports a step after the demo has ended: %v", err)
	}
}

// A new Kafka rejects InitProducerId until it has created its transaction coordinator.
func TestASceneWaitsForTheTransactionCoordinator(t *testing.T) {
	denied := kerr.TransactionalIDAuthorizationFailed
	for code, want := range map[string]error{"NOT_COORDINATOR": nil, denied.Message: denied} {
		err := openStage(t).Play(t.Context(), Plan{Name: "a new broker", Play: func(ctx context.Context, sc *Scene) {
			sc.Fault("error api=InitProducerId times=30 code=" + code)
			sc.Producer("producer", append(idempotent(), kgo.TransactionalID(sc.Group))...).requestID(ctx)
		}})
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", code, err, want)
		}
	}
}

// afterMetadata is a franz-go hook that is called after each Metadata response.
type afterMetadata func()

func (f afterMetadata) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.Metadata.Int16() {
		f()
	}
}

// A scene can read a topic although a broker does not know its leader yet, as happens with new topics in a cluster.
func TestASceneWaitsForTheLeaderOfATopicThatItReads(t *testing.T) {
	play := func(ctx context.Context, sc *Scene) {
		creator, late := sc.stage.plain, sc.Topic+"-late"
		create := sync.OnceFunc(func() {
			if _, err := kadm.NewClient(creator).CreateTopic(ctx, 1, 1, nil, late); err != nil {
				t.Error(err)
			}
		})
		hooked, err := kgo.NewClient(kgo.SeedBrokers(sc.stage.address...), kgo.WithHooks(afterMetadata(create)))
		sc.must(err)
		defer hooked.Close()
		sc.stage.plain = hooked
		defer func() { sc.stage.plain = creator }()
		sc.must(sc.read(ctx, late, kgo.ReadUncommitted(), func(r *kgo.Record) { t.Errorf("the new topic has the record %v", r) }))
	}
	if err := openStage(t).Play(t.Context(), Plan{Name: "late", Play: play}); err != nil {
		t.Error(err)
	}
}

// A scene begins only when the brokers' metadata has the leader of its topic.
func TestASceneWaitsForTheMetadataOfItsTopic(t *testing.T) {
	play := func(ctx context.Context, sc *Scene) {
		creator, late := sc.stage.plain, sc.from(sc.Topic+"-late")
		var responses atomic.Int32
		create := func() {
			if responses.Add(1) != 4 {
				return
			}
			if _, err := kadm.NewClient(creator).CreateTopic(ctx, 1, 1, nil, late.Topic); err != nil {
				t.Error(err)
			}
		}
		hooked, err := kgo.NewClient(kgo.SeedBrokers(sc.stage.address...), kgo.WithHooks(afterMetadata(create)))
		sc.must(err)
		defer hooked.Close()
		sc.stage.plain = hooked
		defer func() { sc.stage.plain = creator }()
		late.awaitMetadata(ctx, map[int32]int64{0: 0})
		if n := responses.Load(); n < 4 {
			t.Errorf("it returned after %d responses without the topic", n)
		}
	}
	if err := openStage(t).Play(t.Context(), Plan{Name: "late", Play: play}); err != nil {
		t.Error(err)
	}
}
