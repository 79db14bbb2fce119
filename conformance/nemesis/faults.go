package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
)

// A fault is one kind of disturbance of a cluster. Any cuts and dead brokers that it leaves are repaired after it returns.
type fault struct {
	name  string
	role  role // the victim's role; "" if the fault chooses its own victims
	links bool // it cuts the victim's links, so the victim must be a founder
	do    func(*Nemesis, context.Context) error
}

// faults lists all faults. Their names appear in histories and reports.
var faults = []fault{
	{name: "kill-leader", role: leader, do: (*Nemesis).killVictim},
	{name: "kill-follower", role: follower, do: (*Nemesis).killVictim},
	{name: "kill-coordinator", role: coordinator, do: (*Nemesis).killVictim},
	{name: "kill-controller", role: controller, do: (*Nemesis).killVictim},
	{name: "kill-twice", role: anyBroker, do: (*Nemesis).killTwice},
	{name: "kill-majority", role: leader, do: (*Nemesis).killMajority},
	{name: "kill-all", do: (*Nemesis).killAll},
	{name: "pause-leader", role: leader, do: (*Nemesis).pauseVictim},
	{name: "pause-coordinator", role: coordinator, do: (*Nemesis).pauseVictim},
	{name: "isolate-leader", role: leader, links: true, do: isolate(true, true)},
	{name: "isolate-coordinator", role: coordinator, links: true, do: isolate(true, true)},
	{name: "mute-leader", role: leader, links: true, do: isolate(true, false)},
	{name: "deafen-leader", role: leader, links: true, do: isolate(false, true)},
	{name: "cut-two", role: leader, links: true, do: (*Nemesis).cutTwo},
	{name: "slow-links", do: (*Nemesis).slowLinks},
	{name: "rolling-restart", do: (*Nemesis).rollingRestart},
	{name: "elect-leaders", do: (*Nemesis).electLeaders},
	{name: reassign, do: (*Nemesis).reassign},
	{name: addBroker, do: (*Nemesis).members},
	{name: removeBroker, do: (*Nemesis).members},
}

// The faults that run only on request, because they are slow.
const addBroker, removeBroker = "add-broker", "remove-broker"

// reassign is a fault of its own, and also follows add-broker to give the new broker replicas.
const reassign = "reassign"

// Usual returns the names of the faults that run by default: all but add-broker and remove-broker.
func Usual() []string {
	return slices.DeleteFunc(Names(), func(name string) bool { return name == addBroker || name == removeBroker })
}

// Moves returns the fault names for one cycle of a run that tests reassignments and membership changes, mixed with
// kills and other faults. Some names are repeated to make them more frequent.
func Moves() []string {
	return []string{
		addBroker, removeBroker, reassign, reassign, reassign, reassign, "elect-leaders", "elect-leaders",
		"kill-leader", "kill-follower", "kill-controller", "kill-coordinator", "kill-twice", "kill-majority", "isolate-leader", "pause-leader", "rolling-restart",
	}
}

// Names returns the names of all faults.
func Names() (all []string) {
	for _, f := range faults {
		all = append(all, f.name)
	}
	return all
}

// shortDuration returns a random duration below one second, in which clients notice a fault and a leader may or may not
// be replaced. longDuration returns one of 1.5 to 3.5 s, in which it is replaced, because nodes give up on each other
// after a second.
func (n *Nemesis) shortDuration() time.Duration {
	return time.Duration(n.random.Int64N(int64(time.Second)))
}
func (n *Nemesis) longDuration() time.Duration {
	return 1500*time.Millisecond + time.Duration(n.random.Int64N(int64(2*time.Second)))
}

// anyDuration returns a random fault duration: below one second a third of the time, otherwise 1.5 to 3.5 s.
func (n *Nemesis) anyDuration() time.Duration {
	if n.random.IntN(3) == 0 {
		return n.shortDuration()
	}
	return n.longDuration()
}

// hold sleeps for d, to let a fault last. If ctx is done, it returns early with the cause.
func hold(ctx context.Context, d time.Duration) error {
	sleep.For(ctx, d)
	return context.Cause(ctx)
}

func (n *Nemesis) killVictim(ctx context.Context) error {
	return errors.Join(n.kill(n.victim), hold(ctx, n.shortDuration()))
}

// killTwice kills the broker that the fault targets, restarts it, and kills it again while it starts.
func (n *Nemesis) killTwice(ctx context.Context) error {
	return errors.Join(n.kill(n.victim), n.cluster.Start(n.victim), hold(ctx, n.shortDuration()/4), n.kill(n.victim))
}

func (n *Nemesis) killMajority(ctx context.Context) error {
	other := pick(n.random, without(n.cluster.Nodes(), n.victim))
	return errors.Join(n.kill(n.victim), n.kill(other), hold(ctx, n.anyDuration()))
}

func (n *Nemesis) killAll(ctx context.Context) error {
	nodes := n.cluster.Nodes()
	n.recordFault("all")
	var errs []error
	for _, i := range n.random.Perm(len(nodes)) {
		errs = append(errs, n.kill(nodes[i]))
	}
	return errors.Join(append(errs, hold(ctx, n.shortDuration()))...)
}

// pauseVictim suspends the targeted broker's process for a random time, usually long enough for others to take its
// place, and then resumes it with its stale state.
func (n *Nemesis) pauseVictim(ctx context.Context) error {
	if err := n.cluster.Pause(n.victim); err != nil {
		return err
	}
	return errors.Join(hold(ctx, n.anyDuration()), n.cluster.Resume(n.victim))
}

// isolate returns a fault that cuts the traffic from the targeted broker to the other brokers (out), from them to it
// (in), or both, and then waits for a random time.
func isolate(out, in bool) func(*Nemesis, context.Context) error {
	return func(n *Nemesis, ctx context.Context) error {
		var errs []error
		for _, other := range n.linked(n.victim) {
			if out {
				errs = append(errs, n.cluster.Cut(n.victim, other))
			}
			if in {
				errs = append(errs, n.cluster.Cut(other, n.victim))
			}
		}
		return errors.Join(append(errs, hold(ctx, n.anyDuration()))...)
	}
}

// cutTwo cuts both directions between the targeted broker and one random other, while both can still reach the rest,
// and waits long enough for an election.
func (n *Nemesis) cutTwo(ctx context.Context) error {
	other := pick(n.random, n.linked(n.victim))
	return errors.Join(n.cluster.Cut(n.victim, other), n.cluster.Cut(other, n.victim), hold(ctx, n.longDuration()))
}

// slowLinks gives each link between brokers its own random delay of up to 100 ms, and waits while the fault lasts.
func (n *Nemesis) slowLinks(ctx context.Context) error {
	n.recordFault("all")
	var errs []error
	for _, from := range n.founders() {
		for _, to := range n.linked(from) {
			errs = append(errs, n.cluster.Slow(from, to, time.Duration(n.random.Int64N(int64(100*time.Millisecond)))))
		}
	}
	return errors.Join(append(errs, hold(ctx, n.longDuration()))...)
}

// rollingRestart gracefully stops and restarts one broker after the other, as an upgrade does.
func (n *Nemesis) rollingRestart(ctx context.Context) error {
	n.recordFault("all")
	for _, node := range n.cluster.Nodes() {
		if err := n.cluster.Terminate(node); err != nil {
			return err
		}
		if err := n.revive(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// electLeaders triggers a preferred leader election, which replaces healthy leaders.
func (n *Nemesis) electLeaders(ctx context.Context) error {
	if err := n.elect(ctx); err != nil {
		return fmt.Errorf("elect preferred leaders: %w", err)
	}
	n.recordFault("all")
	return nil
}

// maxMoved limits the partitions in one reassignment.
const maxMoved = 8

// reassign moves a few random partitions of any topic to two random replicas and then, whether or not that has
// finished, to three random replicas.
func (n *Nemesis) reassign(ctx context.Context) error {
	if err := n.offered(ctx, kmsg.AlterPartitionAssignments); err != nil {
		return err
	}
	meta, err := kadm.NewClient(n.client).Metadata(ctx)
	if err != nil {
		return err
	}
	var moved []kadm.PartitionDetail
	for _, topic := range meta.Topics.Sorted() {
		moved = append(moved, topic.Partitions.Sorted()...)
	}
	n.random.Shuffle(len(moved), func(i, j int) { moved[i], moved[j] = moved[j], moved[i] })
	moved = moved[:min(len(moved), maxMoved)]
	all := n.cluster.Nodes()
	some := func(count int) func() []int32 {
		return func() (on []int32) {
			for _, i := range n.random.Perm(len(all))[:count] {
				on = append(on, all[i])
			}
			return on
		}
	}
	const replicas = 3
	n.recordFault(fmt.Sprintf("%d partitions over %d brokers", len(moved), len(all)))
	return errors.Join(n.place(ctx, moved, some(replicas-1)), hold(ctx, n.anyDuration()), n.place(ctx, moved, some(replicas)))
}
