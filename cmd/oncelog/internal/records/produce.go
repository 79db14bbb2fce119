package records

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/bench"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/shell"
)

// produceFlags are the flags of the produce command.
type produceFlags struct {
	key, keyDelimiter string
	headers           []string
	partition         int32
	hasPartition      bool // -p was given, so it overrides the partition of a line
	keepPartitions    bool
	acks              string
	input, delimiter  string
	exactly           bool // only the exact --delimiter ends a record
	txn               string
	abort, hang       bool
	plain             bool
	codec             string
	schema, message   string
	registry          cli.RegistryFlags
	encode            func(value []byte) ([]byte, error) // nil if values are sent unchanged
}

// ProduceCommand returns the command "oncelog produce".
func ProduceCommand(a *cli.App) *cobra.Command {
	var f produceFlags
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "produce TOPIC",
		Short: "Write records read from standard input, one a line",
		Long: `Write records read from standard input, one a line, and print where each went: its
topic, partition and offset. Lines for different partitions can come in any order. With
--acks 0, the offset is -1, because the broker sends no response.

With --input json, each line is an object such as {"key": "k", "value": "v"}. You can
also pipe in the output of consume --json: partition, timestamp, headers and bytes are
kept. -p overrides the partition of each line, and -p -1 lets the key choose. The command
stops before a record from another topic whose partition is not that of its key, unless
you pass -p or --keep-partitions.

With --schema, values are JSON, and are written as Avro, Protobuf or JSON with the schema
of a file, which is registered as TOPIC-value. Instead of a file, it can be the id of a
schema, or latest. The imports of a .proto file are found in its directory or in one
above it, and are registered too. --schema-message chooses another message than the first.

With --txn, all records are one transaction. It is committed at the end of the input,
aborted with --abort, or left open with --hang, as by an application that crashes. It
times out after 40 seconds.`,
		Example: `  echo hello | oncelog produce orders -k customer-1
  seq 10 | oncelog produce orders --txn pay-1 --abort
  oncelog consume orders -e --json | oncelog produce copy --input json --keep-partitions
  oncelog consume orders.dlq -e --json | oncelog produce orders --input json -p -1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.hasPartition = cmd.Flags().Changed("partition")
			if err := f.check(); err != nil {
				return err
			}
			f.exactly = cmd.Flags().Changed("delimiter")
			signal.Ignore(syscall.SIGPIPE) // closed output stops the printing, but not the producing
			return f.explainFenced(cli.ExplainDeleted(produce(cmd.Context(), a, args[0], &f)))
		},
	})
	flags := cmd.Flags()
	flags.StringVarP(&f.key, "key", "k", "", "key for all records")
	flags.StringVarP(&f.keyDelimiter, "key-delimiter", "K", "", "split each line into key and value at this text")
	flags.StringArrayVarP(&f.headers, "header", "H", nil, "a header for all records, name=value (repeat)")
	flags.Int32VarP(&f.partition, "partition", "p", -1, "write to this partition; -1 chooses by key")
	flags.BoolVar(&f.keepPartitions, "keep-partitions", false, "with --input json: keep the partition of each line, whatever its key is")
	flags.StringVar(&f.acks, "acks", "all", "0, 1 or all; 0 and 1 also turn idempotence off")
	flags.StringVar(&f.input, "input", "text", "text (a value on each line) or json (an object on each line, as consume --json prints it)")
	flags.StringVarP(&f.delimiter, "delimiter", "D", "\n", "text that ends a record; by default a line end, LF or CRLF")
	flags.StringVar(&f.txn, "txn", "", "transactional id: write all records in one transaction")
	flags.BoolVar(&f.abort, "abort", false, "with --txn: abort at the end")
	flags.BoolVar(&f.hang, "hang", false, "with --txn: leave the transaction open")
	flags.BoolVar(&f.plain, "no-idempotence", false, "write without a producer id")
	flags.StringVarP(&f.codec, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	flags.StringVar(&f.schema, "schema", "", "write values with this schema: a file (.avsc, .json or .proto), an id, or latest")
	SchemaMessageFlag(flags, &f.message)
	f.registry.On(flags)
	a.FormatFlag(cmd)
	return cmd
}

func (f *produceFlags) check() error {
	switch {
	case f.txn == "" && (f.abort || f.hang):
		return cli.Usage("--abort and --hang need --txn")
	case f.abort && f.hang:
		return cli.Usage("--abort and --hang cannot be used together")
	case f.txn != "" && (f.acks != "all" || f.plain):
		return cli.Usage("--txn needs --acks all and idempotence")
	case f.input != "text" && f.input != "json":
		return cli.Usage("--input must be text or json, not %q", f.input)
	case f.keepPartitions && f.input != "json":
		return cli.Usage("--keep-partitions needs --input json")
	case f.keepPartitions && f.hasPartition:
		return cli.Usage("--keep-partitions and --partition cannot be used together")
	case f.message != "" && f.schema == "":
		return ErrMessageWithoutSchema
	case f.delimiter == "":
		return cli.Usage("--delimiter cannot be empty")
	}
	return nil
}

func (f *produceFlags) options() ([]kgo.Opt, error) {
	codec, ok := bench.Codecs[f.codec]
	if !ok {
		return nil, cli.Usage("--compression must be none, gzip, snappy, lz4 or zstd, not %q", f.codec)
	}
	acks, ok := bench.Acks[f.acks]
	if !ok {
		return nil, cli.Usage("--acks must be 0, 1 or all, not %q", f.acks)
	}
	opts := append([]kgo.Opt{kgo.AllowAutoTopicCreation(), kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(partitioner{})}, acks...)
	opts = append(opts, kgo.ProducerBatchMaxBytes(clientLimit), kgo.BrokerMaxWriteBytes(clientLimit))
	if f.plain {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	if f.input == "json" {
		opts = append(opts, kgo.RecordDeliveryTimeout(0)) // each record has its own timeout: see sendAll
	}
	if f.txn != "" {
		opts = append(opts, kgo.TransactionalID(f.txn), kgo.TransactionTimeout(txnTimeout))
	} else {
		opts = append(opts, kgo.AllowIdempotentProduceCancellation()) // nothing is sent after a record that failed
	}
	return opts, nil
}

func produce(ctx context.Context, a *cli.App, topic string, f *produceFlags) error {
	opts, err := f.options()
	if err != nil {
		return err
	}
	client, err := a.Dial(ctx, opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	if f.schema != "" {
		if f.encode, err = encoder(ctx, a, &f.registry, topic, f.schema, f.message); err != nil {
			return err
		}
	}
	if f.txn != "" {
		if err := client.BeginTransaction(); err != nil {
			return fmt.Errorf("begin transaction %s: %w", f.txn, err)
		}
	}
	s := &sender{app: a, flags: f, client: client, out: bufio.NewWriter(a.Out), hasFailed: make(chan struct{})}
	s.topicLimit = sync.OnceValue(func() int64 { return s.readTopicLimit(ctx, topic) })
	if err := s.sendAll(ctx, topic); err != nil {
		err = s.endedEarly(ctx, err)
		if errors.Is(err, kgo.ErrRecordTimeout) {
			return s.explainTimeout(ctx, topic, err)
		}
		return err
	}
	return errors.Join(endTransaction(ctx, a, client, f, int(s.sent.Load())), s.flushOutput())
}

// txnTimeout is the timeout of the transaction of --txn, which counts from its first record.
const txnTimeout = 40 * time.Second

// explainFenced adds the possible causes to err if the broker has ended the transaction of --txn. Its error is the same for both.
func (f *produceFlags) explainFenced(err error) error {
	isEnded := errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidTxnState)
	if f.txn == "" || !isEnded {
		return err
	}
	return fmt.Errorf("%w\n  the input must end within the transaction's timeout of %v, and no other producer may use its id; "+
		"for the cause, see: oncelog txn explain %s", err, txnTimeout, shell.Argument(f.txn))
}

// endTransaction commits the transaction, aborts it (--abort) or leaves it open (--hang), and prints the outcome with
// the number of records sent. It does nothing without --txn.
func endTransaction(ctx context.Context, a *cli.App, client *kgo.Client, f *produceFlags, sent int) error {
	if f.txn == "" {
		return nil
	}
	records := phrase.Count(sent, "record")
	if f.hang {
		fmt.Fprintf(a.Err, "transaction %s left open with %s; read_committed consumers stop at its first record until it times out\n",
			f.txn, records)
		return nil
	}
	ending, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	how, verb := kgo.TryCommit, "commit"
	if f.abort {
		how, verb = kgo.TryAbort, "abort"
	}
	if err := clients.EndTransaction(ending, client, how); errors.Is(err, clients.ErrUnknown) {
		return fmt.Errorf("%s transaction %s (see oncelog txn describe %s): %w", verb, f.txn, shell.Argument(f.txn), err)
	} else if err != nil {
		return fmt.Errorf("%s transaction %s: %w", verb, f.txn, err)
	}
	if f.abort {
		fmt.Fprintf(a.Err, "transaction %s aborted: %s written, none visible to read_committed consumers\n", f.txn, records)
		return nil
	}
	fmt.Fprintf(a.Err, "transaction %s committed: %s\n", f.txn, records)
	return nil
}
