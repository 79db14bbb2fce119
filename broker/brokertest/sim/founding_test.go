//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

const (
	founders      = 3
	foundingSteps = 30
	// foundingEvery is the distance between the seeds that also run a founding trial.
	foundingEvery = 2

	foundingRecords = "records acknowledged in trials of the founding"
	emptyMajorities = "times that two empty voters ran for 10 s without the one with the data"
)

// A foundingTrial starts, stops, wipes and isolates three voters in any order, beginning with empty disks. Once a record was
// acknowledged, it only spares the last disk on which a broker has finished a start.
type foundingTrial struct {
	*outcome
	cluster  *brokertest.Cluster
	operator *operator
	random   *rand.Rand
	logger   *slog.Logger
	voters   []*voter
	topics   int
	founding string // of the first broker that acknowledged a record
}

type voter struct {
	*machine
	runs       bool // it may still be starting
	hasCluster bool // it has finished a start on its present disk
}

func (v *voter) run(ctx context.Context) {
	v.start(ctx)
	v.runs = true
}

func (v *voter) kill() {
	v.logger.Info("kill")
	v.crash(vfs.Killed, 0)
	v.runs = false
}

func (v *voter) replaceDisk() {
	v.kill()
	v.logger.Info("wipe")
	v.wipe()
	v.hasCluster = false
}

// runFoundingTrial adds the anomalies and counts of a foundingTrial to o. It writes the log to out.
func (o *outcome) runFoundingTrial(t *testing.T, out io.Writer) {
	synctest.Test(t, func(t *testing.T) {
		f := newFoundingTrial(t, o, slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: logLevel})))
		defer f.operator.close()
		f.logger.Info("the trial of the founding begins")
		for range foundingSteps {
			f.step(t.Context(), f.voters[f.random.IntN(founders)])
			f.pause()
			for _, v := range f.voters {
				f.logger.Info("write", "node", v.node, "error", f.write(t.Context(), v))
			}
		}
		f.recoverAll(t.Context())
		for _, v := range f.voters {
			v.kill()
		}
	})
}

func newFoundingTrial(t *testing.T, o *outcome, logger *slog.Logger) *foundingTrial {
	c := brokertest.StartCluster(t, founders, brokertest.Options{Logger: logger})
	operator, err := newOperator(c.Addresses(), c.Network, 0)
	if err != nil {
		t.Fatal(err)
	}
	f := &foundingTrial{outcome: o, cluster: c, operator: operator, random: rand.New(rand.NewPCG(o.plan.seed, founders))}
	f.logger = logger.With("by", "nemesis")
	for node := range int32(founders) {
		v := &voter{machine: newMachine(c, node+1, nil, f.logger)}
		v.replaceDisk()
		f.voters = append(f.voters, v)
	}
	return f
}

// step does one random thing to v, or leaves it with the only copy of the cluster.
func (f *foundingTrial) step(ctx context.Context, v *voter) {
	switch draw := f.random.IntN(9); {
	case !v.runs && draw < 6:
		v.run(ctx)
	case draw == 0:
		v.logger.Info("isolate")
		for _, other := range f.voters {
			f.cluster.Network.Cut(brokertest.HostName(v.node), brokertest.HostName(other.node))
			f.cluster.Network.Cut(brokertest.HostName(other.node), brokertest.HostName(v.node))
		}
	case draw < 4:
		f.logger.Info("heal")
		f.cluster.Network.HealAll()
	case draw == 4:
		v.logger.Info("stop", "error", v.shutDown())
		v.runs = false
	case draw == 5:
		v.kill()
	case draw == 6 && v.hasCluster: // single steps rarely get here
		v.kill()
		for _, other := range f.voters {
			if other != v {
				other.replaceDisk()
				other.run(ctx)
			}
		}
	case f.founding == "" || f.count(func(other *voter) bool { return other != v && other.hasCluster }) > 0:
		v.replaceDisk()
	}
}

func (f *foundingTrial) count(is func(*voter) bool) (n int) {
	for _, v := range f.voters {
		if is(v) {
			n++
		}
	}
	return n
}

// pause lets a time pass that is within a start, within an election, or beyond both.
func (f *foundingTrial) pause() {
	limits := []time.Duration{20 * time.Millisecond, time.Second, 30 * time.Second}
	length := time.Duration(f.random.Int64N(int64(limits[f.random.IntN(len(limits))])))
	synctest.Sleep(length)
	empty, down := f.count(func(v *voter) bool { return v.runs && !v.hasCluster }), f.count(func(v *voter) bool { return !v.runs })
	if f.founding != "" && empty == 2 && down == 1 && length > 10*time.Second {
		f.counts[emptyMajorities]++
	}
}

// write creates a topic on v, and sends it a record. It adds an anomaly if another cluster than before acknowledges that.
func (f *foundingTrial) write(ctx context.Context, v *voter) error {
	if v.server() == nil {
		return errors.New("the broker has not started")
	}
	v.hasCluster = true
	f.topics++
	p := partition{topic: fmt.Sprint("founding-", f.topics)}
	if err := f.operator.create(ctx, v.node, p, []int32{v.node}); err != nil {
		return err
	}
	batch := record.NewBuilder(record.NoProducer())
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli()})
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.Topics = -1, []kmsg.ProduceRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}},
	}
	resp, err := ask[*kmsg.ProduceResponse](ctx, f.operator, v.node, req)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); err != nil {
		return err
	}
	f.counts[foundingRecords]++
	founding, err := foundingOn(f.cluster.Faults(v.node))
	f.anomalies = append(f.anomalies, f.acknowledgedBy(v.node, founding, err)...)
	return nil
}

// acknowledgedBy returns an anomaly unless node has the founding of the first broker that acknowledged a record.
func (f *foundingTrial) acknowledgedBy(node int32, founding string, unread error) []verify.Anomaly {
	switch {
	case unread != nil:
		return []verify.Anomaly{anomaly("broken", "read the founding of node %d: %v", node, unread)}
	case f.founding == "":
		f.founding = founding
	case founding != f.founding:
		return []verify.Anomaly{anomaly("second-cluster", "node %d acknowledged a record for the founding %s, after one of %s",
			node, founding, f.founding)}
	}
	return nil
}

// foundingOn returns the time and the checksum of the first batch in a disk's metadata log.
func foundingOn(disk vfs.FS) (string, error) {
	directory := replication.PartitionID{TopicID: cluster.MetadataTopicID}.String()
	file, err := disk.OpenFile(filepath.Join(dataDirectory, directory, fmt.Sprintf("%020d.log", 0)), os.O_RDONLY, 0)
	if err != nil {
		return "", err
	}
	header := make(record.Batch, record.HeaderSize)
	_, err = file.ReadAt(header, 0)
	return fmt.Sprintf("%08x at %d", header.CRC(), header.MaxTimestamp()), errors.Join(err, file.Close())
}

// recoverAll ends all faults, and adds an anomaly for each broker that then acknowledges no record.
func (f *foundingTrial) recoverAll(ctx context.Context) {
	f.cluster.Network.HealAll()
	for _, v := range f.voters {
		if !v.runs {
			v.run(ctx)
		}
	}
	deadline := time.Now().Add(2 * time.Minute)
	for _, v := range f.voters {
		err := f.write(ctx, v)
		for ; err != nil && time.Now().Before(deadline); err = f.write(ctx, v) {
			time.Sleep(time.Second)
		}
		if err != nil {
			f.anomalies = append(f.anomalies, anomaly("stuck", "after the trial of the founding, node %d takes no record: %v", v.node, err))
		}
	}
}

func TestARecordOfAnotherFoundingIsAnAnomaly(t *testing.T) {
	f := new(foundingTrial)
	for _, c := range []struct {
		founding string
		unread   error
		want     string
	}{{"a", nil, ""}, {"a", nil, ""}, {"b", nil, "second-cluster"}, {"a", os.ErrNotExist, "broken"}} {
		if got := namesOf(f.acknowledgedBy(1, c.founding, c.unread)); got != c.want {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}
