package conformance

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/oncelog/oncelog/internal/textfile"
)

// A Config specifies the target of a run and how it is tested.
type Config struct {
	Brokers     []string          // host:port addresses of the target; the first that responds is used
	Filter      []string          // case ids or their leading parts; empty selects every case
	Shard       Shard             // the part of the selected cases to run; the zero value selects all
	Destructive bool              // also run the cases that may crash a weak broker
	AllowRemote bool              // allow a target that is not on this machine
	TLS         *tls.Config       // nil to connect without TLS
	Login       sasl.Mechanism    // login of a user with all permissions; nil for none
	Strict      bool              // a difference in a SHOULD case fails
	Expect      map[string]string // maps the id of each case that is known to fail on this target to the reason
	Parallel    int               // number of concurrent cases; 0 means 1
	Repeat      int               // number of times that each case runs; 0 means 1
	Seed        uint64            // shuffles the cases, and chooses those of Explore; 0 keeps the listed order
	Timeout     time.Duration     // for one case; 0 means 60 s. Waits for timeouts get more if the broker is older than Kafka 2.5.
	Start       string            // shell command that starts the target if none responds; it is stopped after the run
	Traces      string            // gets a subdirectory with all requests and responses of each case that differs; "" for none
	Progress    io.Writer         // receives the header, a line per case and the summary; may be nil
	Status      io.Writer         // a terminal, on which one status line is updated in place; may be nil

	// Explore, if it is positive, replaces the cases with random sequences of new seeds. The run starts new ones for this long.
	// Kafka has not run them, so one that differs is a doubt: its verdict is Note, and the report has a Gap.
	Explore time.Duration

	// Program is the name and the version of the program that runs the cases, such as "oncelog 0.2.0". Reports show it.
	Program string

	// Baseline is an earlier report, or nil. The differences that it contains are expected. Any other difference in a
	// case that it has checked fails, whatever the case's level. If such a case is skipped, the report is not OK.
	Baseline *Report

	// Restart kills all brokers, as SIGKILL does, and starts them again with their data. With Start, it need only kill
	// them. It must return within Timeout, and need not wait until the brokers respond. The cases of the area "crash"
	// and the sequences share one call in each repetition. If it is nil, the random sequences run without it; only a Filter
	// selects the cases that need it, and they are skipped.
	Restart func(ctx context.Context) error

	// Dial opens the connections to brokers, for example in the network of a brokertest.Cluster. If it is nil, they use TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// ErrConfig indicates an invalid Config.
var ErrConfig = errors.New("configuration")

// check returns an error that wraps ErrConfig if Expect names an unknown case, Shard is out of range, or Explore
// contradicts another field.
func (c Config) check() error {
	namesCases := len(c.Filter) > 0 || c.Shard.Count > 0 || len(c.Expect) > 0 || c.Baseline != nil
	switch {
	case c.Explore < 0:
		return fmt.Errorf("%w: the time of --explore is negative", ErrConfig)
	case c.Explore > 0 && namesCases:
		return fmt.Errorf("%w: --explore chooses its own cases, so leave out ids, --shard and --expect", ErrConfig)
	}
	known := knownIDs()
	for _, id := range slices.Sorted(maps.Keys(c.Expect)) {
		if !known[id] {
			return fmt.Errorf("%w: %q is expected to fail, and no case has that id", ErrConfig, id)
		}
	}
	if c.Shard.Count < 0 || c.Shard.Count > 0 && (c.Shard.Index < 1 || c.Shard.Index > c.Shard.Count) {
		return fmt.Errorf("%w: shard %d of %d", ErrConfig, c.Shard.Index, c.Shard.Count)
	}
	return nil
}

// knownIDs returns the set of the ids of all conformance cases.
func knownIDs() map[string]bool {
	known := map[string]bool{}
	for _, one := range Cases() {
		known[one.ID] = true
	}
	return known
}

// A Shard is part number Index, counted from 1, of Count equal parts of the cases.
type Shard struct{ Index, Count int }

// ParseShard parses "i/n", the i-th of n parts. Errors wrap ErrConfig.
func ParseShard(s string) (Shard, error) {
	index, count, ok := strings.Cut(s, "/")
	i, err := strconv.Atoi(index)
	n, err2 := strconv.Atoi(count)
	if !ok || err != nil || err2 != nil || i < 1 || i > n {
		return Shard{}, fmt.Errorf("%w: shard %q must be like 2/4, the second of four parts", ErrConfig, s)
	}
	return Shard{i, n}, nil
}

// of returns the cases that belong to the shard: every Count-th case, or all for the zero Shard.
func (s Shard) of(cases []Case) []Case {
	if s.Count == 0 {
		return cases
	}
	var part []Case
	for i := s.Index - 1; i < len(cases); i += s.Count {
		part = append(part, cases[i])
	}
	return part
}

// ParseExpect parses a list of cases that are known to fail, and returns the reasons by case id. Each line has an id
// and, after a #, the reason. Empty lines and lines with only a comment are ignored.
func ParseExpect(r io.Reader) (map[string]string, error) {
	known := knownIDs()
	expect := map[string]string{}
	lines := textfile.NewScanner(textfile.Limit(r, maxExpectList), maxExpectLine)
	for lines.Scan() {
		id, why, _ := strings.Cut(lines.Text(), "#")
		if id = strings.TrimSpace(id); id == "" {
			continue
		}
		if !known[id] {
			return nil, listError{lines.Errorf("no case has the id %q", id)}
		}
		if _, twice := expect[id]; twice {
			return nil, listError{lines.Errorf("%s is listed twice", id)}
		}
		expect[id] = strings.TrimSpace(why)
	}
	if err := lines.Err(); err != nil {
		return nil, listError{err}
	}
	return expect, nil
}

// A listError is an error in a list for Config.Expect. It matches ErrConfig.
type listError struct{ error }

func (e listError) Is(target error) bool { return target == ErrConfig }
func (e listError) Unwrap() error        { return e.error }

// maxExpectLine and maxExpectList bound a line of the list and the whole list, in bytes.
const maxExpectLine, maxExpectList = 64 << 10, 16 << 20
