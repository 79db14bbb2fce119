//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/internal/deadletter"
	"github.com/oncelog/oncelog/conformance/sharegroup"
	"github.com/oncelog/oncelog/conformance/verify"
)

const (
	letterTopic    = "dlq.sim"
	sharedGroup    = "sim-shared" // the share group of package verify
	writtenLetters = "dead letters"
)

// A letterJudge compares the dead-letter topic of the share group with the history.
type letterJudge struct {
	options  []kgo.Opt
	recorder *verify.Recorder
	counts   counts
}

// newLetterJudge creates a dead-letter topic, configures the share group to use it, and returns a checker for that topic.
func (n *nemesis) newLetterJudge(ctx context.Context, options []kgo.Opt) (*letterJudge, error) {
	if err := createTopic(ctx, letterTopic, map[string]string{"errors.deadletterqueue.group.enable": "true"}, options); err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return &letterJudge{options, n.recorder, n.counts}, sharegroup.Configure(ctx, client, sharedGroup, map[string]string{
		"errors.deadletterqueue.topic.name": letterTopic, "errors.deadletterqueue.copy.record.enable": "true",
	})
}

func (*letterJudge) run(context.Context) error { return nil } // the brokers write the topic

// judge reads the dead-letter topic, and returns an anomaly for each dead letter that is missing or unjustified
// according to the clients' recorded history. The share group must have no lag.
func (j *letterJudge) judge(ctx context.Context) ([]verify.Anomaly, error) {
	_, records, err := readAgain(ctx, letterTopic, kgo.ReadUncommitted(), j.options)
	if err != nil {
		return nil, err
	}
	var letters []letter
	for _, r := range records {
		letters = append(letters, letterOf(r))
	}
	j.counts[writtenLetters] += len(letters)
	return checkLetters(j.recorder.History(), letters), nil
}

// A letter is a record of the dead-letter topic.
type letter struct {
	place, value string
	rejected     bool
	deliveries   string
}

func letterOf(r *kgo.Record) letter {
	h := map[string]string{}
	for _, one := range r.Headers {
		h[one.Key] = string(one.Value)
	}
	return letter{
		place: h[deadletter.TopicHeader] + "-" + h[deadletter.PartitionHeader] + "@" + h[deadletter.OffsetHeader], value: string(r.Value),
		rejected: h[deadletter.MessageHeader] == "Offset rejected by client.", deliveries: h[deadletter.DeliveriesHeader],
	}
}

// A sharedRecord is a committed record of a topic that the share group reads.
type sharedRecord struct {
	value     string
	limit     string          // the delivery limit
	asked     map[string]bool // the acknowledgements that workers have sent
	hasLetter bool
}

// checkLetters compares a share group's dead letters with its clients' history, and returns the violations of two
// rules. Each record that no member has tried to accept must have a dead letter. Each dead letter must match a
// committed record with the same value, which a member has rejected or which has reached the delivery limit.
func checkLetters(history verify.History, letters []letter) (found []verify.Anomaly) {
	records := sharedRecords(history)
	for _, l := range letters {
		r := records[l.place]
		if r == nil || r.value != l.value || l.rejected && !r.asked["reject"] || !l.rejected && l.deliveries != r.limit {
			found = append(found, anomaly("dead-letter-phantom", "%s has %+v, but the record is %+v", letterTopic, l, r))
			continue
		}
		r.hasLetter = true
	}
	for place, r := range records {
		if !r.hasLetter && !r.asked["accept"] {
			found = append(found, anomaly("dead-letter-lost", "%s was given up, and is not in %s: %+v", place, letterTopic, *r))
		}
	}
	return found
}

// sharedRecords returns the committed records of the share group's topics in history, with the acknowledgements sent
// for each, keyed by "topic-partition@offset".
func sharedRecords(history verify.History) map[string]*sharedRecord {
	placeOf := func(e *verify.Event) string { return fmt.Sprintf("%s-%d@%d", e.Topic, e.Partition, e.Offset) }
	limits, records := map[string]int32{}, map[string]*sharedRecord{}
	for i := range history {
		switch e := &history[i]; {
		case e.Kind == verify.Sharing:
			limits[e.Topic] = e.Deliveries
		case e.Kind == verify.View && !e.Control && limits[e.Topic] > 0:
			records[placeOf(e)] = &sharedRecord{value: e.Value, limit: fmt.Sprint(limits[e.Topic]), asked: map[string]bool{}}
		}
	}
	for i := range history {
		e := &history[i]
		if e.Kind != verify.Acknowledge {
			continue
		}
		if r := records[placeOf(e)]; r != nil {
			r.asked[e.Type] = true
		}
	}
	return records
}

func TestLetterJudgeFindsLostAndPhantomLetters(t *testing.T) {
	rejected, atLimit := letter{"t-0@0", "a", true, "1"}, letter{"t-0@0", "a", false, "5"}
	for _, c := range []struct {
		ack     string
		letters []letter
		want    string
	}{
		{"accept", nil, ""},
		{"reject", []letter{rejected, rejected}, ""},
		{"release", []letter{atLimit}, ""},
		{"reject", nil, "dead-letter-lost"},
		{"release", nil, "dead-letter-lost"},
		{"accept", []letter{rejected}, "dead-letter-phantom"},
		{"accept", []letter{{"t-0@0", "a", false, "2"}}, "dead-letter-phantom"},
		{"reject", []letter{rejected, {"t-0@0", "b", true, "1"}}, "dead-letter-phantom"},
		{"reject", []letter{rejected, {"t-0@1", "a", true, "1"}}, "dead-letter-phantom"},
	} {
		history := verify.History{
			{Kind: verify.Sharing, Topic: "t", Deliveries: 5},
			{Kind: verify.Acknowledge, Topic: "t", Type: c.ack},
			{Kind: verify.View, Topic: "t", Value: "a"},
		}
		if got := namesOf(checkLetters(history, c.letters)); got != c.want {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}
