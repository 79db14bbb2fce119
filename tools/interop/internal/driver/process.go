// Package driver starts the adapters of ../../clients.txt, and sends commands to them.
//
// A program reads one command a line, and prints "done" after each. If the library reports an error, "error TEXT" comes before
// that. It uses the key k, and the library's default client id.
//
//	settings JSON                   sets the Settings; this is the first command
//	producer BOOTSTRAP IDEMPOTENT   opens a producer with acks=all; IDEMPOTENT is true or false
//	send MILLIS VALUE...            sends the values MILLIS apart, and prints "acked VALUE" or "failed VALUE" for each
//	send-records RECORD...          is like send. A record is PARTITION,CONTENTS. The contents are TIMESTAMP,KEY,VALUE and a
//	                                KEY,VALUE for each header; bytes are hexadecimal, and null is -
//	write VALUE                     sends the value, and does not wait for the result
//	pending                         prints "result N" with the number of the producer's writes that have no result yet
//	consumer BOOTSTRAP KIND GROUP RESET OFFSET
//	                                opens a consumer. KIND is classic, consumer, share or assign, and RESET is earliest or
//	                                latest. Unless OFFSET is -1, it seeks there in partition 0 before its first fetch
//	poll                            prints "got PARTITION OFFSET" for each record that arrives within about 100 ms
//	assigned                        prints "result N" with the number of the member's partitions
//	acknowledge TYPE...             takes ACCEPT, RELEASE or REJECT for each record of a share group's last poll
//	commit                          commits or accepts all that it has printed
//	seek OFFSET...                  seeks in the partitions from 0 on
//	pause, resume                   pauses or resumes all partitions of the consumer
//	close-producer, close-consumer  closes it, with a commit only if Settings.Commits is set
//	begin, abort                    begins or aborts a transaction
//	commit-transaction OFFSET...    commits it, with the consumer's offsets of the partitions from 0 on, except those that are -1
//	send-offset OFFSET...           only adds those offsets to the transaction; the Go adapters lack this command
//	admin BOOTSTRAP, close-admin    opens or closes the admin client of the following commands
//	create-topic TOPIC PARTITIONS   creates a topic with one replica
//	topics                          prints "result TOPIC..."
//	end-offset TOPIC PARTITION      prints "result OFFSET" with the high watermark
//	group-offset TOPIC PARTITION GROUP
//	                                prints "result OFFSET" with the committed offset, or with -1
//	configure-group GROUP KEY VALUE sets a property of a share group
//
// An adapter logs in as the variable LOGIN specifies (see ../../run), and writes its library's warnings to standard error.
package driver

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
)

// Settings apply to the producers and consumers that a program opens after it got them.
type Settings struct {
	Topic             string `json:"topic"`            // of the producer
	Input             string `json:"input"`            // the topic of the consumer, or a regular expression that starts with ^
	Partitions        int    `json:"partitions"`       // a value's partition is its last byte modulo this
	Safest            bool   `json:"safest,omitempty"` // read_committed, and retries that outlast a fault
	TransactionalID   string `json:"transactionalId,omitempty"`
	TransactionMillis int    `json:"transactionMillis,omitempty"` // the transaction timeout
	FetchBytes        int    `json:"fetchBytes,omitempty"`        // the limit for one partition
	OneByOne          bool   `json:"oneByOne,omitempty"`          // a poll takes one record; KafkaJS takes one in 200 ms
	Commits           string `json:"commits,omitempty"`           // auto: automatic commits; revoke: a commit in the rebalance listener
	StoreOffsets      bool   `json:"storeOffsets,omitempty"`      // with librdkafka and OneByOne, the program stores the offsets
	OneInFlight       bool   `json:"oneInFlight,omitempty"`       // with librdkafka, max.in.flight=1
	FetchOnAssign     bool   `json:"fetchOnAssign,omitempty"`     // with librdkafka, the rebalance callback fetches the offsets
	EarlyMetadata     bool   `json:"earlyMetadata,omitempty"`     // with kafka-python, the group metadata is that of the last poll
	InHandler         bool   `json:"inHandler,omitempty"`         // with confluent-js, eachMessage returns only at the next poll
	FailFast          bool   `json:"failFast,omitempty"`          // send returns at the first failure; JavaScript always does in a transaction

	SessionMillis  int    `json:"sessionMillis"`            // the session timeout in a classic group; 0 means 6 s
	Contents       bool   `json:"contents,omitempty"`       // each "got" ends with the delivery count, or 0, and CONTENTS
	InputPartition int    `json:"inputPartition,omitempty"` // the partition of the kind assign
	ExplicitAcks   bool   `json:"explicitAcks,omitempty"`   // the member of a share group uses acknowledge
	Compression    string `json:"compression,omitempty"`    // with Java, the codec
	DefaultVersion bool   `json:"defaultVersion,omitempty"` // Sarama keeps its default Kafka version in spite of Safest

	// Options override the other settings. They have the library's own names, in the form NAME=VALUE;NAME=VALUE. The adapters of
	// clients with the fact no-explanations ignore them.
	Options string `json:"options,omitempty"`

	// With Defaults, the library keeps its own timeouts, intervals and retries, and a producer that is not idempotent keeps its
	// acks. The adapters of clients with the fact no-defaults ignore these settings.
	Defaults  bool `json:"defaults,omitempty"`
	Committed bool `json:"committed,omitempty"` // read_committed, without the retries of Safest

	// Only the programs of Java, confluent-kafka and franz-go know these settings.
	Acks           string `json:"acks,omitempty"`           // 0 or 1, in place of all
	CommitMillis   int    `json:"commitMillis,omitempty"`   // how long commit-transaction waits
	DeliveryMillis int    `json:"deliveryMillis,omitempty"` // the delivery timeout; not with franz-go
	Uncommitted    bool   `json:"uncommitted,omitempty"`    // read_uncommitted with librdkafka and JavaScript; others have it without Safest
	NoGeneration   bool   `json:"noGeneration,omitempty"`   // a transaction's offsets name only the group; not with franz-go
	OwnOffsets     bool   `json:"ownOffsets,omitempty"`     // franz-go, like the others, commits OFFSET and does not seek after an abort
}

// String returns the argument of the command "settings".
func (s Settings) String() string {
	s.SessionMillis = cmp.Or(s.SessionMillis, 6000)
	text, _ := json.Marshal(s) // cannot fail for these types
	return string(text)
}

// ErrReported marks an error that the library has reported to the program.
var ErrReported = errors.New("the library reported")

// A Process is a running program.
type Process struct {
	command  []string
	cmd      *exec.Cmd
	cancel   context.CancelFunc
	in       io.Writer
	out      *bufio.Scanner
	warnings bytes.Buffer
	ended    func(warnings string) // or nil
}

func start(command []string, ended func(string)) (*Process, error) {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Process{command: command, ended: ended, cancel: cancel, cmd: inInterop(ctx, command...)}
	p.cmd.Stderr = &p.warnings
	in, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.in, p.out = in, bufio.NewScanner(out)
	p.out.Buffer(nil, 16<<20) // the list of topics is one line
	return p, p.cmd.Start()
}

// Do executes a command, and returns the lines that it has printed. It kills the process if ctx ends first.
func (p *Process) Do(ctx context.Context, words ...any) (lines []string, err error) {
	defer context.AfterFunc(ctx, p.cancel)()
	if _, err := fmt.Fprintln(p.in, words...); err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	for p.out.Scan() {
		switch word, rest, _ := strings.Cut(p.out.Text(), " "); word {
		case "done":
			return lines, cmp.Or(ctx.Err(), err)
		case "error":
			err = fmt.Errorf("%w %s", ErrReported, rest)
		default:
			lines = append(lines, p.out.Text())
		}
	}
	return lines, cmp.Or(ctx.Err(), p.out.Err(), io.ErrUnexpectedEOF)
}

// Signal sends a signal, such as STOP, which package syscall does not have on all systems.
func (p *Process) Signal(name string) error {
	return exec.Command("sh", "-c", fmt.Sprint("kill -s ", name, " ", p.cmd.Process.Pid)).Run()
}

// Kill ends the process with SIGKILL, and waits for it.
func (p *Process) Kill() {
	p.cancel()
	_ = p.cmd.Wait() // the error is the signal
	if p.ended != nil {
		p.ended(p.warnings.String())
	}
}

// LastWarnings returns the end of the standard error of a process that has ended.
func (p *Process) LastWarnings() string {
	return strings.TrimSpace(p.warnings.String()[max(0, p.warnings.Len()-2000):])
}

// A Pool keeps idle processes, because starting a JVM costs more than a cell.
type Pool struct {
	Size  int                   // the limit of idle processes
	Ended func(warnings string) // if set, it gets the standard error of each killed process

	mu   sync.Mutex // guards idle
	idle []*Process // oldest first
}

// Take returns an idle process with this command, or starts one.
func (p *Pool) Take(command []string) (*Process, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, found := range p.idle {
		if slices.Equal(found.command, command) {
			p.idle = slices.Delete(p.idle, i, i+1)
			return found, nil
		}
	}
	return start(command, p.Ended)
}

// Put adds a process whose producer and consumer are closed.
func (p *Pool) Put(idle *Process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, idle)
	if len(p.idle) > p.Size {
		p.idle[0].Kill()
		p.idle = p.idle[1:]
	}
}

// Close kills the idle processes.
func (p *Pool) Close() {
	for _, idle := range p.idle {
		idle.Kill()
	}
}
