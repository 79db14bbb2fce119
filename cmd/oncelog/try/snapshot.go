package try

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/protocol/textfile"
)

const (
	// SnapshotFile is the name of the snapshot, which exists for runs that broke a guarantee.
	SnapshotFile = "snapshot.json.gz"
	// snapshotTime limits the time for querying the brokers' state.
	snapshotTime = 5 * time.Second
	// maxSnapshot bounds a snapshot that is read.
	maxSnapshot = 64 << 20
	// maxExplained limits the number of explained batches; the newest are kept.
	maxExplained = 200
)

// A snapshot is the state of the brokers at the end of a run: everything that the console's page shows and that is not
// in the run's other files.
type snapshot struct {
	Began   time.Time                        `json:"began"` // Line.Ms counts from here
	State   *console.State                   `json:"state,omitempty"`
	Why     []explain.Answer                 `json:"why,omitempty"`     // about batches
	Doubled map[string]map[string][]location `json:"doubled,omitempty"` // by output topic and key: where the results of a record are
	Problem string                           `json:"problem,omitempty"` // why the snapshot is incomplete
}

// A location is the position of a record in a topic.
type location struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// A batch identifies a record batch in a snapshot.
type batch struct {
	topic string
	at    location // of its first record
}

// String returns the batch's name on the page, such as "receipts-0/9".
func (b batch) String() string { return fmt.Sprintf("%s-%d/%d", b.topic, b.at.Partition, b.at.Offset) }

// question returns the query, such as "receipts:0@9", with which the page looks up the batch's explanation.
func (b batch) question() string {
	return fmt.Sprintf("%s:%d@%d", b.topic, b.at.Partition, b.at.Offset)
}

// batches iterates over the snapshot's batches, each with the offset of its last record. It skips internal topics.
func (s *snapshot) batches(yield func(batch, int64) bool) {
	for _, t := range s.State.Topics {
		for _, p := range t.Partitions {
			for _, b := range p.Batches {
				if !t.Internal && !yield(batch{t.Name, location{p.Partition, b.Base}}, b.Last) {
					return
				}
			}
		}
	}
}

// saveSnapshot writes the brokers' state to the run's directory if the run broke a guarantee. The verdict does not
// depend on it, so a failure to query the brokers is only recorded in the snapshot.
func (t *trial) saveSnapshot(ctx context.Context, r *Run, yields []Yield) error {
	s := snapshot{Began: t.cluster.traffic.began, Doubled: map[string]map[string][]location{}}
	for _, wrong := range r.Effects {
		y := yields[slices.IndexFunc(yields, func(y Yield) bool { return y.Effect == wrong.Effect })]
		s.Doubled[y.Effect] = map[string][]location{}
		for _, key := range wrong.Doubled {
			if at := y.stored[key]; at != nil { // otherwise the output is not a topic
				s.Doubled[y.Effect][key] = at
			}
		}
	}
	if r.Outcome != Broken {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, snapshotTime)
	defer cancel()
	if err := s.collect(ctx, t.cluster); err != nil {
		s.Problem = err.Error()
	}
	s.hide(t.settings.secrets)
	return s.write(filepath.Join(t.dir, SnapshotFile))
}

// collect fills the snapshot with the cluster's console state, and with the explanations of its newest batches.
func (s *snapshot) collect(ctx context.Context, c *cluster) (err error) {
	client := append(asBroker(c.login), kgo.SeedBrokers(c.seeds...))
	server := console.New(console.Config{Client: client, Software: "oncelog", Events: c.events})
	defer server.Close()
	if s.State, err = server.State(ctx); err != nil {
		return err
	}
	var questions []explain.Question
	for b := range s.batches {
		q, err := explain.ParseQuestion(b.question())
		if err != nil {
			return err
		}
		questions = append(questions, q)
	}
	s.Why = explain.Ask(ctx, c.plain, c.allEvents(), questions[max(len(questions)-maxExplained, 0):])
	return nil
}

// hide masks the passwords in the snapshot's explanations and record values, such as the error in a dead letter.
func (s *snapshot) hide(all secrets) {
	for i := range s.Why {
		s.Why[i].Text = all.hide(s.Why[i].Text)
	}
	if s.State == nil {
		return
	}
	for _, t := range s.State.Topics {
		for _, p := range t.Partitions {
			for _, b := range p.Batches {
				for i := range b.Records {
					b.Records[i].Value = all.hide(b.Records[i].Value)
				}
			}
		}
	}
}

func (s *snapshot) write(file string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	packed := gzip.NewWriter(f)
	return errors.Join(json.NewEncoder(packed).Encode(s), packed.Close(), f.Close())
}

func readSnapshot(name string) (*snapshot, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	packed, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s := new(snapshot)
	if err := textfile.DecodeDocument(packed, maxSnapshot, s); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}
