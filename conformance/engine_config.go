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

	"github.com/oncelog/oncelog/protocol/textfile"
)

// A Config says what to judge and how.
type Config struct {
	Brokers     []string          // host:port of the target; the first that answers is asked
	Filter      []string          // ids or their beginnings; none: every case
	Shard       Shard             // the part of the selected cases to run; zero: all
	Destructive bool              // run the cases that a weak broker does not survive, too
	AllowRemote bool              // judge a target that is not on this machine
	TLS         *tls.Config       // how to connect with TLS; nil: without
	Login       sasl.Mechanism    // how to log in, as a user who may do everything; nil: without
	Strict      bool              // a difference in a SHOULD case fails
	Expect      map[string]string // why a case is known to fail on this target, by id
	Parallel    int               // cases at a time; 0: one
	Repeat      int               // how often each case is run; 0: once
	Seed        uint64            // shuffles the order of the cases; 0: as listed
	Timeout     time.Duration     // of one case; 0: 60 s
	Start       string            // shell command that starts the target where none answers; it is stopped in the end
	Traces      string            // folder that gets one for each case that differs, with all that was sent and answered; "": none
	Progress    io.Writer         // gets the head, a line per case and the summary; nil: nothing
	Status      io.Writer         // a terminal: one line that is written again and again; nil: none

	// Dial opens the connections to brokers, for example in the network of a brokertest.Cluster. If it is nil, they use TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// ErrConfig says that a Config cannot be meant so.
var ErrConfig = errors.New("configuration")

// check refuses what cannot be meant.
func (c Config) check() error {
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

// knownIDs has the id of each case.
func knownIDs() map[string]bool {
	known := map[string]bool{}
	for _, one := range Cases() {
		known[one.ID] = true
	}
	return known
}

// A Shard is one of Count equal parts of the cases, counted from 1.
type Shard struct{ Index, Count int }

// ParseShard reads "i/n".
func ParseShard(s string) (Shard, error) {
	index, count, ok := strings.Cut(s, "/")
	i, err := strconv.Atoi(index)
	n, err2 := strconv.Atoi(count)
	if !ok || err != nil || err2 != nil || i < 1 || i > n {
		return Shard{}, fmt.Errorf("%w: shard %q must be like 2/4, the second of four parts", ErrConfig, s)
	}
	return Shard{i, n}, nil
}

// of is the part of the cases that belongs to the shard: every Count-th.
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

// ParseExpect reads the list of the cases that are known to fail: an id a line
// and, after a #, why. Lines that are empty or only a comment count nothing.
func ParseExpect(r io.Reader) (map[string]string, error) {
	known := knownIDs()
	expect := map[string]string{}
	lines := textfile.NewScanner(r, maxExpectLine)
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

// A listError is what is wrong with a list for Config.Expect: an ErrConfig.
type listError struct{ error }

func (e listError) Is(target error) bool { return target == ErrConfig }
func (e listError) Unwrap() error        { return e.error }

// maxExpectLine bounds a line of the list, in bytes.
const maxExpectLine = 64 << 10
