package verify

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"slices"

	"github.com/oncelog/oncelog/internal/textfile"
)

// maxEvent bounds a line of a history, in bytes.
const maxEvent = 64 << 20

// ErrTooLarge indicates that a history cannot be judged with the memory at hand.
var ErrTooLarge = errors.New("the history is too large")

// memoryFor estimates the bytes that Judge needs for the event on a line: the Event and its strings,
// its entries in the index, and an anomaly that quotes it.
func memoryFor(line []byte) int64 {
	const indexed = 300
	return int64(reflect.TypeFor[Event]().Size()) + indexed + 2*int64(len(line))
}

// ReadHistory reads a history with one line of JSON for each event, as Write or another program wrote it. An unknown
// kind or field is an error, because the checks would silently ignore its information. The history of a
// run that was killed gets an Unread event, and its last line may be cut off.
func ReadHistory(r io.Reader) (History, error) { return ReadHistoryWithin(r, math.MaxInt64) }

// ReadHistoryWithin is like ReadHistory, but fails with ErrTooLarge if judging the history would need
// more than memory bytes. It finds that out before it decodes the events, which takes far longer.
func ReadHistoryWithin(r io.Reader, memory int64) (History, error) {
	lines, err := readLines(r, memory)
	if err != nil {
		return nil, err
	}
	h := make(History, 0, len(lines))
	for i, line := range lines {
		if len(line) == 0 {
			continue
		}
		e, err := decodeEvent(line)
		if err != nil && i == len(lines)-1 && h.wasKilled() {
			break
		}
		if err != nil {
			return nil, &textfile.LineError{Line: i + 1, Err: err}
		}
		h, lines[i] = append(h, e), nil
	}
	if h.wasKilled() {
		h = append(h, Event{Kind: Unread})
	}
	return h, nil
}

// wasKilled reports whether h was written while its run lasted, and lacks the event with which that run ends.
func (h History) wasKilled() bool {
	for range h.each(Minimums) {
		return false
	}
	return len(h) > 0 && h[0].Kind == Begin
}

// readLines returns the lines of a history without surrounding space, if their events fit in memory.
func readLines(r io.Reader, memory int64) (lines [][]byte, err error) {
	scanner := textfile.NewScanner(r, maxEvent)
	for needed := int64(0); scanner.Scan(); {
		line := bytes.TrimSpace(scanner.Bytes())
		if len(lines) == 0 && len(line) > 0 { // the size of another kind of file is beside the point
			if _, err := decodeEvent(line); err != nil {
				return nil, scanner.Errorf("%w", err)
			}
		}
		if needed += memoryFor(line); needed > memory {
			return nil, fmt.Errorf("%w: its first %d lines already need the %d MB of memory that can be used", ErrTooLarge, len(lines), memory>>20)
		}
		lines = append(lines, bytes.Clone(line))
	}
	return lines, scanner.Err()
}

func decodeEvent(line []byte) (e Event, err error) {
	switch err := textfile.DecodeObject(line, &e); {
	case err != nil:
		return e, err
	case e.Kind == "":
		return e, errors.New("the event has no kind")
	case !slices.Contains(kinds, e.Kind):
		return e, fmt.Errorf("kind %q is not known", e.Kind)
	}
	return e, nil
}
