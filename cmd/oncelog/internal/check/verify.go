package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/manual"
)

// VerifyCommand returns the command "oncelog verify".
func VerifyCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "verify", Short: "Test whether a broker keeps its promises while things break"}
	a.FormatFlag(cmd)
	cmd.AddCommand(verifyRun(a), verifyChaos(a), verifyAcks(a), cli.EndsAtInterrupt(verifyCheck(a)))
	return cmd
}

func verifyCheck(a *cli.App) *cobra.Command {
	var view string
	cmd := &cobra.Command{
		Use: "check FILE", Short: "Judge a saved history, or one that another program wrote",
		Long: `Judge a history: a file with one JSON object a line, one for each thing that a client
did or was told. verify run writes one with --history; clients in any language can
write one, too. The manual has the format: ` + manual.URL + `internals/format/history.md

Exit codes: 0: no guarantee was broken. 1: one was. 2: the file is not a history. 4: not
proven, because the history has no round event or misses the minimums of its run, because a
check was given up or could not decide, because its restarts failed, or because it does not
fit in memory.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			usable, release := claimMemory()
			defer release()
			history, err := readHistory(args[0], usable)
			if err != nil {
				return err
			}
			if view != "" {
				if err := writeView(view, history, progress(a)); err != nil {
					return unlessBroken(cmd.Context(), err)
				}
			}
			return reportVerdict(a, verify.Judge(history, history.Floors()), nil)
		},
	}
	cmd.Flags().StringVar(&view, "view", "", "also draw one committed offset, as an HTML page in this file")
	return cmd
}

// readHistory reads the named history, if it can be judged with the given bytes of memory.
func readHistory(name string, usable int64) (verify.History, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, cli.Usage("history: %w", err)
	}
	defer file.Close()
	history, err := verify.ReadHistoryWithin(file, usable)
	switch {
	case errors.Is(err, verify.ErrTooLarge):
		return nil, cli.Failed(cli.ExitIncomplete, "%s: %w; check it with more memory, or record a shorter run", name, err)
	case err != nil:
		return nil, cli.Usage("%s: %w", name, err)
	}
	return history, nil
}

// A VerdictReport is the JSON form of a verdict. Durations are in milliseconds.
type VerdictReport struct {
	Seed uint64 `json:"seed,omitempty"`
	// TransactionVersion is the finalized level of transaction.version, if the brokers were queried.
	TransactionVersion *int16 `json:"transaction_version,omitempty"`
	// Note says how that level limits the verdict.
	Note string `json:"note,omitempty"`

	Verdict    verify.Outcome   `json:"verdict"`
	Anomalies  map[string]int   `json:"anomalies"`
	Found      []verify.Anomaly `json:"found"`   // the first few of each name
	Allowed    []verify.Anomaly `json:"allowed"` // findings that do not fail the run, the first of each name
	Missed     []string         `json:"missed"`
	NotJudged  []verify.Anomaly `json:"not_judged,omitempty"` // checks that were abandoned; Missed has them too
	Undecided  []verify.Anomaly `json:"undecided,omitempty"`  // losses that cannot be ruled out; Allowed has them too
	Skipped    []string         `json:"skipped"`              // faults that the brokers do not support
	Figures    verify.Figures   `json:"figures"`
	RecoveryMs int64            `json:"recovery_ms"`
	Replicas   *replicaReport   `json:"replicas,omitempty"`
	Folder     string           `json:"folder,omitempty"`  // directory with the brokers' data, their logs and the history
	History    string           `json:"history,omitempty"` // path of the history file
}

// shownOfEach is how many anomalies of each name are printed.
const shownOfEach = 5

func newVerdictReport(v verify.Verdict) VerdictReport {
	r := VerdictReport{Verdict: v.Outcome(), Anomalies: map[string]int{}, Found: []verify.Anomaly{}, Allowed: []verify.Anomaly{},
		Missed: v.Missed, NotJudged: v.NotJudged, Undecided: v.Undecided,
		Figures: v.Figures, RecoveryMs: v.Figures.Recovery.Milliseconds()}
	for _, one := range v.Anomalies {
		if r.Anomalies[one.Name]++; r.Anomalies[one.Name] <= shownOfEach {
			r.Found = append(r.Found, one)
		}
	}
	seen := map[string]bool{}
	for _, one := range v.Allowed {
		if !seen[one.Name] {
			r.Allowed = append(r.Allowed, one)
		}
		seen[one.Name] = true
	}
	return r
}

// reportVerdict prints the verdict of a verify command, and returns an exit error if it is failed or inconclusive. If more is
// not nil, it is called to add details to the report first.
func reportVerdict(a *cli.App, v verify.Verdict, more func(*VerdictReport)) error {
	r := newVerdictReport(v)
	if more != nil {
		more(&r)
	}
	if a.Format == "json" {
		if err := a.PrintJSON(r); err != nil {
			return err
		}
	} else {
		printVerdict(a, r)
	}
	switch {
	case r.Anomalies[verify.LostTopic] > 0:
		return cli.Failed(cli.ExitFailed, "%w: the broker has lost its topics in a restart; "+
			"if it runs in a container, keep its data directory on a volume", errBroken)
	case r.Verdict == verify.Failed:
		return cli.Failed(cli.ExitFailed, "%w; anomalies: %d", errBroken, len(v.Anomalies))
	case r.Verdict == verify.Inconclusive:
		reasons := slices.Clone(r.Missed)
		for _, one := range r.Undecided {
			reasons = append(reasons, fmt.Sprintf("verify could not decide whether records were lost (%s); "+
				"that needs a dead-letter topic, and so share.version 2", one.Name))
		}
		return cli.Failed(cli.ExitIncomplete, "inconclusive: %s", strings.Join(reasons, "; "))
	}
	return nil
}

// errBroken is the verdict that exit code 1 stands for.
var errBroken = errors.New("a guarantee was broken")

// unlessBroken returns err with the exit code cli.ExitIncomplete if it would cause cli.ExitFailed
// although no guarantee was broken.
func unlessBroken(ctx context.Context, err error) error {
	if err != nil && cli.ExitCode(ctx, err) == cli.ExitFailed && !errors.Is(err, errBroken) {
		return cli.Failed(cli.ExitIncomplete, "%w", err)
	}
	return err
}

// finishHistory returns the history of a run that has ended with err. It adds what verify check needs
// for the same verdict: the minimums of the run, and whether the final logs are missing.
func finishHistory(recorder *verify.Recorder, floors verify.Floors, err error) verify.History {
	if errors.Is(err, verify.ErrLogsNotRead) {
		recorder.Add(verify.Event{Kind: verify.Unread})
	}
	recorder.Add(verify.Event{Kind: verify.Minimums, Floors: &floors})
	return recorder.History()
}

// describeTxnVersion returns a clause, starting with a comma, that explains how a level of transaction.version treats
// late requests.
func describeTxnVersion(level int16) string {
	if level >= 2 {
		return ", each transaction has its own epoch, so a late request is rejected (KIP-890)"
	}
	return ", the transactions of a producer share an epoch, so a late request can change the next transaction (KIP-890)"
}

// printWorkloads prints the figures of the optional workloads (transfers, group upgrades, share groups), if they are not zero.
func printWorkloads(a *cli.App, f *verify.Figures) {
	if f.Transfers+f.Polled > 0 {
		fmt.Fprintf(a.Out, "mixed      %d transfers, %d records read in transactions\n", f.Transfers, f.Polled)
	}
	if f.Taken > 0 {
		fmt.Fprintf(a.Out, "upgrade    %d records given to members, which changed their protocol %d times\n", f.Taken, f.ProtocolChanges)
	}
	if f.Delivered > 0 {
		fmt.Fprintf(a.Out, "share      %d records delivered to workers, %d of them again\n", f.Delivered, f.Redelivered)
	}
	if f.DeadLetters > 0 {
		fmt.Fprintf(a.Out, "given up   %d dead letters compared with the history\n", f.DeadLetters)
	}
}

func printVerdict(a *cli.App, r VerdictReport) {
	f := r.Figures
	if v := r.TransactionVersion; v != nil {
		fmt.Fprintf(a.Out, "target     transaction.version %d%s\n", *v, describeTxnVersion(*v))
	}
	if r.Note != "" {
		fmt.Fprintf(a.Out, "note       %s\n", r.Note)
	}
	fmt.Fprintf(a.Out, "done       %v, %d events, %d rounds\n", f.Took.Round(time.Second), f.Events, f.Rounds)
	fmt.Fprintf(a.Out, "records    %d acknowledged, %d given up, %d read while following, %d through the pipeline\n",
		f.Acked, f.Failed, f.Read, f.Transformed)
	fmt.Fprintf(a.Out, "txns       %d committed, %d aborted, and %d more whose result the client does not know\n",
		f.Committed, f.Aborted, f.Unsure)
	fmt.Fprintf(a.Out, "groups     %d commits; %d producer ids granted\n", f.Positions, f.Grants)
	printWorkloads(a, &f)
	var done []string
	total := 0
	for _, name := range slices.Sorted(maps.Keys(f.Faults)) {
		done = append(done, fmt.Sprintf("%s %d", name, f.Faults[name]))
		total += f.Faults[name]
	}
	if total > 0 {
		fmt.Fprintf(a.Out, "faults     %d, with %d kills: %s\n", total, f.Kills, strings.Join(done, ", "))
	}
	if f.Restarts > 0 {
		fmt.Fprintf(a.Out, "restarts   runs of the command: %d; a broker closed a connection in %d, and the clients went on after %d\n",
			f.Restarts, f.Kills, f.Resumed)
	}
	if len(r.Skipped) > 0 {
		fmt.Fprintf(a.Out, "skipped    %s: the brokers do not offer it\n", strings.Join(r.Skipped, ", "))
	}
	fmt.Fprintf(a.Out, "clients    %d killed, %d zombies, %d late duplicates of requests, %d lost responses, %d connections cut\n",
		f.ClientKills, f.Zombies, f.LateCopies, f.LostAnswers, f.Cuts)
	if total > 0 {
		fmt.Fprintf(a.Out, "recovery   %v at most from everything well to the next acknowledgement, %v to that of the last partition\n",
			f.Recovery.Round(time.Millisecond), f.RecoveryOfEach.Round(time.Millisecond))
	}
	if c := r.Replicas; c != nil {
		fmt.Fprintf(a.Out, "replicas   %d partitions, %d entries and %d records compared, %d ended alike on all brokers; "+
			"%d were given their leader's boundary meanwhile\n",
			c.Partitions, c.Entries, c.Records, c.Settled, c.Installed)
	}
	for _, one := range r.Allowed {
		fmt.Fprintf(a.Out, "allowed    %s: %s\n", one.Name, one.Detail)
	}
	for _, missed := range r.Missed {
		fmt.Fprintf(a.Out, "missed     %s\n", strings.ReplaceAll(missed, "\n", "\n           "))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Anomalies)) {
		fmt.Fprintf(a.Out, "anomaly    %s: %d times\n", name, r.Anomalies[name])
	}
	for _, one := range r.Found {
		fmt.Fprintf(a.Out, "  %s\n", one)
	}
	if len(r.Anomalies) == 0 {
		fmt.Fprintln(a.Out, "anomalies  0")
	}
	if r.Folder != "" {
		fmt.Fprintf(a.Out, "directory  %s\n", r.Folder)
	}
	if r.History != "" {
		fmt.Fprintf(a.Out, "history    %s\n", r.History)
	}
}
