package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A Question identifies a record, a group, an event or a request to explain.
type Question struct {
	text      string
	group     string
	topic     string // "" unless it is a record
	partition int32
	offset    int64
	request   bool
	events    []uint64 // their numbers
}

// ParseQuestion parses "orders:0@6" or "orders-0@6" (the record at offset 6 of orders-0), "event:24" (the event with this number),
// "request:23,24" (the request that these events belong to) or "group:billing" (what this group is waiting for).
func ParseQuestion(text string) (Question, error) {
	q := Question{text: text}
	group, isGroup := strings.CutPrefix(text, "group:")
	if isRecord := strings.Trim(group, "0123456789") == "@"; isGroup && group != "" && !isRecord {
		q.group = group
		return q, nil
	}
	if place, offset, ok := strings.CutLast(text, "@"); ok {
		topic, partition, named := strings.CutLast(place, ":")
		if !named {
			topic, partition, named = strings.CutLast(place, "-")
		}
		p, notPartition := strconv.ParseInt(partition, 10, 32)
		o, notOffset := strconv.ParseInt(offset, 10, 64)
		if !named || topic == "" || notPartition != nil || notOffset != nil || p < 0 || o < 0 {
			return q, fmt.Errorf("name a record as TOPIC:PARTITION@OFFSET, such as orders:0@6, not %q", text)
		}
		q.topic, q.partition, q.offset = topic, int32(p), o
		return q, nil
	}
	kind, numbers, _ := strings.Cut(text, ":")
	q.request = kind == "request"
	for number := range strings.SplitSeq(numbers, ",") {
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil || kind != "event" && !q.request || kind == "event" && len(q.events) > 0 {
			return q, fmt.Errorf("ask about TOPIC:PARTITION@OFFSET, such as orders:0@6, or about event:NUMBER, not %q", text)
		}
		q.events = append(q.events, n)
	}
	return q, nil
}

// Ask returns one answer for each question, in order, from the brokers' logs and their events. all holds the events,
// oldest first, and may be empty. An answer that could not be found has its Error set.
func Ask(ctx context.Context, client *kgo.Client, all []event.Event, questions []Question) []Answer {
	h := history.New(all)
	answers := make([]Answer, len(questions))
	note := func(i int, a Answer, err error) {
		a.About = questions[i].text
		if err != nil {
			a.Error = apiname.InErrorText(err.Error())
		}
		answers[i] = a
	}
	var records []int
	for i := range questions {
		switch q := &questions[i]; {
		case q.topic != "":
			records = append(records, i)
		case q.group != "":
			a, err := answerAboutGroup(ctx, client, h, q.group)
			note(i, a, err)
		default:
			a, err := q.answerFromEvents(h)
			note(i, a, err)
		}
	}
	slices.SortFunc(records, func(i, j int) int {
		a, b := &questions[i], &questions[j]
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
	})
	var starts shareStarts
	var histories fetchHistories
	if len(records) > 0 {
		starts = findShareStarts(ctx, client)
		histories = readFetchHistories(ctx, client, topicsOf(questions)...)
	}
	audits := map[string]*Audit{} // by topic
	for len(records) > 0 {        // nearby records are answered from one stretch
		n := 1
		for n < len(records) && questions[records[n]].near(&questions[records[n-1]]) {
			n++
		}
		first, last := &questions[records[0]], &questions[records[n-1]]
		since := h.SinceCreated(partitionID(first.topic, first.partition))
		stretch, err := ReadStretch(ctx, client, first.topic, first.partition, first.offset, last.offset)
		if err != nil && !since.IsEmpty() && !errors.As(err, new(noSuchError)) {
			stretch, err = stretchOfEvents(since, first.topic, first.partition), nil
		}
		readers := histories.of(first.topic, first.partition, since)
		if err == nil {
			if stretch.audit = audits[first.topic]; stretch.audit == nil {
				stretch.check(ctx, client, h)
				audits[first.topic] = stretch.audit
			}
		}
		for _, i := range records[:n] {
			if err != nil {
				note(i, Answer{}, err)
				continue
			}
			stretch.shares = starts.of(first.topic, first.partition)
			stretch.sent = readers.sent(stretch, questions[i].offset)
			a, failed := stretch.Record(since, questions[i].offset)
			a.Sent = stretch.sent
			note(i, a, failed)
		}
		records = records[n:]
	}
	return answers
}

func topicsOf(questions []Question) (topics []string) {
	for _, q := range questions {
		if q.topic != "" && !slices.Contains(topics, q.topic) {
			topics = append(topics, q.topic)
		}
	}
	return topics
}

// near reports whether q's record is in the same partition as that of before, and at most searchOffsets after it, so
// that one read of the log can cover both.
func (q *Question) near(before *Question) bool {
	return q.topic == before.topic && q.partition == before.partition && q.offset-before.offset <= searchOffsets
}

// answerFromEvents answers a question about an event or a request from the events alone. It fails if h has none of
// the question's events.
func (q *Question) answerFromEvents(h *history.History) (Answer, error) {
	var events []*history.Event
	for _, n := range q.events {
		if e := h.Numbered(n); e != nil {
			events = append(events, e)
		}
	}
	slices.SortFunc(events, (*history.Event).Compare)
	switch {
	case len(events) == 0:
		return Answer{}, fmt.Errorf("the brokers do not have event %d", q.events[0])
	case q.request:
		return explainRequest(h, events), nil
	}
	return explainEvent(h, events[0]), nil
}
