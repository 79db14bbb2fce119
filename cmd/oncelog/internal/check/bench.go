package check

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/bench"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/textfile"
)

// BenchCommand returns the command "oncelog bench".
func BenchCommand(a *cli.App) *cobra.Command {
	return a.CommandGroup(&cobra.Command{
		Use:   "bench",
		Short: "Measure the speed of any broker, and check the data",
		Long: `Measure any Kafka-compatible broker with one client and one set of settings, and
check the data of the run itself: counts, order, contents, duplicates.

Each run creates its own topic and deletes it, also after Ctrl-C. With --rate, latency
counts from the time when a record was due, so it includes the time that a record waits
while the broker stalls. Without --rate, clients send as fast as they can, and latency
includes the time in their full buffers.

Exit codes: 0: measured, and the data is correct. 1: an error, or wrong data. 2: the
command line is wrong. 3: no broker responded. 130: you interrupted the run; it prints
the figures up to then.`,
	},
		benchRun(a, bench.Produce, "Measure writing, from the time a record is due to its response",
			"  oncelog bench produce --duration 30s --size 1024 --acks all\n  oncelog bench produce --rate 5000 --partitions 1 -o json > before.json"),
		benchRun(a, bench.Consume, "Measure reading of a topic, or of records that are written first",
			"  oncelog bench consume --records 1000000 --consumers 2\n  oncelog bench consume --duration 30s\n"+
				"  oncelog bench consume --topic orders"),
		benchRun(a, bench.EndToEnd, "Measure from the time a record is due to its being read",
			"  oncelog bench e2e --rate 1000 --duration 1m"),
		benchRun(a, bench.Txn, "Measure transactions: commits, latency, time until visible",
			"  oncelog bench txn --transaction-size 100 --abort-ratio 0.1\n  oncelog bench txn --rate 200 --producers 4"),
		cli.EndsAtInterrupt(benchCompare(a)))
}

func benchRun(a *cli.App, kind bench.Kind, short, example string) *cobra.Command {
	s := bench.Default(kind)
	cmd := &cobra.Command{
		Use: string(kind), Short: short, Example: example,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// --records alone ends the run; the duration applies too only if both flags were given.
			if cmd.Flags().Changed("records") && !cmd.Flags().Changed("duration") {
				s.Duration = 0
			}
			if kind == bench.Consume && s.Topic != "" && !cmd.Flags().Changed("records") {
				s.Records = 0
			}
			return runBench(cmd.Context(), a, kind, s)
		},
	}
	f := cmd.Flags()
	f.StringVar(&s.Topic, "topic", "", "use this topic and keep it; by default the run creates and deletes its own")
	f.Int32VarP(&s.Partitions, "partitions", "p", s.Partitions, "partitions of a topic that the run makes")
	f.Int16VarP(&s.Replicas, "replicas", "r", s.Replicas, "replication factor of a topic that the run makes, -1 for the broker's default")
	f.IntVar(&s.Size, "size", s.Size, "bytes of a record's value, at least 32")
	f.IntVar(&s.Producers, "producers", s.Producers, "number of producers, each with its own connections")
	f.DurationVar((*time.Duration)(&s.Warmup), "warmup", time.Duration(s.Warmup), "load before the measurement starts")
	f.DurationVar((*time.Duration)(&s.Duration), "duration", time.Duration(s.Duration), "how long to measure; 0: until --records")
	f.StringVar(&s.Acks, "acks", s.Acks, "all (idempotent), 1 or 0")
	f.StringVarP(&s.Compression, "compression", "z", s.Compression, "none, gzip, snappy, lz4 or zstd")
	f.Int32Var(&s.BatchBytes, "batch-bytes", s.BatchBytes, "largest batch, in bytes")
	f.DurationVar((*time.Duration)(&s.Linger), "linger", time.Duration(s.Linger), "how long a batch waits for more records")
	f.IntVar(&s.MaxBuffered, "max-buffered", s.MaxBuffered, "how many records a producer buffers before it blocks")
	f.BoolVar(&s.AllowRemote, "yes-this-cluster", false, "load a cluster that is not on this machine")
	records, rate := "records to write, the warm-up's too; 0 ends with --duration", "records a second of all producers; 0 is as fast as possible"
	switch kind {
	case bench.Consume:
		records = "records to write first, and to read; with --topic and without this flag, the run writes none, and reads what the topic holds"
	case bench.Txn:
		records, rate = "transactions to make; 0 ends with --duration", "transactions a second of all producers; 0 is as fast as possible"
		f.IntVar(&s.TransactionSize, "transaction-size", s.TransactionSize, "records of a transaction")
		f.Float64Var(&s.AbortRatio, "abort-ratio", s.AbortRatio, "share of the transactions that are aborted, 0 to 1")
		f.DurationVar((*time.Duration)(&s.TransactionBackoff), "backoff", 0,
			"how long a producer waits after CONCURRENT_TRANSACTIONS; 0 is the client's default, 20ms")
	case bench.Produce:
		f.BoolVar(&s.ReadBack, "read-back", false, "read what was written and check it record by record")
	}
	f.Int64VarP(&s.Records, "records", "n", s.Records, records)
	if kind != bench.Consume {
		f.Float64Var(&s.Rate, "rate", s.Rate, rate)
	}
	f.IntVar(&s.Consumers, "consumers", s.Consumers, "consumers, each with a client and a share of the partitions")
	f.StringVar(&s.Rack, "rack", "", "client.rack of the consumers, so that they read from the replica in this rack")
	return cmd
}

// runBench runs one benchmark and prints its report, even if the run failed. It returns an error if the run was
// interrupted, had errors or found wrong data.
func runBench(ctx context.Context, a *cli.App, kind bench.Kind, s bench.Settings) error {
	stop := a.ExplainSlowEnd(ctx, "to get the last responses, check the data and clean up")
	report, err := bench.Run(ctx, bench.Options{
		Kind: kind, Settings: s, Brokers: a.Client.Brokers, Client: "oncelog " + cli.Version,
		Dial: a.Dial, Timeout: a.Client.Timeout, Progress: terminal(a),
	})
	stop()
	if errors.Is(err, bench.ErrSettings) || errors.Is(err, conformance.ErrRemote) {
		return cli.Usage("%w", err)
	}
	if report.Schema == 0 {
		return err // the run did not start
	}
	if a.Format == "json" {
		err = errors.Join(err, a.PrintJSON(report))
	} else {
		err = errors.Join(err, report.WriteTable(a.Out))
	}
	switch {
	case report.Interrupted:
		return cli.Failed(cli.ExitInterrupted, "%w", ctx.Err())
	case err != nil:
		return err
	case !report.OK():
		return cli.Failed(cli.ExitFailed, "bench %s: %d errors, data %s",
			kind, report.Errors, map[bool]string{true: "ok", false: "wrong"}[report.Check.OK])
	}
	return nil
}

// maxBenchReport bounds a report of bench, in bytes.
const maxBenchReport = 64 << 20

func benchCompare(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "compare A.json B.json", Short: "Show two reports side by side, and B as a multiple of A",
		Example: "  oncelog bench compare before.json after.json",
		RunE: func(_ *cobra.Command, args []string) error {
			var reports [2]bench.Report
			for i, name := range args {
				content, err := textfile.ReadFile(name, maxBenchReport)
				if err != nil {
					return cli.Usage("%w", err)
				}
				if err := json.Unmarshal(content, &reports[i]); err != nil {
					return cli.Usage("%s is not a report of oncelog bench -o json: %w", name, err)
				}
				if reports[i].Schema != bench.Schema {
					return cli.Usage("%s has schema %d; only %d is supported", name, reports[i].Schema, bench.Schema)
				}
			}
			compared := bench.Compare(reports[0], reports[1])
			var rows [][]string
			for _, c := range compared {
				rows = append(rows, c.Row())
			}
			return a.Print(compared, []string{"FIGURE", "A", "B", "B/A"}, rows)
		},
	}
}
