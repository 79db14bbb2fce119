package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Limits bound the memory of one run, in bytes.
type Limits struct {
	Chunk   int // the stored size of the batches that are read in one step
	Pending int // the matches that wait for newer matches of other partitions
	Batch   int // one batch after decompression; a larger one is reported as not searched
	// ReadAhead lets a search fetch one more chunk while it searches one. Slots do not cover that chunk.
	ReadAhead bool
}

// The limits in a broker's process, and in a process of its own.
var (
	ForServer  = Limits{Chunk: 2 << 20, Pending: 1 << 20, Batch: 16 << 20}
	ForCommand = Limits{Chunk: 4 << 20, Pending: 16 << 20, Batch: 1 << 30, ReadAhead: true}
)

// A Searcher starts runs on one cluster.
type Searcher struct {
	Client      *kgo.Client
	Deserialize Deserializer // nil if there is no schema registry
	Limits      Limits
	// Slots is a semaphore that runs share, to bound their total memory. A run holds a slot for one step, and never while
	// it reports an event. If it is nil, there is no such bound.
	Slots chan struct{}
}

// A Form is the form in which a run returns keys, values and headers.
type Form int

// The forms.
const (
	Stored Form = iota // in Record.Stored
	Brief              // as shortened text
	Whole              // as text and as base64
)

// A Query selects records. Without Text and Key it selects all.
type Query struct {
	Topics    []string // if empty, all but the internal topics
	Partition *int32
	Text      string  // text or field=value
	Key       *string // the whole key, as stored or as shown
	Limit     int     // 0 means no limit
	Form      Form

	// At most one of these sets the newest record of the page.
	Cursor   string
	AtTime   *int64 // in milliseconds
	AtOffset *int64 // requires one topic and a partition
	Oldest   bool   // the first records of each partition; cannot be used with Text or Key
	After    string // the End.Newer of a page; like Oldest, but for the records after that page
}

// An Event is one report of a run. Exactly one of its pointers or texts is set.
type Event struct {
	Record   *Record   `json:"record,omitempty"`
	Live     bool      `json:"live,omitempty"` // the record was written after the run started
	Progress *Progress `json:"progress,omitempty"`
	End      *End      `json:"end,omitempty"`
	Marker   *Marker   `json:"marker,omitempty"`
	Deleted  *Deleted  `json:"deleted,omitempty"`
	Outdated *Outdated `json:"outdated,omitempty"`
	Warning  string    `json:"warning,omitempty"`
	// Temporary marks a warning of something that cannot be read for now. Resolved repeats its text when that is over.
	Temporary bool   `json:"temporary,omitempty"`
	Resolved  string `json:"resolved,omitempty"`
}

// Progress describes how much a run has searched.
type Progress struct {
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"` // their encoded size, without compression
	Total   int64 `json:"total"` // Records plus the offsets that are left; some of these may have no record
	Matches int64 `json:"matches"`
}

// An End describes a page after its last record.
type End struct {
	Progress
	Topics   int      `json:"topics"`
	Offsets  int64    `json:"offsets"`       // that were left when the page began, with markers and the gaps of compaction
	Complete bool     `json:"complete"`      // every record down to the start of the logs was searched, also on earlier pages
	Why      string   `json:"why,omitempty"` // it is not complete
	Next     string   `json:"next,omitempty"`
	Newer    string   `json:"newer,omitempty"` // the Query.After of the next newer page, for a listing that begins before the end
	Warnings []string `json:"warnings"`
	ReadAs   string   `json:"read_as,omitempty"` // how the query's text was read, if nothing matches
}

// The kinds of errors that are caused by the query passed to Start.
var (
	ErrQuery    = errors.New("invalid query")
	ErrNotFound = errors.New("not found")
)

// A kindError wraps an error kind without repeating it in its text.
type kindError struct {
	kind error
	text string
}

func (e kindError) Error() string { return e.text }
func (e kindError) Unwrap() error { return e.kind }

func errorOf(kind error, format string, args ...any) error {
	return kindError{kind, fmt.Sprintf(format, args...)}
}

func (q *Query) check() error {
	switch {
	case slices.Contains(q.Topics, ""):
		return errorOf(ErrQuery, "the name of a topic must not be empty")
	case q.Limit < 0:
		return errorOf(ErrQuery, "the limit must not be negative")
	case q.AtTime != nil && q.AtOffset != nil:
		return errorOf(ErrQuery, "at_time cannot be used with at_offset")
	case q.Oldest && (q.AtTime != nil || q.AtOffset != nil || q.Text != "" || q.Key != nil):
		return errorOf(ErrQuery, "oldest cannot be used with q, key, at_time or at_offset")
	case q.After != "" && (q.Oldest || q.Cursor != "" || q.AtTime != nil || q.AtOffset != nil || q.Text != "" || q.Key != nil):
		return errorOf(ErrQuery, "after cannot be used with q, key, cursor, oldest, at_time or at_offset")
	case q.AtOffset != nil && (q.Partition == nil || len(q.Topics) != 1):
		return errorOf(ErrQuery, "at_offset requires one topic and a partition")
	}
	return nil
}

// A Run is one search, over the records that existed when it started. One goroutine may use it at a time.
type Run struct {
	Searcher
	query        Query
	matcher      *matcher
	partitions   []*partition // sorted by topic and number
	topics       []*topic     // sorted by name
	progress     Progress     // without Total
	reported     time.Time    // when progress was reported last
	pending      int          // the size of all pending matches
	ahead        *readAhead   // nil if there is none
	warnings     warnings
	omitted      bool   // an earlier page has left out records that no later page returns
	until        *int64 // records with a later timestamp are left out; nil for no limit
	skipped      bool   // some records after that time were not read
	older, newer string // the cursors of the records before those that Query.After selects, and after the first page

	retried     time.Duration   // the time spent on retries
	unreachable map[int32]error // by node id
}

// Start validates a query, looks up its partitions and their offsets, and returns a Run that is positioned for the
// first call of Page.
//
// Errors: ErrQuery, ErrNotFound for a topic or partition, or the error of the Metadata request.
func (s Searcher) Start(ctx context.Context, q Query) (*Run, error) {
	if err := q.check(); err != nil {
		return nil, err
	}
	position, err := parseCursor(cmp.Or(q.Cursor, q.After))
	if err != nil {
		return nil, err
	}
	r := &Run{Searcher: s, query: q, matcher: newMatcher(q.Text, q.Key), reported: time.Now(), unreachable: map[int32]error{}}
	if r.topics, err = r.listTopics(ctx, q.Topics); err != nil {
		return nil, err
	}
	if err := r.selectPartitions(position != nil); err != nil {
		return nil, err
	}
	r.findOffsets(ctx, r.partitions)
	for _, p := range r.partitions {
		p.next = p.end
	}
	switch {
	case q.After != "":
		r.seekAfter(ctx, position)
	case position != nil:
		r.resume(position)
	case q.Oldest:
		r.seekOldest(ctx)
	case q.AtTime != nil:
		r.seekTime(ctx, *q.AtTime)
	case q.AtOffset != nil:
		for _, p := range r.partitions {
			p.next = min(p.end-1, *q.AtOffset) + 1
		}
		r.markNewer()
	}
	if position == nil && len(q.Topics) == 0 && r.matcher.filters() {
		r.warnOfHiddenTopics(ctx)
	}
	return r, ctx.Err()
}

// selectPartitions sets r.partitions to the partitions that the query selects. A missing topic is an error unless
// resumed is true, which means that the search continues from a cursor.
func (r *Run) selectPartitions(resumed bool) error {
	for _, t := range r.topics {
		if t.missing() && !resumed {
			return errorOf(ErrNotFound, "topic %s does not exist", t.name)
		}
		if t.err != nil {
			r.omit(t.name, "topic %s was not searched: %v", t.name, t.err)
			continue
		}
		selected := r.partitionsOf(t)
		if len(selected) == 0 && r.query.Partition != nil && len(r.query.Topics) == 1 {
			return errorOf(ErrNotFound, "topic %s has no partition %d (it has 0-%d)", t.name, *r.query.Partition, len(t.leaders)-1)
		}
		r.partitions = append(r.partitions, selected...)
	}
	return nil
}

func (r *Run) partitionsOf(t *topic) (selected []*partition) {
	for number, leader := range t.leaders {
		if r.query.Partition == nil || int(*r.query.Partition) == number {
			selected = append(selected, newPartition(t, int32(number), leader))
		}
	}
	return selected
}

// Record returns the record at an offset of a partition, with its key, value and headers in full, as text and as base64.
//
// Errors: those of Start, ErrNotFound, or the reason why the offset cannot be read.
func (s Searcher) Record(ctx context.Context, topic string, partition int32, offset int64) (*Record, error) {
	r, err := s.Start(ctx, Query{Topics: []string{topic}, Partition: &partition, AtOffset: &offset, Limit: 1, Form: Whole})
	if err != nil {
		return nil, err
	}
	why := "it is a transaction marker, or compaction has removed the record"
	for _, p := range r.partitions {
		if offset < p.start {
			why = fmt.Sprintf("the records before offset %d were deleted", p.start)
		} else if offset >= p.end {
			why = fmt.Sprintf("the partition ends before offset %d", p.end)
		}
		p.start = max(p.start, offset)
	}
	var found *Record
	end, err := r.Page(ctx, func(e Event) error {
		if e.Record != nil {
			found = e.Record
		}
		return nil
	})
	switch {
	case found != nil || err != nil:
		return found, err
	case len(end.Warnings) > 0:
		return nil, errors.New(end.Warnings[0])
	}
	return nil, errorOf(ErrNotFound, "%s-%d has no record at offset %d: %s", topic, partition, offset, why)
}

// maxWarnings bounds the warnings of a page.
const maxWarnings = 20

// warnings contains one text for each cause.
type warnings struct {
	causes, texts []string
	more          bool // some did not fit
}

func (w *warnings) add(cause, format string, args ...any) {
	switch {
	case slices.Contains(w.causes, cause):
	case len(w.causes) == maxWarnings:
		w.more = true
	default:
		w.causes, w.texts = append(w.causes, cause), append(w.texts, fmt.Sprintf(format, args...))
	}
}

func (w *warnings) list() []string {
	list := append([]string{}, w.texts...)
	if w.more {
		list = append(list, fmt.Sprintf("there are more warnings; only the first %d are listed", maxWarnings))
	}
	return list
}

// omit adds a warning about records that the search skips permanently, once per cause, and marks the search as incomplete.
func (r *Run) omit(cause, format string, args ...any) {
	r.omitted = true
	r.warnings.add(cause, format, args...)
}
