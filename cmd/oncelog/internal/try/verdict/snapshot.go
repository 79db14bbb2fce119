package verdict

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A Snapshot is the state of the brokers at the end of a run: everything that the console's page shows and that is not
// in the run's other files.
type Snapshot struct {
	Began   time.Time                              `json:"began"` // Line.Ms counts from here
	State   *console.State                         `json:"state,omitempty"`
	Why     []explain.Answer                       `json:"why,omitempty"`     // about batches
	Doubled map[string]map[string][]story.Location `json:"doubled,omitempty"` // by output topic and key: where the results of a record are
	Problem string                                 `json:"problem,omitempty"` // why the snapshot is incomplete

	// Usual has the number of results that each key of Doubled has without a failure, if the run has its own input.
	Usual map[string]map[string]int `json:"usual,omitempty"`
}

// A Batch identifies a record batch in a snapshot.
type Batch struct {
	Topic string
	At    story.Location // of its first record
}

// String returns the batch's name on the page, such as "receipts-0/9".
func (b Batch) String() string { return fmt.Sprintf("%s-%d/%d", b.Topic, b.At.Partition, b.At.Offset) }

// Question returns the query, such as "receipts:0@9", with which the page looks up the batch's explanation.
func (b Batch) Question() string {
	return fmt.Sprintf("%s:%d@%d", b.Topic, b.At.Partition, b.At.Offset)
}

// Batches iterates over the snapshot's batches, each with the offset of its last record. It skips internal topics.
func (s *Snapshot) Batches(yield func(Batch, int64) bool) {
	for _, t := range s.State.Topics {
		for _, p := range t.Partitions {
			for _, b := range p.Batches {
				if !t.Internal && !yield(Batch{t.Name, story.Location{Partition: p.Partition, Offset: b.Base}}, b.Last) {
					return
				}
			}
		}
	}
}

// Hide masks the passwords in the snapshot's explanations and record values, such as the error in a dead letter.
func (s *Snapshot) Hide(all config.Secrets) {
	for i := range s.Why {
		s.Why[i].Text = all.Hide(s.Why[i].Text)
	}
	if s.State == nil {
		return
	}
	for _, t := range s.State.Topics {
		for _, p := range t.Partitions {
			for _, b := range p.Batches {
				for i := range b.Records {
					b.Records[i].Value = all.Hide(b.Records[i].Value)
				}
			}
		}
	}
}

// Write stores the snapshot in file.
func (s *Snapshot) Write(file string) error { return writePacked(file, s) }

// maxObserved limits the input bytes of a run whose observation is stored.
const maxObserved = 256 << 10

// SaveObservation stores e in the directory of its run, unless its input is large.
func SaveObservation(dir string, e *judge.Observation) error {
	size := 0
	for _, r := range e.Input {
		size += len(r.Key) + len(r.Value)
	}
	if size > maxObserved {
		return nil
	}
	return writePacked(filepath.Join(dir, ObservationFile), e)
}

func writePacked(file string, value any) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	packed := gzip.NewWriter(f)
	return errors.Join(json.NewEncoder(packed).Encode(value), packed.Close(), f.Close())
}

// ReadSnapshot reads a file that Snapshot.Write has written.
func ReadSnapshot(name string) (*Snapshot, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	packed, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s := new(Snapshot)
	if err := textfile.DecodeDocument(packed, maxSnapshot, s); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// maxSnapshot bounds a snapshot that is read.
const maxSnapshot = 64 << 20
