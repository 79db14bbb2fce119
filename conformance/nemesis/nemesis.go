package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/conformance/verify"
)

// Check returns an error if any of names is not the name of a fault.
func Check(names []string) error {
	_, err := choose(names)
	return err
}

// The numbers of acknowledged records and ended transactions that clients must reach between two faults, so that each
// fault happens under load.
const (
	RoundAcked = 60
	RoundEnded = 8
)

// Time limits that apply once the cluster is healthy.
const (
	serving        = 30 * time.Second // until a broker that was started serves
	recovery       = 10 * time.Second // until a record is acknowledged
	recoveryOfEach = 30 * time.Second // until one is in each partition
	progress       = 70 * time.Second // until clients make the progress that a round requires; the checker's limits are shorter
)

// Options configures Run.
type Options struct {
	Seed   uint64        // determines the choice and order of faults
	For    time.Duration // how long to inject faults
	Faults []string      // fault names; empty means Usual
	Every  time.Duration // minimum interval between faults
	Say    func(format string, args ...any)
	Calm   func() // called after the last fault, so that the caller stops disturbing clients too
}

// A Nemesis injects faults into a cluster under load, one at a time.
type Nemesis struct {
	cluster  Cluster
	recorder *verify.Recorder
	targets  verify.Targets
	client   *kgo.Client
	random   *rand.Rand
	logf     func(format string, args ...any)
	name     string // of the current fault
	victim   int32  // the broker that it targets; 0 for none or several
	added    int32  // the broker that was added; 0 for none
	skipped  map[string]bool
}

// Run injects faults one at a time for the duration in o, and at least one of each, and leaves the cluster healthy. It
// returns the number of faults attempted and the names of those that the brokers do not support. An error means that a
// cluster operation failed or that clients made no progress; it is not an anomaly.
func Run(ctx context.Context, c Cluster, r *verify.Recorder, targets verify.Targets, o Options) (rounds int, skipped []string, err error) {
	client, err := newClient(c.Bootstrap())
	if err != nil {
		return 0, nil, err
	}
	defer client.Close()
	n := &Nemesis{
		cluster: c, recorder: r, targets: targets, client: client, logf: o.Say, skipped: map[string]bool{},
		random: rand.New(rand.NewPCG(o.Seed, 1)),
	}
	chosen, err := choose(o.Faults)
	if err != nil {
		return 0, nil, err
	}
	began := time.Now()
	every := time.NewTicker(max(o.Every, time.Millisecond))
	defer every.Stop()
	for round := 0; time.Since(began) < o.For || round < len(chosen); round++ {
		if round%len(chosen) == 0 {
			n.random.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
		}
		f := chosen[round%len(chosen)]
		if n.skipped[f.name] {
			continue
		}
		rounds++
		select {
		case <-every.C:
		case <-ctx.Done():
			return rounds, nil, context.Cause(ctx)
		}
		err := n.round(ctx, round, f)
		if errors.Is(err, errNotOffered) {
			n.skipped[f.name] = true
			n.logf("     %s is skipped: %v", f.name, err)
			continue
		}
		if err != nil {
			return rounds, nil, fmt.Errorf("round %d, %s: %w", round, f.name, err)
		}
	}
	o.Calm()
	n.recorder.Add(verify.Event{Kind: verify.Round})
	err = n.await(ctx, true)
	for name := range n.skipped {
		skipped = append(skipped, name)
	}
	return rounds, skipped, err
}

// choose returns the faults with the given names, or the default ones if names is empty. An unknown name is an error.
func choose(names []string) ([]fault, error) {
	if len(names) == 0 {
		names = Usual()
	}
	var chosen []fault
	for _, name := range names {
		i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
		if i < 0 {
			return nil, fmt.Errorf("no fault is called %q; choose from %v", name, Names())
		}
		chosen = append(chosen, faults[i])
	}
	return chosen, nil
}

// round waits until clients have made progress, injects the fault f, and heals the cluster. number is only logged.
func (n *Nemesis) round(ctx context.Context, number int, f fault) error {
	began := time.Now()
	n.recorder.Add(verify.Event{Kind: verify.Round})
	if err := n.await(ctx, false); err != nil {
		return err
	}
	worked := time.Since(began)
	n.name = f.name
	if err := n.aim(ctx, f); err != nil {
		return err
	}
	if err := f.do(n, ctx); err != nil {
		return err
	}
	if err := n.heal(ctx); err != nil {
		return err
	}
	n.logf("%3d  loaded %-6v  done and well again %v", number, worked.Round(10*time.Millisecond), (time.Since(began) - worked).Round(10*time.Millisecond))
	return nil
}

// await blocks until clients have made progress: enough new acknowledgements and ended transactions, one
// acknowledgement in each partition, and a random number of further events, so that faults hit at arbitrary moments. If
// last is set, it also waits for the consume-transform-produce pipelines, whose groups are slow to notice that a member
// is gone. It fails if that takes too long.
func (n *Nemesis) await(ctx context.Context, last bool) error {
	before, more := n.recorder.Tally(), n.random.IntN(1000)
	waiting, cancel := context.WithTimeout(ctx, progress)
	defer cancel()
	err := n.recorder.Await(waiting, func(t verify.Tally) bool {
		return t.Acked >= before.Acked+RoundAcked && t.Ended >= before.Ended+RoundEnded && t.Events >= before.Events+more &&
			t.Waiting == 0 && (!last || t.Piped == 0)
	})
	if err != nil && ctx.Err() == nil {
		now := n.recorder.Tally()
		return fmt.Errorf("only %d acknowledged records and %d ended transactions in %v with all brokers well; "+
			"the minimums are %d and %d; nothing acknowledged in %d partitions of producers and %d of pipelines",
			now.Acked-before.Acked, now.Ended-before.Ended, progress, RoundAcked, RoundEnded, now.Waiting, now.Piped)
	}
	return err
}

// aim sets n.victim to a broker with the role that f requires, and records the start of the fault. For a fault without
// a role it only clears n.victim.
func (n *Nemesis) aim(ctx context.Context, f fault) (err error) {
	n.victim = 0
	if f.role == "" {
		return nil
	}
	if n.victim, err = n.find(ctx, f.role); err != nil {
		return err
	}
	if f.links && n.victim == n.added {
		n.victim = pick(n.random, n.founders())
	}
	n.recordFault(fmt.Sprintf("broker %d", n.victim))
	return nil
}

// recordFault records and logs the start of the current fault. target describes the brokers that it affects.
func (n *Nemesis) recordFault(target string) {
	n.recorder.Add(verify.Event{Kind: verify.Fault, Value: n.name, Process: target})
	n.logf("     %s: %s", n.name, target)
}

func (n *Nemesis) kill(node int32) error {
	if err := n.cluster.Kill(node); err != nil {
		return err
	}
	n.recorder.Add(verify.Event{Kind: verify.Kill, Process: fmt.Sprintf("broker %d", node)})
	return nil
}

// heal removes all cuts, restarts the brokers that have exited, and records that the cluster is healthy.
func (n *Nemesis) heal(ctx context.Context) error {
	if err := n.cluster.Heal(); err != nil {
		return err
	}
	var ended []int32
	for _, node := range n.cluster.Nodes() {
		if n.cluster.Ended(node) {
			ended = append(ended, node)
		}
	}
	if err := n.revive(ctx, ended...); err != nil {
		return err
	}
	n.recorder.Add(verify.Event{Kind: verify.Healed, Within: recovery, Each: recoveryOfEach})
	return nil
}

// revive starts brokers and waits until they serve.
func (n *Nemesis) revive(ctx context.Context, nodes ...int32) error {
	for _, node := range nodes {
		if err := n.cluster.Start(node); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, serving)
	defer cancel()
	for _, node := range nodes {
		if err := n.cluster.AwaitServing(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// without returns a copy of nodes with node removed.
func without(nodes []int32, node int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(other int32) bool { return other == node })
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }
