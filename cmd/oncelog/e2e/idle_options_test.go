//go:build unix

package e2e

import (
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// An idleOption is a way to start or prepare oncelog dev that has no part in the failure of a test.
type idleOption struct {
	args   []string      // DIR stands for a directory with idleFiles
	before func(*devRun) // runs before the first test
	// writes says that the option writes or deletes records of the user. A text that covers the broker's whole life shows that.
	writes bool
}

const idSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}`

var idleFiles = map[string]string{
	"catalog.jsonl":     `{"topic":"catalog","value":"tea"}` + "\n",
	"broker.properties": "log.retention.hours=100\n",
	"order.avsc":        idSchema,
}

var idleOptions = map[string]idleOption{
	"registry": {args: []string{"--schema-registry=127.0.0.1:0"}, before: func(r *devRun) {
		r.register("invoices-value", idSchema, http.StatusOK)
	}},
	"schema":        {args: []string{"--schema-registry=127.0.0.1:0", "--schema=reviews-value=DIR/order.avsc"}},
	"three brokers": {args: []string{"--brokers=3"}},
	"processes":     {args: []string{"--brokers=3", "--processes"}},
	"racks":         {args: []string{"--brokers=3", "--racks=a,b,c"}},
	"logins":        {args: []string{"--user=admin:secret", "--acl"}},
	"tls":           {args: []string{"--tls"}},
	"faults":        {args: []string{"--faults"}},
	"strict":        {args: []string{"--strict"}},
	"fixture":       {args: []string{"--fixture=DIR/catalog.jsonl"}, writes: true},
	"reset":         {before: func(r *devRun) { r.useAndThen("/api/reset") }, writes: true},
	"clear":         {before: func(r *devRun) { r.useAndThen("/api/clear") }, writes: true},
	"settings": {args: []string{
		"--config=DIR/broker.properties", "--set=message.max.bytes=1000000", "--feature=transaction.version=1", "--log-dirs=DIR/data",
		"--isolated", "--verbose",
	}},
}

// otherDevFlags has the reason why a flag is not among idleOptions.
var otherDevFlags = map[string]string{
	"port":         "each run has other ports",
	"console-port": "each run has other ports",
	"output":       "it formats the banner, from which each run takes its addresses",
	"topic":        "each run has it; a topic is a fact of the account, with or without records",
	"headless":     "without the HTTP API, a failed test prints nothing",
	"until-eof":    "it only ends the broker",
	"new-session":  "it only keeps the signals of a terminal from the broker",
}

func TestEachFlagOfDevIsTriedAsAnIdleOption(t *testing.T) {
	t.Parallel()
	tried := map[string]bool{}
	for _, option := range idleOptions {
		for _, arg := range option.args {
			name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			tried[name] = true
		}
	}
	dev := serve.DevCommand(new(cli.App))
	flags := dev.Flags()
	flags.AddFlagSet(dev.PersistentFlags())
	flags.VisitAll(func(f *pflag.Flag) {
		if tried[f.Name] == (otherDevFlags[f.Name] != "") {
			t.Errorf("--%s must be either in idleOptions or, with a reason, in otherDevFlags", f.Name)
		}
	})
	for name := range otherDevFlags {
		if flags.Lookup(name) == nil {
			t.Errorf("oncelog dev has no flag --%s", name)
		}
	}
}

// The same tests fail on a plain broker, with each option, and with all together. What they print must be the same.
func TestAnOptionThatDidNothingChangesNoLine(t *testing.T) {
	t.Parallel()
	want := failedTestTexts(t, idleOption{})
	for _, test := range failingTests {
		if text := want[test.name]; !strings.Contains(text, test.shows) {
			t.Fatalf("%s: the text lacks %q:\n%s", test.name, test.shows, text)
		}
	}
	cases := maps.Clone(idleOptions)
	cases["all"] = together(slices.Sorted(maps.Keys(idleOptions))...)
	cases["quick ones"] = together("registry", "schema", "logins", "tls", "faults")
	for name, option := range sweep.Map("quick ones", cases) {
		t.Run(name, func(t *testing.T) {
			for view, got := range failedTestTexts(t, option) {
				if got != want[view] {
					t.Errorf("%s:\n%s\nOn a plain broker:\n%s", view, got, want[view])
				}
			}
		})
	}
}

// together combines idleOptions. Those that write come first, because a reset deletes the schemas.
func together(names ...string) (all idleOption) {
	var steps []func(*devRun)
	for _, name := range names {
		option := idleOptions[name]
		all.args, all.writes = append(all.args, option.args...), all.writes || option.writes
		if option.before != nil && option.writes {
			steps = slices.Insert(steps, 0, option.before)
		} else if option.before != nil {
			steps = append(steps, option.before)
		}
	}
	all.before = func(r *devRun) {
		for _, step := range steps {
			step(r)
		}
	}
	return all
}

// failingTests share a broker, and run in this order. shows is a part of what each prints.
var failingTests = []struct {
	name, shows string
	run         func(*devRun)
}{
	{"a wrong assertion", "During this test:", func(*devRun) {}},
	{"a record that is not read", "1 record, written by the test", func(r *devRun) { r.send("orders") }},
	{"a group that commits too little", "committed offset 1", (*devRun).consumeAndCommit},
	{"an aborted transaction", "aborted", (*devRun).abort},
	{"a rejected record", "MESSAGE_TOO_LARGE", (*devRun).produceTooMuch},
}

// unstable matches what may differ: times, ids, addresses, and the last lines, which are about the strict mode.
var unstable = regexp.MustCompile(`(?s)The strict mode .*|(\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d(\.\d+)?|[\d.]+ ?m?s\b|([Bb]roker|connection) \d+|localhost:\d+`)

// failedTestTexts returns what each of failingTests prints, by its name. Unless the option writes, it adds the texts about the
// broker's whole life: that of a first test, and that of oncelog why.
func failedTestTexts(t *testing.T, option idleOption) map[string]string {
	t.Helper()
	r := startDevRun(t, option.args...)
	if option.before != nil {
		option.before(r)
	}
	texts := map[string]string{}
	for _, test := range failingTests {
		since := nextMillisecond()
		test.run(r)
		texts[test.name] = r.failureText(since)
		if !option.writes {
			texts[test.name+", as the first test"] = r.failureText(time.Time{})
			texts[test.name+", in oncelog why"] = r.why()
		}
	}
	for name, text := range texts {
		texts[name] = unstable.ReplaceAllString(text, "")
	}
	return texts
}

// nextMillisecond returns the time with which a test begins. The HTTP API takes whole milliseconds.
func nextMillisecond() time.Time {
	next := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	for time.Now().Before(next) {
	}
	return next
}

// startDevRun starts oncelog dev with the topic catalog.
func startDevRun(t *testing.T, args ...string) *devRun {
	t.Helper()
	dir := t.TempDir()
	for name, content := range idleFiles {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	all := []string{"dev", "--port=0", "--console-port=0", "--topic=catalog"}
	for _, arg := range args {
		all = append(all, strings.Replace(arg, "DIR", dir, 1))
	}
	return newDevRun(t, start(t, all...))
}

// useAndThen leaves records and offsets of an earlier test, and then posts to the route that removes them.
func (r *devRun) useAndThen(route string) {
	r.send("catalog")
	admin := kadm.NewClient(r.client("oncelog"))
	offsets := kadm.Offsets{}
	offsets.AddOffset("catalog", 0, 1, -1)
	r.check(admin.CommitAllOffsets(r.t.Context(), "earlier", offsets))
	r.api(http.MethodPost, route, "")
	topics, err := admin.ListTopics(r.t.Context())
	if r.check(err); !topics.Has("catalog") {
		_, err := admin.CreateTopic(r.t.Context(), 1, -1, nil, "catalog")
		r.check(err)
	}
}

func (r *devRun) consumeAndCommit() {
	r.send("payments", "payments")
	consumer := r.client("billing", kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("payments"), kgo.DisableAutoCommit())
	defer consumer.Close()
	var records []*kgo.Record
	for len(records) < 2 {
		fetches := consumer.PollFetches(r.ctx)
		r.check(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	r.check(consumer.CommitRecords(r.ctx, records[0]))
}

func (r *devRun) abort() {
	r.send("refunds")
	producer := r.client("shop", kgo.TransactionalID("shop-1"))
	defer producer.Close()
	r.check(producer.BeginTransaction())
	r.check(producer.ProduceSync(r.ctx, &kgo.Record{Topic: "refunds", Value: []byte("1")}).FirstErr())
	r.check(producer.EndTransaction(r.ctx, kgo.TryAbort))
	if code, out, errOut := r.command("wait", "transaction", "shop-1"); code != cli.ExitOK { // for the markers
		r.t.Fatalf("wait: exit %d, %s%s", code, out, errOut)
	}
}

func (r *devRun) produceTooMuch() {
	_, err := kadm.NewClient(r.client("oncelog")).CreateTopic(r.ctx, 1, -1, map[string]*string{"max.message.bytes": new("1000")}, "scans")
	r.check(err)
	value, _ := io.ReadAll(io.LimitReader(rand.Reader, 2000)) // cannot fail
	producer := r.client("scanner", kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer producer.Close()
	if err := producer.ProduceSync(r.ctx, &kgo.Record{Topic: "scans", Value: value}).FirstErr(); err == nil {
		r.t.Fatal("the record was accepted")
	}
}

// send writes a record to each of the topics, as a test does.
func (r *devRun) send(topics ...string) {
	var lines strings.Builder
	for i, topic := range topics {
		fmt.Fprintf(&lines, `{"topic":%q,"value":"%d"}`+"\n", topic, i)
	}
	r.api(http.MethodPost, "/api/send", lines.String())
}
