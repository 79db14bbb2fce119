package scripts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/freeport"
)

// A result is the exit code and the output of a call.
type result struct {
	code        int
	out, errOut string
}

// run runs a command line, whose arguments contain no spaces.
func run(ctx context.Context, format string, args ...any) result {
	return runWords(ctx, strings.Fields(fmt.Sprintf(format, args...))...)
}

func runWords(ctx context.Context, words ...string) result {
	var out, errOut bytes.Buffer
	code := Run(ctx, &cli.App{Out: &out, Err: &errOut}, words)
	return result{code, out.String(), errOut.String()}
}

// check fails the test unless the call had the exit code, and printed text on one of its streams.
func (r result) check(t *testing.T, code int, text string) {
	t.Helper()
	if r.code != code || !strings.Contains(r.out+r.errOut, text) {
		t.Errorf("exit %d, %q and %q; want exit %d and %q", r.code, r.out, r.errOut, code, text)
	}
}

// propertiesFile returns the path of a new file with the given lines.
func propertiesFile(t *testing.T, lines ...string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func closedAddress(t *testing.T) string {
	t.Helper()
	address, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// startAt starts a broker that listens on address, with further properties as pairs of name and value.
func startAt(t *testing.T, address string, pairs ...string) {
	t.Helper()
	properties := map[string]string{"listeners": "PLAINTEXT://" + address}
	for i := 0; i < len(pairs); i += 2 {
		properties[pairs[i]] = pairs[i+1]
	}
	brokertest.Start(t, brokertest.Options{TCP: true, Properties: properties})
}

func TestCallsWaitForABrokerThatStartsLater(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"kafka-topics --create --topic jobs --bootstrap-server %s": "Created topic jobs.\n",
		"kafka-topics --list --bootstrap-server %s":                "\n",
		"kafka-cluster cluster-id -b %s":                           "Cluster ID: ",
		"cub kafka-ready -b %s 1 60":                               "",
	} {
		// A listener drops the first connection, which shows that the call has begun before the broker.
		early, err := freeport.Listen()
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan result, 1)
		go func() { done <- run(t.Context(), line, early.Addr()) }()
		conn, err := early.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(early.Close(), conn.Close()); err != nil {
			t.Fatal(err)
		}
		startAt(t, early.Addr().String())
		(<-done).check(t, 0, want)
	}
}

// Kafka 4.4.0's tools have the same exit codes against such a broker.
func TestAWrongAdvertisedAddressFailsTheCalls(t *testing.T) {
	t.Parallel()
	address, wrong := closedAddress(t), closedAddress(t)
	startAt(t, address, "advertised.listeners", "PLAINTEXT://"+wrong)
	options := "--bootstrap-server " + address + " --command-config " + propertiesFile(t, "default.api.timeout.ms=1000", "request.timeout.ms=1000")
	list := run(t.Context(), "kafka-topics --list %s", options)
	list.check(t, 1, "sends clients to "+wrong)
	if strings.Contains(list.out, "127.0.0.1") {
		t.Errorf("standard output has an address, which a script could take for a topic: %s", list.out)
	}
	run(t.Context(), "kafka-cluster cluster-id %s", options).check(t, 1, "check advertised.listeners")
	run(t.Context(), "cub kafka-ready -b %s 1 1", address).check(t, 1, "check advertised.listeners")
	run(t.Context(), "kafka-broker-api-versions %s", options).check(t, 0, wrong+" (id: 1 rack: null isFenced: false) -> ERROR")
}

func TestCallsLogInWithTheClientsProperties(t *testing.T) {
	t.Parallel()
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	address := closedAddress(t)
	startAt(t, address, "listeners", "SASL_PLAINTEXT://"+address, "sasl.enabled.mechanisms", "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config", module+`user_ann="secret";`)
	login := func(password string) string {
		return propertiesFile(t, "bootstrap.servers="+closedAddress(t), "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
			"sasl.jaas.config="+module+`username="ann" password="`+password+`";`)
	}
	for _, line := range []string{
		"kafka-topics --list --bootstrap-server %s --command-config %s",
		"kafka-broker-api-versions --bootstrap-server %s --command-config %s",
		"kafka-cluster cluster-id -b %s --config %s",
	} {
		run(t.Context(), line, address, login("secret")).check(t, 0, "")
		run(t.Context(), line, address, login("wrong")).check(t, 1, "SASL_AUTHENTICATION_FAILED")
	}
	run(t.Context(), "cub kafka-ready -b %s -c %s 1 60", address, login("secret")).check(t, 0, "")
	run(t.Context(), "cub kafka-ready -b %s -c %s 1 1", address, login("wrong")).check(t, 1, "timed out")
	quick := propertiesFile(t, "default.api.timeout.ms=500", "request.timeout.ms=500")
	run(t.Context(), "kafka-topics --list --bootstrap-server %s --command-config %s", address, quick).check(t, 1, "timed out")
	run(t.Context(), "kafka-broker-api-versions --bootstrap-server %s", address).check(t, 1, "no response")
}

func TestKafkaReadyCountsTheBrokers(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, 3, brokertest.Options{TCP: true})
	address := cluster.Addresses()[0]
	run(t.Context(), "cub kafka-ready -b %s 3 60", address).check(t, 0, "")
	run(t.Context(), "cub kafka-ready 2 60 --bootstrap_broker_list=%s", address).check(t, 0, "")
	run(t.Context(), "cub kafka-ready -b %s 4 1", address).check(t, 1, "expected 4 brokers but found only 3")
	run(t.Context(), "cub kafka-ready -b %s 1 0", address).check(t, 1, "timed out")
	run(t.Context(), "cub kafka-ready -b %s 1 1", closedAddress(t)).check(t, 1, "no response")
	run(t.Context(), "cub kafka-ready -b %s 1", address).check(t, 2, "needs")
	run(t.Context(), "cub kafka-ready -b %s one 1", address).check(t, 2, "whole number")
}

// A script may call any broker immediately after a change. With Kafka's tools, the start of Java hides the delay.
func TestTheNextCallSeesAChangeOnAnyBroker(t *testing.T) {
	t.Parallel()
	addresses := brokertest.StartCluster(t, 3, brokertest.Options{TCP: true}).Addresses()
	for i := range 9 {
		topics := func(step int, options string) result {
			return run(t.Context(), "kafka-topics --bootstrap-server %s --topic t%d %s", addresses[(i+step)%3], i, options)
		}
		topics(0, "--create --replication-factor 3").check(t, 0, "Created")
		topics(1, "--describe").check(t, 0, "PartitionCount: 1\tReplicationFactor: 3")
		topics(1, "--alter --partitions 2").check(t, 0, "")
		topics(2, "--describe").check(t, 0, "PartitionCount: 2\t")
		topics(2, "--delete").check(t, 0, "")
		topics(0, "--describe").check(t, 1, "does not exist")
	}
}

func TestCubChecksTheResponseOfAService(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		check, path, body string
		status, code      int
	}{
		{"sr-ready", "/config", `{"compatibilityLevel":"BACKWARD"}`, http.StatusOK, 0},
		{"sr-ready", "/config", `{"compatibilityLevel":"BACKWARD"}`, http.StatusServiceUnavailable, 1},
		{"sr-ready", "/config", `{}`, http.StatusOK, 1},
		{"connect-ready", "/", `{"version":"4.4.0"}`, http.StatusOK, 0},
		{"connect-ready", "/", `{}`, http.StatusOK, 1},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != c.path {
				t.Errorf("%s requests %s, want %s", c.check, r.URL.Path, c.path)
			}
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		run(t.Context(), "cub %s 127.0.0.1 %d 60", c.check, server.Listener.Addr().(*net.TCPAddr).Port).check(t, c.code, "")
		server.Close()
	}
	run(t.Context(), "cub sr-ready %s 1", strings.Replace(closedAddress(t), ":", " ", 1)).check(t, 1, "timed out")
}

// scripts.txt cannot have these calls, because Kafka's tool ends the Java process that records them.
func TestClusterIDRejectsAWrongCommandLine(t *testing.T) {
	t.Parallel()
	run(t.Context(), "kafka-cluster cluster-id").check(t, 1, "--bootstrap-server is required")
	run(t.Context(), "kafka-cluster cluster-id -b %s || exit 1", closedAddress(t)).check(t, 1, "unrecognized arguments")
}

func TestAnUnsupportedCallChangesNothing(t *testing.T) {
	t.Setenv(LogVariable, "")
	address := closedAddress(t)
	startAt(t, address)
	run(t.Context(), "kafka-topics --create --topic kept --bootstrap-server %s", address).check(t, 0, "Created")
	for line, hint := range map[string]string{
		"kafka-topics --bootstrap-server %s --create --topic t --replica-assignment 1": "does not support --replica-assignment",
		"kafka-topics --bootstrap-server %s --create --topic t --partition 3":          "does not support --partition.",
		"kafka-topics --bootstrap-server %s --create --topic t --if-not-exists=false":  "--if-not-exists with a value",
		"kafka-topics --bootstrap-server %s --describe --under-replicated-partitions":  "does not support --under-replicated-partitions",
		"kafka-topics --bootstrap-server %s --delete --topic (?!kept).*":               "the regular expression",
		"kafka-topics --bootstrap-server %s --delete --topic [a-z&&[^k]]?.*":           "the regular expression",
		"/opt/kafka/bin/kafka-topics.sh --zookeeper %s --create --topic t":             "--bootstrap-server",
		"kafka-broker-api-versions --bootstrap-server %s --help":                       "does not support --help",
		"kafka-cluster cluster-id --bootstrap-controller %s":                           "does not support --bootstrap-controller",
		"kafka-configs --bootstrap-server %s --describe":                               "oncelog topic config --help",
		"kafka-console-consumer --bootstrap-server=%s --topic t":                       "oncelog consume t -b " + address,
		"kafka-acls --bootstrap-server %s --list":                                      "Or run the call in a container with Kafka's image.",
		"zookeeper-shell %s ls /brokers/ids":                                           "needs no ZooKeeper",
		"cub zk-ready %s 5":                                                            "needs no ZooKeeper",
		"cub kafka-ready -z %s 1 5":                                                    "with -b",
		"cub sr-ready %s 5 --secure":                                                   "does not support --secure",
		"cub listeners %s":                                                             "does not support listeners",
	} {
		run(t.Context(), line, address).check(t, 127, hint)
	}
	if got := run(t.Context(), "kafka-topics --list --bootstrap-server %s", address); got != (result{out: "kept\n"}) {
		t.Errorf("the topics afterwards: %+v, want only kept", got)
	}
	run(t.Context(), "kafka-topics --list --bootstrap-server %s || exit 1", address).check(t, 0, "belong to no option, as Kafka's tool does: '||' exit 1")
}

// Go compiles these expressions, but Java reads them differently or rejects them.
func TestExpressionsWithAnotherMeaningInJavaAreUnsupported(t *testing.T) {
	t.Setenv(LogVariable, "")
	address := closedAddress(t)
	startAt(t, address)
	for _, expression := range []string{`\157rders`, `\0157rders`, `o{01}rders`, `.{1001}`, `\Qa.b`, `\p{Greek}`, `(?P<n>orders)`} {
		run(t.Context(), "kafka-topics --bootstrap-server %s --delete --if-exists --topic %s", address, expression).check(t, 127, "the regular expression")
	}
}

func TestCarriageReturnsAndRepeatedOptions(t *testing.T) {
	t.Setenv(LogVariable, "")
	address := closedAddress(t)
	startAt(t, address)
	runWords(t.Context(), "kafka-topics", "--bootstrap-server", address, "--list\r").check(t, 127, "line endings")
	runWords(t.Context(), "cub", "kafka-ready", "-b", address, "1", "60\r").check(t, 0, "")
	run(t.Context(), "cub kafka-ready -b %s -b %s 1 60", closedAddress(t), address).check(t, 0, "")
}

func TestALoginFromAJAASFileIsUnsupported(t *testing.T) {
	t.Setenv(LogVariable, "")
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")
	address := closedAddress(t)
	startAt(t, address)
	file := propertiesFile(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN")
	run(t.Context(), "kafka-topics --list --bootstrap-server %s --command-config %s", address, file).check(t, 127, "sasl.jaas.config")
	run(t.Context(), "cub kafka-ready -b %s -c %s 1 60", address, file).check(t, 127, "sasl.jaas.config")
	run(t.Context(), "kafka-topics --list --bootstrap-server %s", address).check(t, 0, "")
}

// A broker that hangs delays the call only by request.timeout.ms, and an interrupted call is not a success.
func TestAPIVersionsWithABrokerThatHangs(t *testing.T) {
	t.Parallel()
	silent, err := freeport.Listen()
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	address := closedAddress(t)
	startAt(t, address, "advertised.listeners", "PLAINTEXT://"+silent.Addr().String())

	interrupted, interrupt := context.WithCancel(t.Context())
	done := make(chan result, 1)
	go func() { done <- run(interrupted, "kafka-broker-api-versions --bootstrap-server %s", address) }()
	conn, err := silent.Accept()
	interrupt()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	(<-done).check(t, cli.ExitInterrupted, "")

	file := propertiesFile(t, "request.timeout.ms=2000")
	run(t.Context(), "kafka-broker-api-versions --bootstrap-server %s --command-config %s", address, file).check(t, 0, "context deadline exceeded")
	run(t.Context(), "kafka-broker-api-versions --bootstrap-server %s --command-config %s", silent.Addr(), file).check(t, 1, "context deadline exceeded")
}
