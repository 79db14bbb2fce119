package check

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
)

var (
	transactionAPIs = []kmsg.Key{kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.TxnOffsetCommit, kmsg.ListTransactions}
	groupAPIs       = []kmsg.Key{kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.DeleteGroups}
)

// A youngBroker is a relay that hides some APIs of a broker, or their newer versions.
type youngBroker struct {
	lacks      []kmsg.Key
	newest     upTo
	tv1        bool // the broker's transaction.version is 1
	duplicates bool // removes the producer id from each batch, so that a repeated one is stored again
}

// An upTo has the newest version of some APIs.
type upTo map[kmsg.Key]int16

// start returns the address of the relay, which the broker also advertises.
func (y youngBroker) start(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	options := brokertest.Options{Properties: map[string]string{"advertised.listeners": "PLAINTEXT://" + address}}
	if y.tv1 {
		options.Features = map[string]int16{"transaction.version": 1}
	}
	s := brokertest.Start(t, options)
	var relays sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		relays.Wait()
	})
	relays.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			relays.Go(func() {
				defer client.Close()
				defer context.AfterFunc(t.Context(), func() { client.Close() })()
				if broker, err := s.Dial(t.Context(), "tcp", s.Address()); err == nil {
					defer broker.Close()
					y.relay(t, client, broker)
				}
			})
		}
	})
	return address
}

// relay forwards one request at a time. It ends at a hidden API, as Kafka does at one that it does not know.
func (y youngBroker) relay(t *testing.T, client, broker net.Conn) {
	for request := readFrame(client); request != nil; request = readFrame(client) {
		key, version := kmsg.Key(binary.BigEndian.Uint16(request)), int16(binary.BigEndian.Uint16(request[2:]))
		if key == kmsg.Produce && y.duplicates {
			request = withoutProducerIDs(t, request, version)
		}
		if key == kmsg.CreateTopics && version < 4 && hasDefaultReplicas(t, request, version) {
			t.Errorf("CreateTopics v%d has the replication factor -1, which needs v4", version)
		}
		if slices.Contains(y.lacks, key) || writeFrame(broker, request) != nil {
			return
		}
		response := readFrame(broker)
		if key == kmsg.ApiVersions && response != nil && binary.BigEndian.Uint16(response[4:]) == 0 {
			response = y.lowered(t, response, version)
		}
		if response == nil || writeFrame(client, response) != nil {
			return
		}
	}
}

// lowered returns an ApiVersions response without the hidden APIs and versions.
func (y youngBroker) lowered(t *testing.T, response []byte, version int16) []byte {
	versions := kmsg.ApiVersionsResponse{Version: version}
	if err := versions.ReadFrom(response[4:]); err != nil {
		t.Error(err)
	}
	versions.ApiKeys = slices.DeleteFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return slices.Contains(y.lacks, kmsg.Key(k.ApiKey))
	})
	for i, k := range versions.ApiKeys {
		if newest, ok := y.newest[kmsg.Key(k.ApiKey)]; ok {
			versions.ApiKeys[i].MinVersion, versions.ApiKeys[i].MaxVersion = min(k.MinVersion, newest), newest
		}
	}
	return versions.AppendTo(response[:4:4])
}

// hasDefaultReplicas reports whether a CreateTopics request without tags has the replication factor -1.
func hasDefaultReplicas(t *testing.T, request []byte, version int16) bool {
	create := kmsg.CreateTopicsRequest{Version: version}
	if err := create.ReadFrom(request[10+binary.BigEndian.Uint16(request[8:]):]); err != nil {
		t.Error(err)
	}
	return create.Topics[0].ReplicationFactor == -1
}

// withoutProducerIDs returns a Produce request whose batches are not idempotent.
func withoutProducerIDs(t *testing.T, request []byte, version int16) []byte {
	header := 10 + int(binary.BigEndian.Uint16(request[8:])) + 1 // up to the client id, the id, and the number of tags
	produce := kmsg.ProduceRequest{Version: version}
	if err := produce.ReadFrom(request[header:]); err != nil {
		t.Error(err)
	}
	for _, topic := range produce.Topics {
		for _, p := range topic.Partitions {
			copy(p.Records[43:], bytes.Repeat([]byte{0xff}, 14)) // producer id, epoch and first sequence
			binary.BigEndian.PutUint32(p.Records[17:], crc32.Checksum(p.Records[21:], crc32.MakeTable(crc32.Castagnoli)))
		}
	}
	return produce.AppendTo(request[:header:header])
}

// readFrame returns the next message without its size, or nil if the connection has ended.
func readFrame(conn net.Conn) []byte {
	var size uint32
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil
	}
	return frame
}

func writeFrame(conn net.Conn, frame []byte) error {
	_, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	return err
}

func TestAYoungBrokerIsJudged(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a load in real time")
	}
	t.Parallel()
	onlyRecords := slices.Concat(transactionAPIs, groupAPIs)
	for name, c := range map[string]struct {
		broker youngBroker
		flags  string
		code   int
		says   string
	}{
		"no transactions or groups": {youngBroker{lacks: onlyRecords}, "-w idem", cli.ExitOK, "anomalies  0"},
		"duplicates": {youngBroker{lacks: onlyRecords, duplicates: true},
			"-w idem --lost 0.2", cli.ExitFailed, "anomaly    duplicate"},
		"no DeleteTopics": {youngBroker{lacks: []kmsg.Key{kmsg.DeleteTopics}}, "-w idem", cli.ExitOK, "are kept"},
		"no DeleteGroups": {youngBroker{lacks: append([]kmsg.Key{kmsg.DeleteGroups}, transactionAPIs...)},
			"-w churn --lifetime 0 --duration 3s", cli.ExitOK, "are kept"},
		"no InitProducerId": {youngBroker{lacks: append([]kmsg.Key{kmsg.InitProducerID}, transactionAPIs...)},
			"-w idem", cli.ExitIncomplete, "does not offer InitProducerId"},
		"all workloads without transactions": {youngBroker{lacks: transactionAPIs},
			"", cli.ExitIncomplete, "need EndTxn and TxnOffsetCommit, which the broker does not offer; try --workload idem,churn\n"},
		"churn without groups": {youngBroker{lacks: onlyRecords},
			"-w churn", cli.ExitIncomplete, "need JoinGroup, OffsetCommit and OffsetFetch, which the broker does not offer; try --workload idem\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.broker.wantRun(t, c.flags, c.code, c.says)
		})
	}
}

// wantRun checks the exit code and the output of a short verify run against the relay, and returns the file of its history.
func (y youngBroker) wantRun(t *testing.T, flags string, want int, says string) (history string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out bytes.Buffer
	cmd := VerifyCommand(&cli.App{Out: &out, Err: &out})
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	history = filepath.Join(t.TempDir(), "h.jsonl")
	cmd.SetArgs(append([]string{"run", "-b", y.start(t), "--history", history},
		strings.Fields("--duration 1s --seed 1 --late 0 --lost 0 --cut 0 "+flags)...))
	err := cmd.ExecuteContext(ctx)
	fmt.Fprintln(&out, err)
	code := cli.ExitOK
	if err != nil {
		code = cli.ExitCode(ctx, err)
	}
	if code != want || !strings.Contains(out.String(), says) {
		t.Errorf("exit code %d, want %d and %q:\n%s", code, want, says, &out)
	}
	return history
}

// A workload with transactions still ends with one that is left open, so that the broker's timeout is checked.
func TestOnlyWorkloadsWithTransactionsLeaveOneOpen(t *testing.T) {
	t.Parallel()
	for workload, want := range map[string]bool{verify.Idem: false, verify.Bank: true} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			_, options := startForLoad(t, 2, workload)
			history := runUntil(t, options, func(verify.History) bool { return true })
			if got := slices.ContainsFunc(history, func(e verify.Event) bool { return e.Txn == "left/0" }); got != want {
				t.Errorf("a transaction was left open: %v, want %v", got, want)
			}
		})
	}
}
