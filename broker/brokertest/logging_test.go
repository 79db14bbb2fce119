package brokertest_test

import (
	"flag"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A loggedTest is a test that keeps its output.
type loggedTest struct {
	testing.TB
	mu     sync.Mutex
	output strings.Builder
}

func (l *loggedTest) Output() io.Writer { return l }

func (l *loggedTest) Write(text []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.output.Write(text)
}

// expect fails the test unless its output so far contains one text, and not the other.
func (l *loggedTest) expect(with, without string) {
	l.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if log := l.output.String(); !strings.Contains(log, with) || strings.Contains(log, without) {
		l.Errorf("want a log with %q and without %q, got:\n%s", with, without, log)
	}
}

// beVerbose acts like -v until the test ends. The test must not be parallel.
func beVerbose(t *testing.T) {
	verbose := flag.Lookup("test.v").Value
	set := func(value string) {
		if err := verbose.Set(value); err != nil {
			t.Fatal(err)
		}
	}
	before := verbose.String()
	set("true")
	t.Cleanup(func() { set(before) })
}

func TestOnlyWarningsAreLoggedWithoutALogger(t *testing.T) {
	beVerbose(t)
	options := brokertest.Options{Properties: map[string]string{"no.such.setting": "1"}} // it causes a warning
	synctest.Test(t, func(t *testing.T) {
		single, cluster := &loggedTest{TB: t}, &loggedTest{TB: t}
		brokertest.Start(single, options)
		single.expect("level=WARN", "level=INFO")
		brokertest.StartCluster(cluster, 3, options)
		cluster.expect("level=WARN", "level=INFO")
	})
}

func TestOnlyABrokerWithAPortLogsAnAddress(t *testing.T) {
	start := func(tcp bool) (*loggedTest, *brokertest.Server) {
		test := &loggedTest{TB: t}
		return test, brokertest.Start(test, brokertest.Options{TCP: tcp, Logger: slog.New(slog.NewTextHandler(test, nil))})
	}
	test, _ := start(false)
	test.expect(`level=INFO msg="listening in memory, without a port" listener=PLAINTEXT`, "127.0.0.1")
	test, server := start(true)
	test.expect("level=INFO msg=listening listener=PLAINTEXT address="+server.Address(), "in memory")
}
