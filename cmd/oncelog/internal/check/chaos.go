package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/conformance/nemesis"
	"github.com/oncelog/oncelog/conformance/verify"
)

// chaosFlags are the flags of verify chaos.
type chaosFlags struct {
	time   time.Duration
	seed   uint64
	dir    string
	keep   bool
	faults []string
	moves  bool
	groups bool
	shares bool
	every  time.Duration

	transactors int           // transactional producers in addition to the load's own
	least       verify.Floors // minimums from the --min-* flags
}

func verifyChaos(a *cli.App) *cobra.Command {
	var f chaosFlags
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Kill, pause and partition three brokers under load",
		Long: `Start three brokers, each in its own process, and load them with idempotent and
transactional clients. Meanwhile the brokers are killed, paused, slowed down and
partitioned from each other. At the end, everything that the clients were told is
compared with the logs, and the replicas of each partition with each other.

Exit codes: 0: no guarantee was broken. 1: one was, or the brokers failed; the directory
with their data, their logs and the history is kept. 4: not proven, because too little
happened, the brokers did not start, or a check was given up; the last two keep the directory.`,
		Example: "  oncelog verify chaos\n  oncelog verify chaos --duration 10m --seed 7\n  oncelog verify chaos --fault kill-leader --fault isolate-leader\n  oncelog verify chaos --moves --duration 3m\n  oncelog verify chaos --groups --duration 3m --every 10s" +
			"\n  oncelog verify chaos --shares --duration 3m --every 10s",
		RunE: func(cmd *cobra.Command, _ []string) error { return chaos(cmd.Context(), a, &f) },
	}
	flags := cmd.Flags()
	flags.DurationVar(&f.time, "duration", time.Minute, "how long faults go on; each comes at least once")
	flags.Uint64Var(&f.seed, "seed", 0, "seed for what clients and faults do; 0 chooses one and prints it")
	flags.StringVar(&f.dir, "dir", "", "new or empty directory for the run (default: a temporary one)")
	flags.BoolVar(&f.keep, "keep", false, "keep the directory even if the run passes")
	flags.IntVar(&f.transactors, "transactors", 12, "how many additional transactional producers")
	flags.IntVar(&f.least.Transactions, "min-txns", 0, "exit with code 4 if fewer transactions ended")
	flags.IntVar(&f.least.AllFaults, "min-faults", 0, "exit with code 4 after fewer faults of brokers")
	flags.IntVar(&f.least.ClientKills, "min-client-kills", 0, "exit with code 4 if fewer clients were killed")
	flags.IntVar(&f.least.Zombies, "min-zombies", 0, "exit with code 4 if fewer clients came back after another had taken their transactional id")
	flags.IntVar(&f.least.Delivered, "min-deliveries", 0, "exit with code 4 if the workers of the share group were given fewer records")
	flags.IntVar(&f.least.LateCopies, "min-late-copies", 0, "exit with code 4 if fewer requests arrived a second time, late")
	flags.BoolVar(&f.moves, "moves", false, "also move partitions, change leaders, and add and remove a fourth broker, with kills in between")
	flags.BoolVar(&f.groups, "groups", false, "kill only coordinators of groups, while the members of one group change to the new protocol and back, one by one")
	flags.BoolVar(&f.shares, "shares", false, "kill only leaders and coordinators, while ten workers of a share group are killed, too")
	flags.DurationVar(&f.every, "every", 0, "time from one fault to the next, at least")
	flags.StringSliceVar(&f.faults, "fault", nil, "do only these faults (repeat): "+fmt.Sprint(nemesis.Names()))
	return cmd
}

// chaosSettings make segments roll and the coordinators' logs compact constantly, so that faults also hit those operations.
var chaosSettings = map[string]string{
	serve.RebalanceDelaySetting: "0", "log.retention.check.interval.ms": "200", "log.roll.ms": "1000",
	"log.cleaner.backoff.ms": "50", "log.cleaner.min.cleanable.ratio": "0.01",
	"offsets.topic.num.partitions": "10", "transaction.state.log.num.partitions": "10", "share.coordinator.state.topic.num.partitions": "10",
	"group.consumer.min.session.timeout.ms": "6000", "group.consumer.session.timeout.ms": "6000",
	"group.consumer.min.heartbeat.interval.ms": "200", "group.consumer.heartbeat.interval.ms": "200",
}

// shareSettings allow short record locks in a share group, and assign partitions to its workers quickly.
var shareSettings = map[string]string{
	"group.share.min.record.lock.duration.ms": "1000",
	"group.share.min.heartbeat.interval.ms":   "1000",
	"group.share.heartbeat.interval.ms":       "1000",
	"group.share.assignment.interval.ms":      "0",
}

// shareLock is how long the share group locks a record.
const shareLock = 3 * time.Second

// shareRate gives the share group enough to do, also on a busy machine.
const shareRate = 600

func (f *chaosFlags) settings() map[string]string {
	settings := maps.Clone(chaosSettings)
	if f.shares {
		maps.Copy(settings, shareSettings)
	}
	return settings
}

// ChaosSettle is how long after its timeout an abandoned transaction may stay open. An election at that moment takes a
// second on an idle machine.
const ChaosSettle = 15 * time.Second

// chaosClientFaults configures the faults that clients suffer during a chaos run.
var chaosClientFaults = verify.Mishaps{Lifetime: 8 * time.Second, Zombies: 0.02, Late: 0.05, Lost: 0.005}

func chaos(ctx context.Context, a *cli.App, f *chaosFlags) error {
	if f.moves {
		f.faults = append(f.faults, nemesis.Moves()...)
	}
	if f.groups && len(f.faults) == 0 {
		f.faults = []string{"kill-coordinator"}
	}
	if f.shares && len(f.faults) == 0 {
		f.faults = []string{"kill-coordinator", "kill-leader"}
	}
	if err := nemesis.Check(f.faults); err != nil {
		return cli.Failed(cli.ExitUsage, "%w", err)
	}
	for f.seed == 0 {
		f.seed = rand.Uint64()
	}
	dir, err := openRunDir(f.dir)
	if err != nil {
		return err
	}
	f.dir = dir.path
	fmt.Fprintf(a.Err, "seed %d, directory %s\n", f.seed, f.dir)
	recorder := verify.NewRecorder()
	rounds, skipped, err := chaosRun(ctx, a, f, recorder)
	code := cli.ExitFailed // a broker has died or is stuck
	if len(recorder.History()) == 0 {
		code = cli.ExitIncomplete // the run did not start
	}
	history := finishHistory(recorder, f.floors(rounds, skipped), err)
	var replicas replicaReport
	if err == nil {
		if replicas, err = CompareReplicas(ctx, f.dir); err != nil {
			err = fmt.Errorf("compare the replicas: %w", err)
		}
	}
	if err != nil {
		return chaosError(ctx, code, fmt.Errorf("%w\nthe brokers' directories, their logs and the history are in %s",
			errors.Join(err, saveHistory(f.dir, history)), f.dir))
	}
	verdict := verify.Judge(history, history.Floors())
	for _, d := range replicas.Differences {
		verdict.Anomalies = append(verdict.Anomalies, verify.Anomaly{Name: "replicas-differ", Detail: d, Event: len(history)})
	}
	if len(f.faults) == 0 && replicas.Installed == 0 {
		verdict.Missed = append(verdict.Missed, "0 followers were given their leader's boundary, at least 1 needed")
	}
	if replicas.Entries+replicas.Records == 0 {
		verdict.Missed = append(verdict.Missed, "0 entries or records compared between replicas, at least 1 needed")
	}
	keep := f.keep || len(verdict.Anomalies)+len(verdict.NotJudged) > 0
	if keep {
		err = saveHistory(f.dir, history)
	} else {
		err = dir.clean()
	}
	return unlessBroken(ctx, errors.Join(err, reportVerdict(a, verdict, func(r *VerdictReport) {
		r.Seed, r.Skipped, r.Replicas = f.seed, skipped, &replicas
		if keep {
			r.Folder = f.dir
		}
	})))
}

// chaosError returns the error of a run with its own brokers with the given exit code, unless the
// user has interrupted the run.
func chaosError(ctx context.Context, code int, err error) error {
	if ctx.Err() != nil {
		code = cli.ExitInterrupted
	}
	return cli.Failed(code, "%w", err)
}

// chaosRun starts the brokers, and runs the load and the faults while recorder collects the history; it does not judge
// it. It returns the number of rounds of fault injection, and the faults that the brokers do not support. All brokers
// have stopped when it returns.
func chaosRun(ctx context.Context, a *cli.App, f *chaosFlags, recorder *verify.Recorder) (rounds int, skipped []string, err error) {
	err = withBrokers(ctx, a, f.dir, f.settings(), func(c *chaosBrokers) error {
		rate := 0
		if f.shares {
			rate = shareRate
		}
		load, err := verify.Start(ctx, recorder, verify.Options{
			Brokers: c.Bootstrap(), TransactionTimeout: 2 * time.Second, Settle: ChaosSettle, Seed: f.seed,
			Mishaps: chaosClientFaults, Transactors: f.transactors, Shrinking: true, Upgrades: f.groups,
			Shares: f.shares, Lock: shareLock, Rate: rate,
		})
		if err != nil {
			return err
		}
		logf, targets := progress(a), load.Targets()
		if f.groups || f.shares {
			targets.TransactionalIDs = nil
		}
		rounds, skipped, err = nemesis.Run(ctx, c, recorder, targets, nemesis.Options{Seed: f.seed, For: f.time, Faults: f.faults, Every: f.every, Say: logf, Calm: load.Calm})
		if ctx.Err() != nil { // Ctrl-C also stops the brokers, for which Finish would wait
			return errors.Join(ctx.Err(), err, load.Abort())
		}
		logf("the clients leave, and all is read; if a broker is stuck, this can take minutes")
		return errors.Join(err, load.Finish(ctx))
	})
	return rounds, skipped, err
}

// progress returns a printf-style function that prints a line to standard error, prefixed with the seconds since
// progress was called.
func progress(a *cli.App) func(format string, args ...any) {
	began := time.Now()
	return func(format string, args ...any) {
		fmt.Fprintf(a.Err, "%6.1fs %s\n", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
	}
}

// chaosBrokerCount is the initial number of brokers in a chaos run.
const chaosBrokerCount = 3

// withBrokers starts three broker processes with the given settings, calls work, and stops them. Their data and logs are in dir.
func withBrokers(ctx context.Context, a *cli.App, dir string, settings map[string]string, work func(*chaosBrokers) error) (err error) {
	var logs map[int32]*os.File
	c := &chaosBrokers{app: a}
	c.plan, c.Brokers, err = serve.PlanProcesses(a, chaosBrokerCount, dir, settings, func(id int32) io.Writer { return logs[id] })
	if err != nil {
		return err
	}
	logs, err = logFiles(dir)
	if err != nil {
		return err
	}
	defer func() {
		for _, file := range logs {
			err = errors.Join(err, file.Close())
		}
	}()
	defer c.plan.Ports.Release()
	err = c.plan.Ports.Retry(ctx, func() error {
		nodes, err := c.plan.Nodes(chaosBrokerCount)
		if err != nil {
			return err
		}
		if err := c.StartAll(ctx, nodes); err != nil {
			return errors.Join(err, c.Close())
		}
		if err := c.WaitReady(ctx); err != nil {
			return errors.Join(err, c.Close())
		}
		return nil
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return work(c)
}

// floors returns the minimum activity that a chaos run needs to be conclusive: the --min-* flags, an amount for each
// round of fault injection, and each fault that was not skipped at least once.
func (f *chaosFlags) floors(rounds int, skipped []string) verify.Floors {
	floors := f.least
	floors.Acked, floors.Ended = nemesis.RoundAcked, nemesis.RoundEnded
	floors.Committed, floors.Aborted, floors.Transformed = 5*rounds, rounds, 10*rounds
	floors.Read, floors.Positions, floors.Grants = 200*rounds, rounds, 5*rounds
	// Client faults are random, so a few rounds may have none.
	floors.ClientKills, floors.Zombies, floors.LateCopies = max(floors.ClientKills, rounds/4), max(floors.Zombies, rounds/10), max(floors.LateCopies, rounds)
	if f.groups {
		floors.Taken, floors.ProtocolChanges = 50*rounds, rounds
	}
	if f.shares {
		floors.Delivered, floors.Redelivered = max(floors.Delivered, 50*rounds), rounds
	}
	floors.Faults = map[string]int{}
	names := f.faults
	if len(names) == 0 {
		names = nemesis.Usual()
	}
	for _, name := range names {
		floors.Faults[name] = 1
	}
	for _, name := range skipped {
		delete(floors.Faults, name)
	}
	return floors
}
