//go:build synctests

package sim_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	foundingSteps = 30
	// foundingEvery is the distance between the seeds that also run a founding trial.
	foundingEvery = 2
	// maxNode is the highest id that a trial gives to a broker, and missingNode an id that it never gives.
	maxNode     = 8
	missingNode = 9

	foundingRecords    = "records acknowledged in trials of the founding"
	emptyMajorities    = "times that an empty majority of the voters ran for 4 s without a broker with the data"
	replacedFounders   = "founders that another broker replaced"
	longLists          = "empty voters that started with a list that was too long"
	shortLists         = "empty voters that started with a list that was too short"
	guardedFoundings   = "times that all founders were wiped beside a running broker with the data"
	copiedMetadata     = "clusters that needed a copy of the metadata by hand"
	unguardedFoundings = "trials that ended because no broker with the data could reach the empty founders"
)

// A foundingTrial starts, stops, wipes and isolates the brokers of a cluster in any order, beginning with empty disks. Once a
// record was acknowledged, it spares only the disks that canWipe names. It changes the set of brokers only while all are well.
type foundingTrial struct {
	*outcome
	t        *testing.T
	network  *memnet.Network
	operator *operator
	random   *rand.Rand
	logger   *slog.Logger
	delay    time.Duration // of each link
	replaces bool          // it may remove brokers
	hosts    []*host       // the present members, sorted by node id
	lastNode int32
	topics   int
	founding string // of the first broker that acknowledged a record
}

// runFoundingTrial adds the anomalies and counts of a foundingTrial to o. It writes the log to out.
func (o *outcome) runFoundingTrial(t *testing.T, out io.Writer) {
	synctest.Test(t, func(t *testing.T) {
		f := newFoundingTrial(t, o, slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: logLevel})))
		defer f.operator.close()
		defer f.killAll()
		f.logger.Info("the trial of the founding begins", "founders", len(f.hosts), "delay", f.delay)
		ctx, before := t.Context(), len(o.anomalies)
		for range foundingSteps {
			f.step(ctx, f.anyOf(f.hosts))
			f.dropGuardians()
			f.pause()
			if !f.checkLogs() || len(o.anomalies) > before {
				return
			}
			for _, h := range f.hosts {
				h.logger.Info("write", "error", f.write(ctx, h))
			}
		}
		f.settle(ctx)
		f.checkLogs()
	})
}

func newFoundingTrial(t *testing.T, o *outcome, logger *slog.Logger) *foundingTrial {
	f := &foundingTrial{outcome: o, t: t, network: memnet.New(), random: rand.New(rand.NewPCG(o.plan.seed, 3)), logger: logger}
	var addresses []string
	for node := range int32(maxNode) {
		addresses = append(addresses, clientAddress(node+1))
	}
	var err error
	f.operator, err = newOperator(addresses, f.network, 0)
	if err != nil {
		t.Fatal(err)
	}
	f.delay = []time.Duration{0, 2 * time.Millisecond, 20 * time.Millisecond}[f.random.IntN(3)]
	f.replaces = f.random.IntN(2) == 0
	f.heal()
	founders := []int32{1, 2, 3, 4, 5}[:[]int{1, 2, 2, 3, 3, 3, 5}[f.random.IntN(7)]]
	for range founders {
		f.addHost(founders).isVoter = true
	}
	return f
}

func (f *foundingTrial) addHost(quorum []int32) *host {
	f.lastNode++
	h := &host{node: f.lastNode, network: f.network, logger: f.logger.With("node", f.lastNode), disk: vfs.NewMem(), quorum: quorum}
	f.hosts = append(f.hosts, h)
	return h
}

func (f *foundingTrial) anyOf(hosts []*host) *host { return hosts[f.random.IntN(len(hosts))] }

func (f *foundingTrial) where(is func(*host) bool) []*host {
	return slices.DeleteFunc(slices.Clone(f.hosts), func(h *host) bool { return !is(h) })
}

// step does one random thing to h, or to the brokers beside it.
func (f *foundingTrial) step(ctx context.Context, h *host) {
	switch draw := f.random.IntN(14); {
	case !h.runs && draw < 10:
		f.start(ctx, h, f.drawList(h))
	case draw == 0:
		f.isolate(h)
	case draw < 3:
		f.heal()
	case draw < 5:
		h.end(draw == 3)
	case draw < 7 && f.founding != "" && f.replaces && f.lastNode < maxNode:
		f.grow(ctx, draw == 6 || len(f.hosts) > 2)
	case draw < 9 && f.founding != "" && !f.replaces && len(f.hosts) == len(f.hosts[0].quorum):
		f.grow(ctx, false)
	case draw < 10 && h.hasCluster: // single steps rarely get here
		later := f.where(func(other *host) bool { return other.hasCluster && !other.isFounder() })
		f.wipeFoundersBeside(ctx, f.anyOf(append(later, h)))
	case f.canWipe(h):
		f.wipe(h)
		if draw%2 == 0 {
			f.start(ctx, h, f.drawList(h))
		}
	}
}

// drawList returns the list with which h starts. That of an empty founder is sometimes wrong. A list that is too short needs an
// existing cluster, because it would otherwise be a right one for another cluster.
func (f *foundingTrial) drawList(h *host) []int32 {
	if h.hasCluster || !slices.Contains(h.quorum, h.node) {
		return h.quorum
	}
	switch draw := f.random.IntN(8); {
	case draw == 0 && f.founding == "", draw < 2 && f.founding != "":
		f.counts[longLists]++
		return append(slices.Clone(h.quorum), missingNode)
	case draw < 4 && f.founding != "" && len(h.quorum) > 1:
		f.counts[shortLists]++
		others := slices.DeleteFunc(slices.Clone(h.quorum), func(node int32) bool { return node == h.node })
		return append(others[:f.random.IntN(len(others))], h.node)
	}
	return h.quorum
}

func (f *foundingTrial) start(ctx context.Context, h *host, list []int32) {
	h.start(ctx, list)
	f.guard(h)
}

func (f *foundingTrial) killAll() {
	for _, h := range f.hosts {
		h.end(false)
	}
}

func (f *foundingTrial) wipe(h *host) {
	h.end(false)
	h.logger.Info("wipe")
	h.disk = vfs.NewMem()
	h.hasCluster = false
}

// canWipe reports whether the cluster can do without the disk of h. Another broker must have the metadata. No observer may be left
// with a more complete log than the voters, because these would write other entries in its terms.
func (f *foundingTrial) canWipe(h *host) bool {
	if f.founding == "" {
		return true
	}
	keeper := f.mostComplete(f.where(func(other *host) bool { return other != h && other.hasCluster }))
	hasVotingCopy := len(f.where(func(other *host) bool { return other.isVoter && other.hasCluster })) > 0
	return keeper != nil && (keeper.isVoter || !h.isVoter || !hasVotingCopy)
}

// mostComplete returns the one of hosts with the most complete metadata, preferably a voter, or nil if there are no hosts.
func (f *foundingTrial) mostComplete(hosts []*host) (best *host) {
	copies, closeAll := f.readMetadata()
	defer closeAll()
	for _, h := range hosts {
		if best == nil {
			best = h
		}
		a, b := copies[slices.Index(f.hosts, h)], copies[slices.Index(f.hosts, best)]
		order := cmp.Or(cmp.Compare(a.LastTerm(), b.LastTerm()), cmp.Compare(a.LastIndex(), b.LastIndex()))
		if order > 0 || order == 0 && h.isVoter {
			best = h
		}
	}
	return best
}

// wipeFoundersBeside leaves keeper with the only copy of the cluster, and starts the others with empty disks, mostly with their
// right lists. If they know keeper, it is killed first, so that they must wait for it.
func (f *foundingTrial) wipeFoundersBeside(ctx context.Context, keeper *host) {
	hasAllFounders := f.hosts[0].node == 1
	if keeper.isFounder() || !hasAllFounders && f.random.IntN(2) == 0 {
		keeper.end(false)
	} else if hasAllFounders && keeper.runs && !keeper.isIsolated {
		f.counts[guardedFoundings]++
	}
	others := f.where(func(h *host) bool { return h != keeper })
	for _, h := range others {
		f.wipe(h)
	}
	makesMistakes := f.random.IntN(3) == 0
	for _, h := range others {
		list := h.quorum
		if makesMistakes {
			list = f.drawList(h)
		}
		f.start(ctx, h, list)
	}
}

func (f *foundingTrial) isolate(h *host) {
	h.logger.Info("isolate")
	h.isIsolated = true
	for other := range int32(maxNode) {
		f.network.Cut(brokertest.HostName(h.node), brokertest.HostName(other+1))
		f.network.Cut(brokertest.HostName(other+1), brokertest.HostName(h.node))
	}
}

func (f *foundingTrial) heal() {
	f.logger.Info("heal")
	f.network.HealAll()
	for from := range int32(maxNode) {
		for to := range int32(maxNode) {
			f.network.Slow(brokertest.HostName(from+1), brokertest.HostName(to+1), f.delay)
		}
	}
	for _, h := range f.hosts {
		h.isIsolated = false
	}
}

// pause lets a time pass that is within a start, within an election, about as long as a founder waits, or beyond all. Some pauses
// end as soon as another broker opens its metadata, so that the next step falls between the first entry and the first election.
func (f *foundingTrial) pause() {
	limits := []time.Duration{20 * time.Millisecond, time.Second, 6 * time.Second, 30 * time.Second}
	length := time.Duration(f.random.Int64N(int64(limits[f.random.IntN(len(limits))])))
	undecided := f.where(func(h *host) bool { return h.runs && !h.hasOpenedMetadata() })
	if len(undecided) > 0 && f.random.IntN(3) == 0 {
		for end := time.Now().Add(4 * time.Second); time.Now().Before(end) && !slices.ContainsFunc(undecided, (*host).hasOpenedMetadata); {
			synctest.Sleep(2 * time.Millisecond)
		}
		return
	}
	synctest.Sleep(length)
	voters := f.where(func(h *host) bool { return h.isVoter })
	empty := f.where(func(h *host) bool { return h.isVoter && h.runs && !h.hasCluster })
	withData := f.where(func(h *host) bool { return h.runs && h.hasCluster })
	if f.founding != "" && 2*len(empty) > len(voters) && len(withData) == 0 && length > 4*time.Second {
		f.counts[emptyMajorities]++
	}
}

// write creates a topic on h, and sends it a record. It adds an anomaly if another cluster than before acknowledges that.
func (f *foundingTrial) write(ctx context.Context, h *host) error {
	if h.server() == nil {
		return errors.New("the broker has not started")
	}
	f.topics++
	p := partition{topic: fmt.Sprint("founding-", f.topics)}
	h.topics = append(h.topics, p.topic)
	if err := f.operator.create(ctx, h.node, p, []int32{h.node}); err != nil {
		return err
	}
	batch := record.NewBuilder(record.NoProducer())
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli()})
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}}}
	resp, err := ask[*kmsg.ProduceResponse](ctx, f.operator, h.node, req)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); err != nil {
		return err
	}
	f.counts[foundingRecords]++
	synctest.Wait()
	metadata, err := h.readMetadata()
	if err != nil {
		f.t.Fatal(err)
	}
	f.anomalies = append(f.anomalies, f.acknowledgedBy(h.node, metadata.founding)...)
	h.hasCluster = metadata.founding == f.founding
	return metadata.Close()
}

// settle ends all faults and corrects all lists, as the manual says: the brokers with the data start first, and if none of them is a
// voter, the others get a copy of the metadata. It reports whether each broker then acknowledges a record, and adds an anomaly if not.
func (f *foundingTrial) settle(ctx context.Context) bool {
	f.heal()
	withData := f.where(func(h *host) bool { return h.hasCluster })
	if len(withData) > 0 && !slices.ContainsFunc(withData, func(h *host) bool { return h.isVoter }) {
		f.copyMetadata(f.mostComplete(withData))
	}
	for _, h := range slices.Concat(withData, f.hosts) {
		if !slices.Equal(h.list, h.quorum) {
			h.end(true)
		}
		if !h.runs {
			f.start(ctx, h, h.quorum)
		}
	}
	deadline := time.Now().Add(2 * time.Minute)
	for _, h := range f.hosts {
		err := f.write(ctx, h)
		for ; err != nil && time.Now().Before(deadline); err = f.write(ctx, h) {
			synctest.Sleep(time.Second)
		}
		if err != nil {
			f.anomalies = append(f.anomalies, anomaly("stuck", "in the trial of the founding, node %d takes no record: %v", h.node, err))
			return false
		}
	}
	return true
}

// copyMetadata stops all brokers, and copies the metadata of source to those that have lost theirs.
func (f *foundingTrial) copyMetadata(source *host) {
	f.counts[copiedMetadata]++
	f.killAll()
	for _, h := range f.where(func(h *host) bool { return !h.hasCluster }) {
		f.wipe(h)
		h.logger.Info("copy the metadata", "from", source.node)
		slots := filepath.Join(dataDirectory, "raft.slots")
		if err := errors.Join(copyDirectory(h.disk, source.disk, metadataDirectory), copyFile(h.disk, source.disk, slots)); err != nil {
			f.t.Fatal(err)
		}
	}
}

// grow adds a broker. If replaces is set, it then removes the oldest one, which is a founder while one is left.
func (f *foundingTrial) grow(ctx context.Context, replaces bool) {
	if !f.settle(ctx) {
		return
	}
	var members []int32
	for _, h := range f.hosts {
		members = append(members, h.node)
	}
	f.addHost(members)
	if !f.settle(ctx) {
		return
	}
	var err error
	if replaces {
		err = f.removeOldest(ctx)
	}
	synctest.Sleep(10 * time.Second) // the controller chooses the voters
	voters, askErr := f.operator.metadataVoters(ctx, f.lastNode)
	for _, h := range f.hosts {
		h.isVoter = slices.Contains(voters, h.node)
	}
	if err != nil || askErr != nil || len(f.where(func(h *host) bool { return h.isVoter })) != len(voters) {
		f.anomalies = append(f.anomalies, anomaly("stuck", "after a change of brokers, the voters are %v: %v", voters, errors.Join(err, askErr)))
	}
}

// removeOldest deletes the topics of the broker with the lowest id, and removes it from the cluster for good.
func (f *foundingTrial) removeOldest(ctx context.Context) error {
	oldest, newest := f.hosts[0], f.hosts[len(f.hosts)-1]
	oldest.logger.Info("remove")
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = int32(time.Minute.Milliseconds())
	for _, topic := range oldest.topics {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &topic})
	}
	if _, err := f.operator.client.SeedBrokers()[newest.node-1].Request(ctx, req); err != nil {
		return err
	}
	if err := newest.server().Unregister(ctx, oldest.node); err != nil {
		return err
	}
	if oldest.isFounder() {
		f.counts[replacedFounders]++
	}
	oldest.end(true)
	f.hosts = f.hosts[1:]
	return nil
}
