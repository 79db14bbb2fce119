package check

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/manual"
)

// runFlags are the flags of verify run.
type runFlags struct {
	brokers   []string
	remote    bool
	time      time.Duration
	seed      uint64
	workloads []string
	history   string
	view      string
	keep      bool
	settle    time.Duration
	tolerate  []string
	lateGiven bool // --late is on the command line
	maxEvents int  // the run ends early when its history has so many
	verify.Mishaps

	offered     *kversion.Versions // by the brokers
	settleGiven bool               // --settle is on the command line
	start       string
	restart     func(context.Context) error // nil without --restart
	target      *conformance.Restarter      // nil without --start and --restart
}

func verifyRun(a *cli.App) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Load any broker, disturb its clients, and check the data",
		Long: `Load any Kafka-compatible broker with idempotent and transactional clients, and
disturb them: clients are killed, or paused until another one has taken their place;
connections break; responses get lost; requests arrive a second time, late. At the end,
everything that the clients were told is compared with the logs.

With --restart, the broker fails too. The command runs again and again, each time after
the clients have made progress. It must kill or stop one broker or all, start them again
with their data, and end within 2 minutes. With --start, it must only kill them all.

Workloads: append (transactions over several partitions, with offsets and reads),
bank (transfers between accounts), etl (consume, transform and produce in
transactions), idem (idempotent producers), fence (two instances of one transactional
id), abort (most transactions are aborted or abandoned), churn (group members come
and go), upgrade (five members of a group change to the new group protocol and back, one
by one), share (ten workers of a share group; some are slow, and some records always fail).

A run ends early, with exit code 4, when its history has as many events as fit in memory.

The manual has the anomalies, the reason why lso-above-hw is tolerated, and the format of
the history: ` + manual.URL + `reference/verify.md

Exit codes: 0: no guarantee was broken. 1: one was; the history is kept. 2: the command
line is wrong. 3: no broker responded. 4: not proven, because too little happened, an error
ended the run, a loss cannot be ruled out, a check was given up or --restart failed; the last
two keep the history.`,
		Example: `  oncelog verify run -b localhost:9092 --duration 60s
  oncelog verify run --restart 'docker restart -s KILL broker'
  oncelog verify run --workload bank,fence --late 0.3 --history h.jsonl
  oncelog verify check h.jsonl --view offsets.html`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.lateGiven, f.settleGiven = cmd.Flags().Changed("late"), cmd.Flags().Changed("settle")
			return unlessBroken(cmd.Context(), verifyBroker(cmd.Context(), a, &f))
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVarP(&f.brokers, "brokers", "b", []string{"localhost:9092"}, "the broker, host:port")
	flags.BoolVar(&f.remote, "yes-this-cluster", false, "allow a broker on another machine")
	flags.DurationVar(&f.time, "duration", time.Minute, "how long the clients work")
	flags.Uint64Var(&f.seed, "seed", 0, "seed for what clients do and what happens to them; 0 chooses one and prints it")
	flags.StringSliceVarP(&f.workloads, "workload", "w", verify.Workloads(), "what the clients do (repeat, or separate with commas); upgrade and share need a broker that supports them")
	flags.DurationVar(&f.Lifetime, "lifetime", 8*time.Second, "kill each client after about this time; 0: never")
	flags.Float64Var(&f.Zombies, "zombies", 0.02, "share of the transactions that are paused until another client has taken over the transactional id")
	flags.Float64Var(&f.Late, "late", 0.05, "share of a producer's requests that arrive a second time, up to 4 s later, on another connection")
	flags.Float64Var(&f.Lost, "lost", 0.005, "share of these requests whose response is lost")
	flags.Float64Var(&f.Cut, "cut", 0.005, "share of these requests that are cut off in the middle")
	flags.DurationVar(&f.settle, "settle", ChaosSettle,
		"how long after its timeout an abandoned transaction may stay open; Apache Kafka looks every 10 s, "+
			"but before 2.5 every minute, so a broker that old gets "+oldSettle.String())
	flags.StringSliceVar(&f.tolerate, "tolerate", []string{"lso-above-hw"}, "list these anomalies, but do not fail")
	flags.StringVar(&f.history, "history", "", "write the history to this file while the run lasts, one JSON object a line")
	flags.StringVar(&f.view, "view", "", "also draw one committed offset, as an HTML page in this file")
	flags.BoolVar(&f.keep, "keep", false, "do not delete the topics and groups of the run")
	flags.StringVar(&f.start, "start", "",
		"shell command that starts the broker if none responds, also after --restart; it is stopped at the end")
	flags.Func("restart", "shell `command` that kills or stops one broker or all and starts them again, while the clients work",
		parseRestart(&f.restart))
	return cmd
}

// check validates the flags, and rejects brokers on other machines unless --yes-this-cluster is set.
func (f *runFlags) check(ctx context.Context) error {
	if err := verify.CheckWorkloads(f.workloads); err != nil {
		return cli.Usage("--workload: %w", err)
	}
	for name, share := range map[string]float64{"zombies": f.Zombies, "late": f.Late, "lost": f.Lost, "cut": f.Cut} {
		if share < 0 || share > 1 {
			return cli.Usage("--%s must be between 0 and 1", name)
		}
	}
	if f.time <= 0 {
		return cli.Usage("--duration must be more than 0s")
	}
	if len(f.workloads) == 0 {
		return cli.Usage("--workload must name at least one of %s", strings.Join(verify.Workloads(), ", "))
	}
	for _, address := range f.brokers {
		if f.remote {
			break
		}
		if err := conformance.Local(ctx, address); err != nil {
			return cli.Usage("%w; pass --yes-this-cluster to allow it", err)
		}
	}
	return nil
}

// runRound is the length of a round; each round must reach a minimum of activity. The first starts once the clients
// make progress, or after warmUp, because a new broker first creates its coordinators' topics.
const (
	runRound = 10 * time.Second
	warmUp   = 30 * time.Second
	dialTime = 5 * time.Second // timeout for connecting to a broker
)

// warm waits, for at most warmUp, until the clients have as many acknowledged records and ended transactions as one
// round (runRound) of verify run requires. A timeout is not reported, because the history shows it.
func (f *runFlags) warm(ctx context.Context, recorder *verify.Recorder) {
	floors := verify.FloorsOf(f.workloads, verify.Mishaps{}, 1)
	ctx, cancel := context.WithTimeout(ctx, warmUp)
	defer cancel()
	_ = recorder.Await(ctx, func(t verify.Tally) bool { return t.Acked >= floors.Acked && t.Ended >= floors.Ended })
}

func verifyBroker(ctx context.Context, a *cli.App, f *runFlags) (err error) {
	if err := f.check(ctx); err != nil {
		return err
	}
	a.UseBrokers(f.brokers)
	for f.seed == 0 {
		f.seed = rand.Uint64()
	}
	logf := progress(a)
	logf("seed %d, workloads %s against %s", f.seed, strings.Join(f.workloads, ", "), strings.Join(f.brokers, ","))
	if f.start != "" || f.restart != nil {
		if f.target, err = f.openBrokers(ctx, a); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, f.target.Stop(ctx)) }()
	}
	if err := checkReachable(ctx, f.brokers); err != nil {
		return err
	}
	level, err := transactionVersion(ctx, f.brokers)
	if err != nil {
		return a.OrPage(ctx, err)
	}
	a.BrokerResponded()
	if err := f.checkSupport(ctx, level, logf); err != nil {
		return err
	}
	f.adaptSettle(logf)
	if err := f.checkUnused(ctx); err != nil {
		return err
	}
	return f.runAndJudge(ctx, a, level, logf)
}

// runAndJudge runs the workloads against brokers with the given transaction.version, and reports the verdict.
func (f *runFlags) runAndJudge(ctx context.Context, a *cli.App, level int16, logf func(string, ...any)) error {
	usable, release := claimMemory()
	defer release()
	f.maxEvents = eventLimit(usable)
	logf("the clients work for %v, or until the history has %d events", f.time, f.maxEvents)
	recorder := verify.NewRecorder()
	finish, err := streamHistory(f.history, recorder)
	if err != nil {
		return cli.Usage("--history: %w", err)
	}
	rounds, err := f.run(ctx, recorder, level, logf)
	history := finishHistory(recorder, f.floors(level, rounds), err)
	unsaved := cli.NotSaved(finish())
	if err = errors.Join(err, unsaved); rounds == 0 {
		return err // the run did not start
	}
	if ctx.Err() != nil {
		return errors.Join(ctx.Err(), err) // an interrupted run has no verdict
	}
	if errors.Is(err, verify.ErrLogsNotRead) && f.restart == nil {
		return cmp.Or(unsaved, f.notJudged(history))
	}
	verdict := verify.Judge(history, history.Floors())
	if (err == nil || f.restart != nil) && len(verdict.Anomalies)+len(verdict.NotJudged) > 0 {
		err = errors.Join(err, f.keepHistory(history))
	}
	if f.view != "" {
		err = errors.Join(err, writeView(f.view, history, logf))
	}
	return errors.Join(err, reportVerdict(a, verdict, func(r *VerdictReport) {
		r.Seed, r.History, r.TransactionVersion = f.seed, f.history, &level
		r.Note = f.lateNote(level)
	}))
}

// name returns the prefix of the run's topics, groups and transactional ids.
func (f *runFlags) name() string { return fmt.Sprintf("oncelog-verify-%x", f.seed) }

// floors returns the minimum activity of a run against brokers with the given transaction.version.
func (f *runFlags) floors(level int16, rounds int) verify.Floors {
	floors := verify.FloorsOf(f.workloads, f.Mishaps, rounds)
	hasPlainProducer := func(w string) bool { return w != verify.Bank && w != verify.Fence && w != verify.Abort }
	if level < 2 && !f.lateGiven && !slices.ContainsFunc(f.workloads, hasPlainProducer) {
		floors.LateCopies = 0 // no client gets any
	}
	return floors
}

// lateNote says how late copies limit the verdict on brokers with the given transaction.version, or returns "".
func (f *runFlags) lateNote(level int16) string {
	switch {
	case level >= 2 || f.Late == 0:
		return ""
	case f.lateGiven:
		return "with this protocol, --late causes anomalies on any broker; to judge the broker, leave it out"
	}
	return "late requests of transactions were not checked, because no broker can recognize them with this protocol; --late sends them"
}

// notJudged saves the history of a run whose broker stopped responding before its logs were read, and returns an
// cli.ExitIncomplete error.
func (f *runFlags) notJudged(history verify.History) error {
	if err := f.keepHistory(history); err != nil {
		return fmt.Errorf("keep the history: %w", err)
	}
	return cli.Failed(cli.ExitIncomplete, "not judged: the broker stopped responding before its logs were read; "+
		"the history up to there is in %s, and the topics oncelog-verify-%x-... may still exist", f.history, f.seed)
}

// run runs the workloads for --duration, records their history, and returns the number of rounds, the periods of
// runRound that must each reach a minimum of activity. Unless --keep is set, it then deletes the workloads' topics and
// groups. level is the brokers' transaction.version.
func (f *runFlags) run(ctx context.Context, recorder *verify.Recorder, level int16, logf func(string, ...any)) (rounds int, err error) {
	for _, name := range f.tolerate {
		recorder.Add(verify.Event{Kind: verify.Tolerate, Value: name})
	}
	recorder.Add(verify.Event{Kind: verify.Round})
	load, err := verify.Start(ctx, recorder, verify.Options{
		Brokers: f.brokers, TransactionTimeout: 2 * time.Second, Settle: f.settle, Seed: f.seed, TV1: level < 2, LateTV1: f.lateGiven,
		Name: f.name(), Workloads: f.workloads, Mishaps: f.Mishaps, Dial: (&net.Dialer{Timeout: dialTime}).DialContext,
		Offered: f.offered,
	})
	if err != nil {
		return 0, err
	}
	rounds = 1 // the minimums of the whole run do not grow with restarts, which can follow each other within a second
	respond, lost := true, false
	if f.restart == nil {
		rounds = f.runRounds(ctx, recorder, logf)
	} else {
		respond, lost = f.restartBrokers(ctx, recorder, logf)
	}
	switch {
	case !respond:
		logf("a broker does not respond, so the logs are not read, and the topics oncelog-verify-%x-... are not deleted", f.seed)
		return rounds, load.Abort()
	case lost:
		err = load.Abort()
	default:
		load.Calm()
		logf("the clients leave, and all is read; if a broker is stuck, this can take minutes")
		err = load.Finish(ctx)
	}
	if !f.keep {
		if ctx.Err() != nil {
			logf("deleting the topics and groups %s-...; press Ctrl-C again to leave them", f.name())
		}
		err = errors.Join(err, load.Remove(context.WithoutCancel(ctx)))
	}
	return rounds, err
}

// runRounds lets the clients work for --duration or until the history is full, begins a round every runRound, and returns
// the number of rounds.
func (f *runFlags) runRounds(ctx context.Context, recorder *verify.Recorder, logf func(string, ...any)) (rounds int) {
	f.warm(ctx, recorder)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watcher.Go(func() {
		if recorder.Await(ctx, func(t verify.Tally) bool { return t.Events >= f.maxEvents }) == nil {
			recorder.Add(verify.Event{Kind: verify.Full})
			stop()
		}
	})
	end := time.NewTimer(f.time)
	defer end.Stop()
	round := time.NewTicker(min(runRound, f.time))
	defer round.Stop()
	rounds = 1
	for working := true; working; {
		select {
		case <-ctx.Done():
			working = false
		case <-end.C:
			working = false
		case <-round.C:
			t := recorder.Tally()
			logf("%d records acknowledged, %d transactions ended", t.Acked, t.Ended)
			if next := time.Duration(rounds+1) * runRound; next <= f.time {
				recorder.Add(verify.Event{Kind: verify.Round})
				rounds++
			}
		}
	}
	return rounds
}

// checkReachable returns nil if one of the brokers accepts a TCP connection. The clients of a load would retry a wrong
// address for too long.
func checkReachable(ctx context.Context, brokers []string) error {
	var failures []error
	for _, address := range brokers {
		conn, err := (&net.Dialer{Timeout: dialTime}).DialContext(ctx, "tcp", address)
		if err == nil {
			return conn.Close()
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// transactionVersion returns the finalized level of the feature transaction.version, or 0 if the brokers report none.
// From level 2, every transaction has its own epoch (KIP-890).
func transactionVersion(ctx context.Context, brokers []string) (int16, error) {
	resp, err := apiVersions(ctx, brokers)
	if err != nil {
		return 0, err
	}
	for _, feature := range resp.FinalizedFeatures {
		if feature.Name == "transaction.version" {
			return feature.MaxVersionLevel, nil
		}
	}
	return 0, nil
}

func writeFile(name string, write func(io.Writer) error) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}

// writeView writes an HTML page that visualizes the operations on one committed offset in the history to the named
// file. If there is none, it only logs that, because such a history still has a verdict.
func writeView(name string, history verify.History, logf func(string, ...any)) error {
	var page bytes.Buffer
	drawn, err := verify.ViewRegisters(&page, history)
	if errors.Is(err, verify.ErrNothingToDraw) {
		logf("%s was not written: %v", name, err)
		return nil
	}
	if err != nil {
		return err
	}
	logf("%s draws %s", name, drawn)
	return os.WriteFile(name, page.Bytes(), 0o666)
}
