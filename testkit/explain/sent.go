package explain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	// fetchHistoryTime is the timeout for a broker's history of fetches. A paused broker must leave time for the rest of an answer.
	fetchHistoryTime = 1500 * time.Millisecond
	// maxReaders and maxSends limit how many readers an answer has, and how many deliveries it names for each.
	maxReaders, maxSends = 100, 4
)

const ownClientID = "give each consumer its own client.id: a fetch does not name its group, so the broker can tell them apart only by that"

const askForCommitted = "read_uncommitted consumers also get aborted records, so " + library.SetReadCommitted

// Sent describes to whom the brokers have sent a record. A consumer fetches ahead, so it may not have processed it.
type Sent struct {
	Complete bool     `json:"complete"`          // the history has all fetches since the record was stored
	Unknown  string   `json:"unknown,omitempty"` // why it has not
	Readers  []SentTo `json:"readers"`
	Text     string   `json:"text,omitempty"` // what Readers leaves out
}

// A SentTo describes how often a record was sent to one group, or to one client id without a known group.
type SentTo struct {
	Group  string `json:"group,omitempty"`
	Client string `json:"client,omitempty"` // of a group, the one that was sent it last
	// State is "again", "once", "not-yet", or "never" if the reader has passed the record. The last three need a complete
	// history, and no fetch of an unknown group that may be this one. Otherwise it is "unknown".
	State string `json:"state"`
	Times int    `json:"times"` // the known deliveries
	Text  string `json:"text"`
	Do    string `json:"do,omitempty"`
	// Isolation is "read_committed" if all known deliveries were asked for with that level, and otherwise "read_uncommitted".
	Isolation string `json:"isolation,omitempty"`
	Aborted   bool   `json:"aborted,omitempty"` // the record is aborted, and was sent with read_uncommitted
}

// to returns the entry of a group, or the zero value if there is none. s may be nil.
func (s *Sent) to(group string) SentTo {
	if s != nil {
		if i := slices.IndexFunc(s.Readers, func(r SentTo) bool { return r.Group == group }); i >= 0 {
			return s.Readers[i]
		}
	}
	return SentTo{}
}

// write writes a line for each reader, and then their advice, except for given. s may be nil.
func (s *Sent) write(b *strings.Builder, given string) {
	if s == nil {
		return
	}
	var lines, advice []string
	for _, r := range s.Readers {
		lines = append(lines, r.Text)
		if r.Do != given && !slices.Contains(advice, r.Do) {
			advice = append(advice, r.Do)
		}
	}
	writeLines(b, "readers", append(lines, s.Text)...)
	writeLines(b, "do", advice...)
}

// fetchHistories holds the brokers' history of fetches for some topics, or the reason why there is none.
type fetchHistories struct {
	topics map[string]*fetching.TopicHistory
	err    error
	readAt time.Time
	since  time.Time // earlier gaps are not mentioned
	query  Query     // neither are those of the clients that it omits
}

func readFetchHistories(ctx context.Context, client *kgo.Client, topics ...string) (h fetchHistories) {
	ctx, cancel := step(ctx, fetchHistoryTime)
	defer cancel()
	h.readAt = time.Now()
	h.err = progress.Plain(withinLimit(ctx, func() (err error) {
		h.topics, err = logread.FetchHistories(ctx, client, topics...)
		return err
	}))
	return h
}

// A readership holds the readers of one partition, and the events that explain what they did.
type readership struct {
	topic     string
	partition int32
	fetches   *fetching.TopicHistory // nil if there is none
	missing   string                 // why it is not complete
	readers   []*readers.Reader
	history   *history.History
	findings  func() []*candidate // of this partition; computed on first use
}

func (h fetchHistories) of(topic string, partition int32, all *history.History) *readership {
	p := &readership{topic: topic, partition: partition, fetches: h.topics[topic], history: all}
	p.findings = sync.OnceValue(func() []*candidate {
		found, _ := h.candidates(all, p.isHere) // p.missing describes the gaps
		return found
	})
	if h.err != nil {
		p.missing = h.err.Error()
	} else {
		p.missing, p.readers = p.fetches.Missing, readers.Of(p.fetches, topic, partition, all, h.readAt)
	}
	return p
}

func (p *readership) id() history.PartitionID { return partitionID(p.topic, p.partition) }

// sent describes to whom the record at an offset of s was sent. It returns nil for a marker, and beyond the high watermark.
func (p *readership) sent(s *Stretch, offset int64) *Sent {
	b := s.holding(offset)
	if isMarker := b != nil && b.control != ""; isMarker || b == nil && offset >= s.HighWatermark {
		return nil
	}
	record := sentRecord{readership: p, offset: offset, complete: p.missing == ""}
	if b == nil || b.left != nil && !slices.Contains(b.left, offset) {
		if offset >= s.LogStart {
			return &Sent{Unknown: compactedAway, Readers: []SentTo{}, Text: "To whom it was sent is not known: " + compactedAway + "."}
		}
	} else {
		record.aborted = s.stateOf(b) == "aborted"
		if write := s.appendEvent(p.history, b); write != nil && p.fetches != nil {
			record.complete = record.complete || write.At > p.fetches.Since
		}
	}
	return record.describe()
}

const compactedAway = "the history does not show whether a fetch came before the record was removed"

// A sentRecord describes the deliveries of the record at offset.
type sentRecord struct {
	*readership
	offset            int64
	complete, aborted bool
}

func (s sentRecord) describe() *Sent {
	sent := &Sent{Complete: s.complete, Readers: []SentTo{}}
	more := 0
	for _, reader := range s.readers {
		if len(sent.Readers) == maxReaders {
			more++
		} else if to := s.to(reader); to.Group != "" || to.Times > 0 || to.State == "never" {
			sent.Readers = append(sent.Readers, to)
		}
	}
	switch {
	case !s.complete && len(sent.Readers) == 0:
		sent.Unknown, sent.Text = s.missing, "To whom it was sent is not known: "+s.missing+"."
	case !s.complete:
		sent.Unknown, sent.Text = s.missing, "Other deliveries are not known: "+s.missing+"."
	case len(sent.Readers) == 0:
		sent.Text = "It has not been sent to any consumer."
	}
	if more > 0 {
		sent.Text = strings.TrimSpace(fmt.Sprintf("%s %d more readers are not shown.", sent.Text, more))
	}
	return sent
}

func (s sentRecord) to(reader *readers.Reader) SentTo {
	sends, doubtful := readers.Containing(reader.Ranges, s.offset), readers.Containing(reader.Possible, s.offset)
	to := SentTo{Group: reader.Group, Client: reader.Client, State: "unknown", Times: len(sends)}
	certain := s.complete && len(doubtful) == 0
	n := &narrator{}
	if last := cmp.Or(history.Newest(sends), history.Newest(reader.Ranges)); last != nil {
		n.library = s.history.Libraries().OfClient(last.Client)
	}
	switch {
	case len(sends) > 0:
		to.Client = sends[len(sends)-1].Client
		s.deliveries(n, reader, sends, certain)
		s.mismatch(n, reader)
		s.passed(n, reader)
		s.isolation(n, &to, sends)
		if len(sends) > 1 {
			to.State = "again"
		} else if certain {
			to.State = "once"
		}
	case certain:
		to.State = s.notSent(n, reader)
	default:
		n.addf("Whether it was sent to %s is not known.", nameOf(reader))
	}
	if len(doubtful) > 0 {
		n.addf("A fetch of %s got it %s, and may or may not belong to this group.", clientOf(doubtful[0]), sentTime(doubtful[0], s.offset))
		if len(doubtful[0].Candidates) > 0 {
			n.advise(ownClientID)
		}
	}
	answer := n.answer()
	to.Text, to.Do = answer.Text, answer.Do
	return to
}

// deliveries adds the sentences about a record that the ranges in sends have delivered, with the cause of the newest repeat.
func (s sentRecord) deliveries(n *narrator, reader *readers.Reader, sends []*readers.Range, certain bool) {
	var each []string
	for i, r := range sends {
		if i == 0 || i > len(sends)-maxSends {
			each = append(each, recipient(reader, r)+sentTime(r, s.offset))
		}
	}
	count, list := timesInWords(len(sends)), strings.Join(each, ", and again ")
	if !certain {
		count = "at least " + count
	}
	if len(each) < len(sends) {
		list = "among others " + list
	}
	last := sends[len(sends)-1]
	if reader.Group == "" {
		n.addf("Sent to %s %s, %s. That client has no group, or its group is not known.", clientName(last), count, list)
	} else {
		n.addf("Sent to %s %s: %s.", nameOf(reader), count, list)
	}
	if len(sends) > 1 {
		if before := sends[len(sends)-2]; reader.Group != "" || before.SameConnection(last) {
			why, _ := s.judgeRepeat(readers.Finding{First: s.offset, End: s.offset + 1, Before: before, After: last})
			n.addf("%s.", why.sentence())
			n.advise(why.do)
		}
	}
}

// recipient returns the words that precede the time of a delivery. Only a group can have several client ids.
func recipient(reader *readers.Reader, r *readers.Range) string {
	if reader.Group == "" {
		return ""
	}
	return "to " + clientOf(r) + " "
}

// clientName is like clientOf, but says that the name is that of a client.
func clientName(r *readers.Range) string {
	if r.Client == "" {
		return clientOf(r)
	}
	return "client " + r.Client
}

// mismatch adds sentences about a record that the group has passed after an abort, or has covered twice, and replaces the advice.
func (s sentRecord) mismatch(n *narrator, reader *readers.Reader) {
	if s.aborted || len(s.workOf(reader.Group)) == 0 {
		return
	}
	for _, c := range s.findings() {
		if c.reader.Group != reader.Group || s.offset < c.First || s.offset >= c.End {
			continue
		}
		switch c.problem {
		case InputPassed:
			n.addf("It is among the records that were not fetched again after an abort: %s.", c.why.text)
		case InputRepeated:
			n.addf("It was covered by two committed transactions: %s.", c.why.text)
		default:
			continue
		}
		n.do = c.why.do
		return
	}
}

// passed adds a sentence about a record that the group has passed without a commit, and replaces the advice.
func (s sentRecord) passed(n *narrator, reader *readers.Reader) {
	if f, isPassed := s.passedAt(reader, s.offset); isPassed {
		why := whyBeganAgain(f)
		n.addf("The group then passed it without a commit: %s.", why.text)
		n.do = why.do
	}
}

// isolation sets the isolation level of to. For an aborted record, it adds a sentence on that level, and replaces the advice.
func (s sentRecord) isolation(n *narrator, to *SentTo, sends []*readers.Range) {
	uncommitted := slices.IndexFunc(sends, func(r *readers.Range) bool { return !r.Committed })
	if sends[0].Share && !s.aborted {
		return // the group has the setting, not the fetch
	}
	if to.Isolation = "read_committed"; uncommitted >= 0 {
		to.Isolation, to.Aborted = "read_uncommitted", s.aborted
	}
	switch {
	case to.Aborted && sends[0].Share:
		n.addf("The record is aborted.")
		n.do = "set share.isolation.level=read_committed for the group"
	case to.Aborted:
		n.addf("The record is aborted, but %s asked for read_uncommitted, which includes aborted records.", clientOf(sends[uncommitted]))
		n.do = askForCommitted
	case s.aborted:
		n.addf("The client asked for read_committed, so its library should discard this aborted record.")
		if n.do = ""; n.library.DeliversAborted() { // see docs/results/clients.md
			n.addf("But %s can deliver aborted records even with that setting.", n.library)
		}
	}
}

// notSent adds the sentence about a reader that was certainly not sent the record, and returns its SentTo.State.
func (s sentRecord) notSent(n *narrator, reader *readers.Reader) (state string) {
	for _, skip := range reader.Skips() {
		if skip.First <= s.offset && s.offset < skip.End {
			why := s.whySkipped(skip)
			n.addf("Never sent to %s: %s.", nameOf(reader), why.text)
			n.advise(why.do)
			return "never"
		}
	}
	switch position := reader.Position(); {
	case position > s.offset && reader.Ranges[0].First > s.offset:
		n.addf("Never sent to %s: it began at offset %d.", nameOf(reader), reader.Ranges[0].First)
	case position > s.offset:
		n.addf("Never sent to %s: it has gone on to offset %d.", nameOf(reader), position)
	case reader.Committed > s.offset:
		n.addf("Never sent to %s: its committed offset is already %d.", nameOf(reader), reader.Committed)
		n.advise(moveBack)
	default:
		n.addf("Not sent to %s yet.", nameOf(reader))
		return "not-yet"
	}
	return "never"
}

func nameOf(r *readers.Reader) string {
	switch {
	case r.IsShare():
		return "share group " + r.Group
	case r.Group != "":
		return "group " + r.Group
	}
	return "a consumer without a known group (" + clientOf(r.Ranges[0]) + ")"
}

func clientOf(r *readers.Range) string { return cmp.Or(r.Client, "a client without an id") }

// sentTime returns a phrase such as "at 10:02:11 UTC". The history keeps only bounds for the older offsets of a long range.
func sentTime(r *readers.Range, offset int64) string {
	span := r.SentAt(offset)
	from, to := timeAt(time.Unix(0, span.From)), timeAt(time.Unix(0, span.To))
	if from == to {
		return "at " + from
	}
	return "between " + from + " and " + to
}

func timesInWords(n int) string {
	switch n {
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}
