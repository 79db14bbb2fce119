package check

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/verify"
)

// A restartScene restarts brokers once, in virtual time. They have the topics "written" and "unused";
// the history has acknowledgements only for the first.
type restartScene struct {
	brokers int
	restart func(context.Context, *brokertest.Cluster) error
	stalls  bool // the clients make no progress after the restart
	// after returns the bug of a new connection to the broker with this index, so long after the restart.
	after func(broker int, since time.Duration) plantedBug
}

// run returns the verdict, and the time from the restart to the end of the loop.
func (s restartScene) run(t *testing.T) (verdict verify.Verdict, took time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, s.brokers, brokertest.Options{Logger: slog.New(slog.DiscardHandler)})
		if err := errors.Join(c.Send(t.Context(), "written", "a"), c.Send(t.Context(), "unused", "a")); err != nil {
			t.Fatal(err)
		}
		var restarted atomic.Pointer[time.Time]
		config := conformance.Config{Brokers: c.Addresses(), Timeout: restartTimeout}
		config.Restart = func(ctx context.Context) error {
			restarted.Store(new(time.Now()))
			return s.restart(ctx, c)
		}
		config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.Network.Dial(ctx, network, address)
			if at := restarted.Load(); at != nil && s.after != nil {
				broker := slices.IndexFunc(config.Brokers, func(other string) bool { return portOf(other) == portOf(address) })
				bug := s.after(broker, time.Since(*at))
				return &buggyConn{Conn: conn, bug: bug, dead: new(atomic.Bool)}, err
			}
			return conn, err
		}
		brokers, err := conformance.OpenRestarter(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := brokers.Stop(t.Context()); err != nil {
				t.Error(err)
			}
		}()
		recorder := verify.NewRecorder()
		stop := acknowledge(t.Context(), recorder, func() bool { return !s.stalls || restarted.Load() == nil })
		loop := restartLoop{
			brokers: brokers, recorder: recorder, floors: verify.Floors{Acked: 1}, random: rand.New(rand.NewPCG(1, 0)), logf: t.Logf,
		}
		loop.record(t.Context(), loop.run(t.Context(), time.Nanosecond))
		took = time.Since(*restarted.Load())
		stop()
		recorder.Add(verify.Event{Kind: verify.Unread})
		verdict = verify.Judge(recorder.History(), verify.Floors{})
	})
	return verdict, took
}

func portOf(address string) string { return address[strings.LastIndexByte(address, ':'):] }

// acknowledge records an acknowledgement in the topic "written" for each second in which works is true.
func acknowledge(ctx context.Context, recorder *verify.Recorder, works func() bool) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var client sync.WaitGroup
	client.Go(func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			if works() {
				recorder.Add(verify.Event{Kind: verify.Ack, Topic: "written"})
			}
		}
	})
	return func() { cancel(); client.Wait() }
}

func hidesTopic(name string) plantedBug {
	return responseBug(func(resp *kmsg.MetadataResponse) {
		resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == name })
	})
}

// lacking returns a restartScene.after in which a broker lacks the topic while lacks is true.
func lacking(topic string, lacks func(broker int, since time.Duration) bool) func(int, time.Duration) plantedBug {
	return func(broker int, since time.Duration) plantedBug {
		if lacks(broker, since) {
			return hidesTopic(topic)
		}
		return plantedBug{}
	}
}

func forever(int, time.Duration) bool { return true }

func TestRestartThatLosesTopicsFailsAfterAMinute(t *testing.T) {
	for name, scene := range map[string]restartScene{
		"no volume":                 {brokers: 1, restart: crashing((*brokertest.Cluster).Wipe), stalls: true},
		"three brokers":             {brokers: 3, restart: crashing(), stalls: true, after: lacking("written", forever)},
		"the other topics are fine": {brokers: 1, restart: crashing(), after: lacking("written", forever)},
	} {
		t.Run(name, func(t *testing.T) {
			verdict, took := scene.run(t)
			if len(verdict.Anomalies) != 1 || took < time.Minute || took > 70*time.Second {
				t.Fatalf("%v after %v, want one anomaly after a minute", verdict.Anomalies, took)
			}
			var out strings.Builder
			err := reportVerdict(&cli.App{Out: &out}, verdict, nil)
			if code := cli.ExitCode(t.Context(), err); code != cli.ExitFailed {
				t.Fatalf("exit code %d: %v", code, err)
			}
			wantText(t, out.String(), "lost-topic: no broker has the topic written")
			wantText(t, out.String(), "after restart 1)")
			wantText(t, err.Error(), "the broker has lost its topics")
			wantText(t, err.Error(), "volume")
		})
	}
}

func TestTopicThatMayStillExistIsNotLost(t *testing.T) {
	oneIsDown := func(broker int, since time.Duration) plantedBug {
		return hidesTopic("written").and(plantedBug{request: func(kmsg.Request) bool { return broker == 2 && since > 30*time.Second }})
	}
	lacksMetadata := func(edit func(*kmsg.MetadataResponse)) func(int, time.Duration) plantedBug {
		return func(_ int, since time.Duration) plantedBug {
			if since < 30*time.Second {
				return hidesTopic("written")
			}
			return hidesTopic("written").and(responseBug(edit))
		}
	}
	for name, scene := range map[string]restartScene{
		"it is there":       {brokers: 1},
		"it has no records": {brokers: 1, after: lacking("unused", forever)},
		"it appears late": {brokers: 1, after: lacking("written", func(_ int, since time.Duration) bool {
			return since < 55*time.Second
		})},
		"one broker has it":      {brokers: 3, after: lacking("written", func(broker int, _ time.Duration) bool { return broker != 2 })},
		"one broker has stopped": {brokers: 3, after: oneIsDown},
		"Metadata has an error": {brokers: 1, after: lacksMetadata(func(resp *kmsg.MetadataResponse) {
			resp.ErrorCode = kerr.RebootstrapRequired.Code
		})},
		"Metadata is empty": {brokers: 1, after: lacksMetadata(func(resp *kmsg.MetadataResponse) { resp.Brokers = nil })},
	} {
		t.Run(name, func(t *testing.T) {
			scene.restart = crashing()
			for _, scene.stalls = range []bool{false, true} {
				verdict, _ := scene.run(t)
				stalled := strings.Contains(strings.Join(verdict.Missed, "\n"), "too little progress")
				if len(verdict.Anomalies) > 0 || stalled != scene.stalls {
					t.Errorf("the clients stall: %t; %v, %q", scene.stalls, verdict.Anomalies, verdict.Missed)
				}
			}
		})
	}
}

func TestFurtherLinesOfAReasonAreIndented(t *testing.T) {
	var out strings.Builder
	printVerdict(&cli.App{Out: &out}, VerdictReport{Missed: []string{"first broker\nsecond broker"}})
	wantText(t, out.String(), "\nmissed     first broker\n           second broker\n")
}
