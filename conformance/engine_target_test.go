//go:build unix

package conformance

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/freeport"
)

// tinyAddress is the environment variable with the address at which a child process of this test binary serves like serveTiny.
const tinyAddress = "CONFORMANCE_TINY"

// TestMain runs the tests or, if the environment variable tinyAddress is set, serves at that address as a stub broker
// that exits on a request with API key -1.
func TestMain(m *testing.M) {
	addr := os.Getenv(tinyAddress)
	if addr == "" {
		os.Exit(m.Run())
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for {
		nc, err := l.Accept()
		if err != nil {
			os.Exit(1)
		}
		go func() {
			r := bufio.NewReader(nc)
			for {
				if head, err := r.Peek(6); err == nil && head[4] == 0xff && head[5] == 0xff {
					os.Exit(2)
				}
				if answerTiny(r, nc, l.Addr()) != nil {
					_ = nc.Close()
					return
				}
			}
		}()
	}
}

// mortal returns a free address, and a shell command that starts a stub broker there which exits on a request with API key -1.
func mortal(t *testing.T) (addr, command string) {
	t.Helper()
	addr, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return addr, fmt.Sprintf("%s=%s '%s'", tinyAddress, addr, self)
}

func TestTargetThatDiesIsStartedAnew(t *testing.T) {
	addr, command := mortal(t)
	report, err := Run(t.Context(), Config{
		Brokers: []string{addr}, Start: command, Destructive: true, Filter: []string{"protocol/close/1", "protocol/versions/2"},
	})
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := report.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	want := map[string]Verdict{"protocol/versions/2": Pass, "protocol/close/1": Fail}
	for _, r := range report.Results {
		if r.Verdict != want[r.ID] {
			t.Errorf("%s is %s, want %s", r.ID, r.Verdict, want[r.ID])
		}
	}
	if !strings.Contains(text.String(), "actual      the target: it died and was started anew") {
		t.Errorf("nothing tells that the target died:\n%s", text.String())
	}
	if nc, err := net.Dial("tcp", addr); err == nil {
		_ = nc.Close()
		t.Error("the target that the run started outlives it")
	}
}

func TestCasesBesideADyingTargetAreRunAgainAlone(t *testing.T) {
	addr, command := mortal(t)
	s, err := open(t.Context(), Config{Brokers: []string{addr}, Start: command, Parallel: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer s.target.stop()
	connected, died := make(chan struct{}), make(chan struct{})
	var connects, dies sync.Once
	var ran atomic.Int32
	cases := []Case{
		{ID: "a/killer/1", Level: Must, Run: func(t *T) {
			<-connected
			c := t.dialNode(t.any())
			if err := c.sendRaw([]byte{0xff, 0xff, 0, 0, 0, 0, 0, 1, 0xff, 0xff}); err != nil {
				t.fatalf("key -1", "sent", "%v", err)
			}
			_, err := c.readFrame()
			dies.Do(func() { close(died) })
			t.record("key -1", err == nil, "an answer", fmt.Sprint(err))
		}},
		{ID: "a/bystander/1", Level: Must, Run: func(t *T) {
			c := t.node(t.any())
			ran.Add(1)
			connects.Do(func() { close(connected) })
			<-died
			t.apiVersions(c, 3)
		}},
	}
	s.cases = cases
	results := s.round(t.Context(), 0, &progress{})
	if got := ran.Load(); got != 2 {
		t.Errorf("the bystander ran %d times, want 2", got)
	}
	if results[0].Verdict != Fail || results[1].Verdict != Pass {
		t.Errorf("verdicts %s and %s, want %s and %s: %+v", results[0].Verdict, results[1].Verdict, Fail, Pass, results)
	}
}

func TestTargetThatDiesForGoodSkipsTheRest(t *testing.T) {
	addr, command := mortal(t)
	s, err := open(t.Context(), Config{Brokers: []string{addr}, Start: command})
	if err != nil {
		t.Fatal(err)
	}
	defer s.target.stop()
	s.target.command = "" // so that it cannot be restarted
	kill := Case{ID: "a/killer/1", Level: Must, Run: func(t *T) {
		c := t.dialNode(t.any())
		_ = c.sendRaw([]byte{0xff, 0xff, 0, 0, 0, 0, 0, 1, 0xff, 0xff})
		_, err := c.readFrame()
		t.record("key -1", err == nil, "an answer", fmt.Sprint(err))
	}}
	s.cases = []Case{kill, {ID: "a/next/1", Level: Must, Run: func(*T) {}}}
	results := s.round(t.Context(), 0, &progress{})
	if results[0].Verdict != Fail || results[1].Verdict != Skip || !results[1].NotRun || !strings.Contains(results[1].Reason, "died") {
		t.Errorf("results %+v, want a failure and a skip", results)
	}
}

// A crash fails the run although every check passes, the level allows differences, and the restarted broker survives.
func TestCrashThatDoesNotRepeatFails(t *testing.T) {
	addr, command := mortal(t)
	s, err := open(t.Context(), Config{Brokers: []string{addr}, Start: command})
	if err != nil {
		t.Fatal(err)
	}
	defer s.target.stop()
	var once sync.Once
	s.cases = []Case{
		{ID: "a/killer/1", Level: Observed, Run: func(*T) { once.Do(s.target.stop) }},
		{ID: "a/next/1", Level: Must, Run: func(*T) {}},
	}
	results := s.round(t.Context(), 0, &progress{})
	if results[0].Verdict != Fail || !results[0].targetDied() || results[1].Verdict != Pass {
		t.Errorf("results %+v, want a crash and a pass", results)
	}
}

func TestSurvivorOfACrashGetsNoCleanStop(t *testing.T) {
	addr, command := mortal(t)
	dir := t.TempDir()
	command = fmt.Sprintf("trap 'touch saved' TERM; cd '%s'; %s & tail -f /dev/null", dir, command)
	s, err := open(t.Context(), Config{Brokers: []string{addr}, Start: command})
	if err != nil {
		t.Fatal(err)
	}
	defer s.target.stop()
	s.config.Restart = func(ctx context.Context) error {
		c, err := s.config.identity().dial(ctx, nil, addr)
		if err != nil {
			return err
		}
		defer c.close()
		return c.sendRaw([]byte{0xff, 0xff, 0, 0, 0, 0, 0, 1, 0xff, 0xff})
	}
	if _, err := s.kill(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.awaitReturn(t.Context()); err != nil {
		t.Fatal(err)
	}
	if saved, err := os.ReadDir(dir); err != nil || len(saved) > 0 {
		t.Errorf("the shell of the start command saved %v: %v", saved, err)
	}
}

func TestStartWaitsForBrokersThatJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c, err := awaitBrokers(t.Context(), &cluster{brokers: map[int32]string{0: ""}}, func() (*cluster, error) {
			c := &cluster{brokers: map[int32]string{}}
			for id := range min(3, 1+int32(time.Since(began)/(400*time.Millisecond))) {
				c.brokers[id] = ""
			}
			return c, nil
		})
		if err != nil || len(c.brokers) != 3 {
			t.Errorf("%+v, %v; want 3 brokers", c, err)
		}
	})
}

func TestTargetThatDoesNotStartShowsItsOutput(t *testing.T) {
	addr, _ := mortal(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	written := filepath.Join(t.TempDir(), "written")
	config := Config{Brokers: []string{addr}, Dial: func(context.Context, string, string) (net.Conn, error) {
		if _, err := os.Stat(written); err == nil {
			cancel() // in place of the time limit
		}
		return nil, net.ErrClosed
	}}
	config.Start = fmt.Sprintf("seq 10000; echo panic: no segment >&2; touch '%s'", written)
	_, err := Run(ctx, config)
	if err == nil || !strings.Contains(err.Error(), `10000\npanic: no segment"`) || len(err.Error()) > 3000 {
		t.Errorf("the error must end with the end of the output: %v", err)
	}
}

func TestTargetStartsWithoutATemporaryDirectory(t *testing.T) {
	addr, command := mortal(t)
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "absent"))
	report, err := Run(t.Context(), Config{Brokers: []string{addr}, Start: command, Filter: []string{"protocol/versions/2"}})
	if err != nil || report.Count(Pass) != 1 {
		t.Errorf("%v\n%s", err, report.Summary())
	}
}

func TestTargetThatOutlivesItsCommandIsAnError(t *testing.T) {
	started := filepath.Join(t.TempDir(), "started")
	config := Config{Brokers: []string{serveTiny(t)}, Start: fmt.Sprintf("touch '%s'", started), Filter: []string{"protocol/versions/2"}}
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if _, err := os.Stat(started); err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	if report, err := Run(t.Context(), config); !errors.Is(err, ErrStillRunning) || report.Count(Pass) != 1 {
		t.Errorf("%v, want ErrStillRunning and the report\n%s", err, report.Summary())
	}
	if _, err := Run(t.Context(), config); err != nil {
		t.Errorf("a broker that the run did not start: %v", err)
	}
}
