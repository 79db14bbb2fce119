package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// TestProduceReadsWhatPeopleSave checks that produce stores the same two records from text or JSON input with
// byte-order marks, various line ends, blank lines or a delimiter.
func TestProduceReadsWhatPeopleSave(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	const objects = "{\"value\":\"Müller\"}\n{\"value\":\"2\"}\n"
	for name, c := range sweep.Map("objects with CRLF", map[string]struct{ in, args string }{
		"text":                       {"Müller\n2\n", ""},
		"text with byte-order mark":  {"\uFEFFMüller\n2", ""},
		"text with CRLF":             {"Müller\r\n2\r\n", ""},
		"text with a delimiter":      {"Müller;2", "-D ;"},
		"objects":                    {objects, "--input json"},
		"objects with a mark":        {"\uFEFF" + objects, "--input json"},
		"objects with CRLF":          {strings.ReplaceAll(objects, "\n", "\r\n"), "--input json"},
		"objects with CR":            {strings.ReplaceAll(objects, "\n", "\r"), "--input json"},
		"objects and blank lines":    {"\n" + strings.ReplaceAll(objects, "\n", "\n \n") + "\n", "--input json"},
		"objects and a delimiter":    {strings.ReplaceAll(objects, "\n", ";"), "--input json -D ;"},
		"objects with all that is":   {`{"topic":"x","offset":9,"timestamp":"2024-02-29T00:00:00Z","key":null,"value":"Müller"}` + "\n" + `{"value":"2","partition":0}`, "--input json"},
		"objects with other escapes": {`{"value":"M\u00fcller"}` + "\n" + `{ "value" : "2" }`, "--input json"},
	}) {
		topic := strings.ReplaceAll(name, " ", "-")
		code, out, errOut := execute(t, c.in, append(strings.Fields(c.args), "produce", topic, "-b", p.Bootstrap)...)
		if want := topic + " 0 0\n" + topic + " 0 1\n"; code != cli.ExitOK || out != want || errOut != "" {
			t.Errorf("%s: exit %d, printed %q, errors %q; want %q", name, code, out, errOut, want)
			continue
		}
		if _, out, errOut = execute(t, "", "consume", topic, "-e", "-f", `%v|`, "-b", p.Bootstrap); out != "Müller|2|" {
			t.Errorf("%s: stored %q, %s", name, out, errOut)
		}
	}
}

// TestProduceSaysWhatItStored checks that when produce fails on a line of its input, it reports that line and the
// outcome of the records before it.
func TestProduceSaysWhatItStored(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	many := strings.Repeat("{\"value\":\"x\"}\n", 20_000)
	large := strings.Repeat("x", 2<<20)
	for name, c := range sweep.Map("a number in place", map[string]struct {
		in, args string
		code     int
		stored   int
		want     string
	}{
		"a broken object": {many + "{\"value\":\n", "--input json", cli.ExitUsage, 20_000,
			"line 20001: the JSON object does not end on its line; write each object on one line; the 20000 records before it are stored"},
		"two objects on a line": {"{\"value\":\"1\"}{\"value\":\"2\"}\n", "--input json", cli.ExitUsage, 0,
			`line 1: "{\"value\":\"2\"}" follows the JSON object; write each object on a line of its own; nothing is stored`},
		"a number in place": {"{\"value\":\"1\"}\n\n{\"topic\":2}", "--input json", cli.ExitUsage, 1,
			`line 3: field "topic" must be a string`},
		"Latin-1": {"{\"value\":\"1\"}\n{\"value\":\"M\xfcller\"}", "--input json", cli.ExitUsage, 1,
			"line 2: not UTF-8, save the file as UTF-8; the record before it is stored"},
		"no such partition": {"a\nb\n", "-p 7", cli.ExitFailed, 0, "line 1: topic no-such-partition does not exist, " +
			"and a new one has no partition 7 (it has only 0); create it: oncelog topic create no-such-partition --partitions 8; nothing is stored"},
		"none in the second line": {"{\"value\":\"1\"}\n{\"value\":\"2\",\"partition\":1}", "--input json", cli.ExitFailed, 1,
			"line 2: topic none-in-the-second-line has no partition 1 (it has only 0); the record before it is stored"},
		"a record too large": {"a\n" + large + "\nb\n", "", cli.ExitFailed, 2,
			"line 2: MESSAGE_TOO_LARGE: The request included a message larger than the max message size the server will accept"},
		"the same with delimiter": {"a;" + large + ";b", "-D ;", cli.ExitFailed, 2, "record 2: MESSAGE_TOO_LARGE: "},
		"control records": {`{"control":"COMMIT","key":null,"value":null}`, "--input json", cli.ExitUsage, 0,
			"line 1: control records cannot be written; leave out --show-control; nothing is stored"},
		"a transaction is aborted": {"{\"value\":\"1\"}\n{\"valeu\":\"2\"}", "--input json --txn t-1", cli.ExitUsage, 1,
			`line 2: unknown field "valeu"; transaction t-1 is aborted`},
	}) {
		topic := strings.ReplaceAll(name, " ", "-")
		code, out, errOut := execute(t, c.in, append(strings.Fields(c.args), "produce", topic, "-b", p.Bootstrap)...)
		if code != c.code || strings.Count(out, "\n") != c.stored || !strings.HasPrefix(errOut, "oncelog: "+c.want) || strings.Count(errOut, "\n") != 1 {
			t.Errorf("%s: exit %d, %d lines printed, %q\nwant exit %d, %d lines, %q", name, code, strings.Count(out, "\n"), errOut, c.code, c.stored, c.want)
		}
	}
}

// Producing to a partition that the new topic would not have does not create the topic.
func TestProduceCreatesNoTopicForAWrongPartition(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--set", "num.partitions=3")
	for _, c := range []struct {
		args string
		code int
		list string
	}{
		{"-p 3", cli.ExitFailed, "[]\n"},
		{"-p 2", cli.ExitOK, `"topic":"t"`},
	} {
		if code, _, errOut := execute(t, "a\n", append(strings.Fields(c.args), "produce", "t", "-b", p.Bootstrap)...); code != c.code {
			t.Errorf("%s: exit %d, %s; want %d", c.args, code, errOut, c.code)
		}
		if _, out, errOut := execute(t, "", "topic", "list", "-o", "json", "-b", p.Bootstrap); !strings.Contains(out, c.list) {
			t.Errorf("%s: topics %s%s; want %s", c.args, out, errOut, c.list)
		}
	}
}

// TestProduceSaysHowItsTransactionEnded checks that produce reports a commit if one EndTxn response is lost, an error
// if EndTxn is rejected, and an unknown outcome if all responses are lost.
func TestProduceSaysHowItsTransactionEnded(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--faults")
	for _, c := range sweep.Slice(0, []struct {
		rule, args, want string
		code             int
		read             string // what a read_committed consumer reads afterwards
	}{
		{"lose-response api=EndTxn txid=told", "--txn told", "transaction told committed: 1 record\n", cli.ExitOK, "x"},
		{"error api=EndTxn code=TRANSACTION_ABORTABLE txid=refused", "--txn refused",
			"oncelog: commit transaction refused: TRANSACTION_ABORTABLE: ", cli.ExitFailed, "x"},
		{"lose-response api=EndTxn txid=never times=all", "--txn never --timeout 3s", "oncelog: " +
			"commit transaction never (see oncelog txn describe never): no response, so it may have happened or not: ", cli.ExitUnreachable, "xx"},
	}) {
		if code, _, errOut := execute(t, "", "fault", "add", c.rule, "--control", strings.TrimPrefix(p.HTTP, "http://")); code != cli.ExitOK {
			t.Fatal(errOut)
		}
		code, _, errOut := execute(t, "x\n", append(strings.Fields(c.args), "produce", "orders", "-b", p.Bootstrap)...)
		if code != c.code || !strings.HasPrefix(errOut, c.want) {
			t.Errorf("%s: exit %d, %q; want %d, %q", c.rule, code, errOut, c.code, c.want)
		}
		if _, out, errOut := execute(t, "", "consume", "orders", "-n", strconv.Itoa(len(c.read)), "-f", "%v", "-b", p.Bootstrap); out != c.read {
			t.Errorf("%s: %q is visible, %s; want %q", c.rule, out, errOut, c.read)
		}
	}
}

// failing is a writer that accepts the first left bytes and then fails with err, like a pipe whose reader has exited.
type failing struct {
	left int
	err  error
}

func (f *failing) Write(b []byte) (int, error) {
	if f.left -= len(b); f.left < 0 {
		return 0, f.err
	}
	return len(b), nil
}

func TestRecordsAreStoredThoughNobodyReadsTheOutput(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	const n = 20_000
	for topic, c := range map[string]struct {
		err  error
		code int
		want string
	}{
		"head": {syscall.EPIPE, cli.ExitOK, "standard output was closed; the 20000 records are stored\n"},
		"full": {syscall.ENOSPC, cli.ExitFailed, "oncelog: print where the records went: no space left on device; " +
			"the 20000 records are stored\n"},
	} {
		var errOut bytes.Buffer
		in := io.LimitReader(endless("x\n"), 2*n)
		code := run(t.Context(), []string{"produce", topic, "-b", p.Bootstrap}, in, &failing{100, c.err}, &errOut)
		if code != c.code || errOut.String() != c.want {
			t.Errorf("%s: exit %d, %q; want %d, %q", topic, code, &errOut, c.code, c.want)
		}
		if _, out, _ := execute(t, "", "consume", topic, "-e", "-f", "%v", "-b", p.Bootstrap); len(out) != n {
			t.Errorf("%s: %d records are stored, want %d", topic, len(out), n)
		}
	}
}

type endless string

func (e endless) Read(b []byte) (n int, err error) {
	for n+len(e) <= len(b) {
		n += copy(b[n:], e)
	}
	return n, nil
}

// TestConsumedObjectsAreProducedAgain checks that every field of a record survives a round trip through consume and produce.
func TestConsumedObjectsAreProducedAgain(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "a:3", "--topic", "b:3")
	in := []string{
		`{"partition":0,"timestamp":"2024-02-29T01:02:03.456Z","key":null,"value":null}`,
		`{"partition":0,"timestamp":"2024-02-29T01:02:03Z","key":"","value":""}`,
		`{"partition":1,"timestamp":"1969-12-31T23:59:59.999Z","key":"k","value":"<é\u0000\u2028>"}`,
		`{"partition":2,"timestamp":"2024-02-29T01:02:03Z","key":"k","value":"�","value_base64":"/w=="}`,
		`{"partition":2,"timestamp":"2024-02-29T01:02:03Z","key":"�","value":"v","key_base64":"gA=="}`,
		`{"partition":2,"timestamp":"2024-02-29T01:02:03Z","key":"k","value":"v","headers":{"a":"1","b":""}}`,
		`{"partition":2,"timestamp":"2024-02-29T01:02:03Z","key":"k","value":"v","headers":{"a":"","b":"2"},"headers_base64":[{"key":"Yg==","value":"MQ=="},{"key":"Yg==","value":"Mg=="},{"key":"YQ==","value":null}]}`,
	}
	copied := strings.Join(in, "\n")
	for _, topic := range []string{"a", "b"} {
		code, _, errOut := execute(t, copied, "produce", topic, "--input", "json", "--keep-partitions", "-b", p.Bootstrap)
		if code != cli.ExitOK {
			t.Fatalf("exit %d, %s", code, errOut)
		}
		_, copied, _ = execute(t, "", "consume", topic, "-e", "-o", "json", "-b", p.Bootstrap)
		got := strings.Split(strings.TrimSpace(copied), "\n")
		for i, line := range got {
			_, rest, _ := strings.Cut(line, `"partition":`)
			partition, rest, _ := strings.Cut(rest, `,"offset":`)
			_, rest, _ = strings.Cut(rest, `"timestamp":"`)
			date, rest, _ := strings.Cut(rest, `"`)
			at, err := time.Parse(time.RFC3339, date) // printed in the local time zone
			if err != nil {
				t.Fatal(err)
			}
			rest = `"timestamp":"` + at.UTC().Format(time.RFC3339Nano) + `"` + rest
			got[i] = `{"partition":` + partition + "," + strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\ufffd`, "�").Replace(rest)
		}
		slices.Sort(got)
		want := slices.Sorted(slices.Values(in))
		if !slices.Equal(got, want) {
			t.Errorf("topic %s has\n%s\nwant\n%s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// The JSON form of a record gives a timestamp that is too extreme for a date as timestamp_ms, and a very old one in
// UTC, so that no timestamp makes consume fail.
func TestTimestampsWithoutADateAreNumbers(t *testing.T) {
	t.Parallel()
	old := time.FixedZone("local mean time", 3208)
	for ms, want := range map[int64]string{
		1 << 60:            `"timestamp_ms":1152921504606846976}`,
		-1 << 60:           `"timestamp_ms":-1152921504606846976}`,
		-4_000_000_000_000: `"timestamp":"1843-03-31T16:53:20Z",`,
	} {
		line, err := json.Marshal(fixture.RecordOf(&kgo.Record{Timestamp: time.UnixMilli(ms).In(old)}))
		if err != nil || !strings.Contains(string(line), want) {
			t.Errorf("%d: %s, %v; want %s", ms, line, err, want)
		}
	}
}

// If the broker is killed, produce exits after its timeout, even where the client would wait forever to learn whether a
// record was stored.
func TestProduceEndsWhenTheBrokerIsGone(t *testing.T) {
	long(t)
	for _, mode := range [][]string{nil, {"--txn", "pay"}} {
		p := start(t, "dev", "--headless", "--port", "0", "--topic", "t:1")
		output := &lines{}
		ended := make(chan int, 1)
		go func() {
			ended <- run(t.Context(), append([]string{"produce", "t", "-b", p.Bootstrap, "--timeout", "1s"}, mode...), endless("x\n"), output, output)
		}()
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for !strings.Contains(output.String(), "t 0 ") {
			select {
			case code := <-ended:
				t.Fatalf("exit %d before the broker was killed: %s", code, output)
			case <-ticker.C:
			}
		}
		p.kill()
		if code := <-ended; code != cli.ExitUnreachable {
			t.Errorf("%v: exit %d, want %d; it said %.300s", mode, code, cli.ExitUnreachable, output)
		}
	}
}
