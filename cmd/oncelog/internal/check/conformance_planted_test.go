package check

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/log/vfs"
)

// A plantedBug changes the behavior of a sound broker. Either function may be nil.
type plantedBug struct {
	request  func(kmsg.Request) (crash bool)
	response func(kmsg.Response)
}

// A buggyConn applies a bug to a connection on which each Write is one request, and requests are not pipelined.
type buggyConn struct {
	net.Conn
	bug     plantedBug
	dead    *atomic.Bool
	last    kmsg.Request
	pending bytes.Buffer
}

func withSize(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

func (c *buggyConn) Write(frame []byte) (int, error) {
	c.last = kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame[4:])))
	c.last.SetVersion(int16(binary.BigEndian.Uint16(frame[6:])))
	header := 14 + int(binary.BigEndian.Uint16(frame[12:]))
	if c.last.IsFlexible() {
		header++
	}
	if err := c.last.ReadFrom(frame[header:]); err != nil {
		return 0, err
	}
	if c.bug.request != nil && c.bug.request(c.last) {
		c.dead.Store(true)
		return 0, net.ErrClosed
	}
	_, err := c.Conn.Write(withSize(c.last.AppendTo(slices.Clone(frame[:header]))))
	return len(frame), err
}

func (c *buggyConn) Read(b []byte) (int, error) {
	if c.pending.Len() > 0 {
		return c.pending.Read(b)
	}
	var size uint32
	if err := binary.Read(c.Conn, binary.BigEndian, &size); err != nil {
		return 0, err
	}
	frame := make([]byte, 4+size)
	if _, err := io.ReadFull(c.Conn, frame[4:]); err != nil {
		return 0, err
	}
	resp, header := c.last.ResponseKind(), 8
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		header++
	}
	if err := resp.ReadFrom(frame[header:]); err != nil {
		return 0, err
	}
	if c.bug.response != nil {
		c.bug.response(resp)
	}
	c.pending.Write(withSize(resp.AppendTo(slices.Clone(frame[:header]))))
	return c.pending.Read(b)
}

// run runs the given cases against a new broker with the bug. expect is the content of the file for --expect.
func (bug plantedBug) run(t *testing.T, wantExit int, expect string, ids ...string) conformance.Report {
	t.Helper()
	b, err := broker.Open(t.Context(), broker.Config{
		FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler),
		Properties: map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": "/data"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	f := suiteFlags{Brokers: []string{b.Addr().String()}, Filter: ids, Destructive: true}
	if err := f.readExpect(strings.NewReader(expect)); err != nil {
		t.Fatal(err)
	}
	var dead atomic.Bool
	f.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if dead.Load() {
			return nil, net.ErrClosed
		}
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return &buggyConn{Conn: c, bug: bug, dead: &dead}, err
	}
	r, err := conformance.Run(t.Context(), f.Config)
	if err != nil {
		t.Fatal(err)
	}
	got := cli.ExitOK
	if err := reportError(r, false); err != nil {
		got = cli.ExitCode(t.Context(), err)
	}
	if got != wantExit {
		t.Fatalf("exit code %d, want %d: %s%s", got, wantExit, r.Causes(), r.Summary())
	}
	return r
}

func reportJSON(t *testing.T, r conformance.Report) string {
	t.Helper()
	var b strings.Builder
	if err := r.WriteJSON(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func wantText(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("%q lacks %q", got, part)
	}
}

func fetchBug(edit func(*kmsg.FetchResponseTopicPartition)) plantedBug {
	return plantedBug{response: func(resp kmsg.Response) {
		if fetch, ok := resp.(*kmsg.FetchResponse); ok {
			edit(&fetch.Topics[0].Partitions[0])
		}
	}}
}

func TestPlantedCrashFailsWhateverIsExpected(t *testing.T) {
	for id, key := range map[string]kmsg.Key{"protocol/sasl/1": kmsg.SASLHandshake, "idempotence/wrap/1": kmsg.DeleteTopics} {
		bug := plantedBug{request: func(req kmsg.Request) bool { return req.Key() == key.Int16() }}
		r := bug.run(t, cli.ExitFailed, "", id)
		wantText(t, r.Causes(), "The broker died (1 case)")
		bug.run(t, cli.ExitFailed, id, id)
		bug.run(t, cli.ExitFailed, reportJSON(t, r), id)
	}
}

func TestPlantedRegressionInACaseThatAlreadyFails(t *testing.T) {
	const id = "read/aborted/1"
	listing := func(n int) plantedBug {
		return fetchBug(func(p *kmsg.FetchResponseTopicPartition) {
			if p.AbortedTransactions == nil {
				p.AbortedTransactions = make([]kmsg.FetchResponseTopicPartitionAbortedTransaction, n)
			}
		})
	}
	earlier := reportJSON(t, listing(0).run(t, cli.ExitFailed, "", id))
	listing(0).run(t, cli.ExitOK, earlier, id)
	wantText(t, listing(1).run(t, cli.ExitFailed, earlier, id).Causes(), "aborted transactions listed for read_uncommitted")
	wantText(t, plantedBug{}.run(t, cli.ExitOK, earlier, id).Results[0].Reason, "replace that report")
}

func TestPlantedMarkersWithoutValueFailOneCase(t *testing.T) {
	r := fetchBug(func(p *kmsg.FetchResponseTopicPartition) {
		for rest := p.RecordBatches; len(rest) > 0; {
			size := 12 + binary.BigEndian.Uint32(rest[8:])
			if rest[22]&0x20 != 0 { // a control batch ends with the value's length, its 6 bytes and the number of headers
				clear(rest[size-8 : size])
				binary.BigEndian.PutUint32(rest[17:], crc32.Checksum(rest[21:size], crc32.MakeTable(crc32.Castagnoli)))
			}
			rest = rest[size:]
		}
	}).run(t, cli.ExitFailed, "", "read/aborted/1", "read/control", "txn/init/3")
	wantText(t, r.Summary(), "4 passed · 1 failed")
	wantText(t, r.Causes(), "read/control/1 ")
}

func TestPlantedMinimumOfReplicas(t *testing.T) {
	rejecting := func(factors ...int16) plantedBug {
		return plantedBug{request: func(req kmsg.Request) bool {
			if create, ok := req.(*kmsg.CreateTopicsRequest); ok && slices.Contains(factors, create.Topics[0].ReplicationFactor) {
				create.Topics[0].ReplicationFactor = 99
			}
			return false
		}}
	}
	ids := []string{"idempotence/wrap/1", "idempotence/wrap/2"}
	wantText(t, rejecting(1).run(t, cli.ExitOK, "", ids...).Summary(), "2 passed")
	causes := rejecting(1, -1).run(t, cli.ExitFailed, "", ids...).Causes()
	wantText(t, causes, `INVALID_REPLICATION_FACTOR (38): "`)
	wantText(t, causes, "; also "+ids[1])
}

func TestPlantedFetchThatIgnoresMinBytes(t *testing.T) {
	r := plantedBug{request: func(req kmsg.Request) bool {
		if fetch, ok := req.(*kmsg.FetchRequest); ok {
			fetch.MinBytes = 0
		}
		return false
	}}.run(t, cli.ExitOK, "", "read/wait/3")
	wantText(t, r.Summary(), "1 noted")
}

func TestPlantedGroupThatRequiresAMemberID(t *testing.T) {
	r := plantedBug{request: func(req kmsg.Request) bool {
		if commit, ok := req.(*kmsg.TxnOffsetCommitRequest); ok {
			commit.MemberID = "unknown" // only a group with members looks at it
		}
		return false
	}}.run(t, cli.ExitFailed, "", "txn/offset/5")
	wantText(t, r.Causes(), "UNKNOWN_MEMBER_ID")
}

// The broker seems to start at the last epoch, and so to keep the producer id when the epochs are exhausted.
func TestPlantedEpochOverflow(t *testing.T) {
	const shift = 32766
	r := plantedBug{request: func(req kmsg.Request) bool {
		switch req := req.(type) {
		case *kmsg.EndTxnRequest:
			req.ProducerEpoch -= shift
		case *kmsg.ProduceRequest:
			batch := req.Topics[0].Partitions[0].Records
			binary.BigEndian.PutUint16(batch[51:], binary.BigEndian.Uint16(batch[51:])-shift)
			binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
		}
		return false
	}, response: func(resp kmsg.Response) {
		switch resp := resp.(type) {
		case *kmsg.InitProducerIDResponse:
			resp.ProducerEpoch += shift
		case *kmsg.EndTxnResponse:
			resp.ProducerEpoch += shift
		}
	}}.run(t, cli.ExitFailed, "", "txn/overflow")
	for _, result := range r.Results {
		wantText(t, result.Text(nil), "the id is new: false")
	}
}

func TestRunOfSkippedCasesChecksNothing(t *testing.T) {
	wantText(t, plantedBug{}.run(t, cli.ExitIncomplete, "", "acl").Summary(), "nothing was checked")
}

func TestExpectFileInEachEncoding(t *testing.T) {
	encodings := func(text string) []string {
		text = strings.ReplaceAll(text, "\n", "\r\n")
		var little, big []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			little, big = binary.LittleEndian.AppendUint16(little, unit), binary.BigEndian.AppendUint16(big, unit)
		}
		return []string{text, "\ufeff" + text, string(little), string(big)}
	}
	for text, want := range map[string]struct{ report, list, fails bool }{
		"\n{\"schema\": 1,\n\"results\": [{\"id\": \"a/b/1\", \"verdict\": \"PASS\"}]}\n": {report: true},
		"# {\nread/aborted/1\n": {list: true},
		"{}":                    {fails: true},
		`{"schema": 1,`:         {fails: true},
	} {
		for _, file := range encodings(text) {
			var f suiteFlags
			err := f.readExpect(strings.NewReader(file))
			isReport := f.Baseline != nil && len(f.Baseline.Results) == 1
			if (err != nil) != want.fails || (len(f.Expect) == 1) != want.list || isReport != want.report {
				t.Errorf("%q: list %v, report %v, error %v", file, f.Expect, f.Baseline, err)
			}
		}
	}
}
