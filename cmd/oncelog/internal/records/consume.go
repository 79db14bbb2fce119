package records

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/times"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
)

// consumeFlags are the flags of the consume command.
type consumeFlags struct {
	group       string
	share       string
	offset      string
	partitions  []int32
	count       int
	exit        bool
	uncommitted bool
	control     bool
	hasTimeout  bool // --timeout was given
	recordPrinter
}

// ConsumeCommand returns the command "oncelog consume".
func ConsumeCommand(a *cli.App) *cobra.Command {
	var f consumeFlags
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "consume TOPIC...",
		Short: "Print records; by default only committed ones",
		Long: `Print records as they arrive. Records of open and aborted transactions are hidden;
--read-uncommitted shows them.

--offset is start, end, -N (the last N records of each partition), a number, or a time:
` + times.Examples + `.
With --group, the offsets that the group has committed are used instead.
With --exit-at-end too, the command reads to the end, commits and leaves the group.

With --share, the command is a worker of a share group: it accepts records once they are
printed. The group decides which records it gets. --offset start or end changes where a
new group begins, by default at the end. It cannot change that for a group that exists.

Without --group, the default of --timeout applies only to the start: the command then outlasts
any outage of its brokers, unless you pass --timeout.

-o json prints JSON objects, as --json does.

--format: %t topic, %p partition, %o offset, %T timestamp in ms, %k key,
%v or %s value, %h headers, \n and \t. Without --format, a null value is shown as [tombstone].

Keys and values that were written with a schema are shown as JSON. --json has them in
key_json and value_json. If one cannot be decoded, its bytes are shown, and stderr says why,
once for each cause.

--json prints one object a line, which produce --input json reads. It has key_base64,
value_base64 and headers_base64 where text would lose information: bytes that are not
UTF-8, the order of headers, or a header without a value.`,
		Example: "  oncelog consume orders -e\n  oncelog consume orders --show-control --read-uncommitted -e",
		RunE: func(cmd *cobra.Command, topics []string) error {
			if err := f.checkShare(cmd.Flags()); err != nil {
				return err
			}
			if len(f.partitions) > 0 && (f.group != "" || f.share != "") {
				return cli.Usage("--partition cannot be used with --group or --share, because the group assigns the partitions")
			}
			f.applyJSONAlias()
			f.hasTimeout = cmd.Flags().Changed("timeout")
			if ms, isTime := times.Parse(f.offset, time.Now()); isTime {
				f.offset = fmt.Sprint("@", ms)
			}
			return cli.ExplainDeleted(consume(cmd.Context(), a, topics, &f))
		},
	})
	flags := cmd.Flags()
	flags.StringVarP(&f.group, "group", "g", "", "consume as a member of this group and commit")
	flags.StringVar(&f.share, "share", "", "consume as a worker of this share group, and accept what is printed")
	flags.StringVarP(&f.offset, "offset", "o", "start", "where to start")
	flags.Int32SliceVarP(&f.partitions, "partition", "p", nil, "read only this partition; can be repeated")
	flags.IntVarP(&f.count, "count", "n", 0, "stop after this many records; 0: no limit")
	flags.BoolVarP(&f.exit, "exit-at-end", "e", false, "stop at the present end of each partition")
	flags.BoolVar(&f.uncommitted, "read-uncommitted", false, "show open and aborted transactions too")
	flags.BoolVar(&f.control, "show-control", false, "show the control records that end transactions")
	f.recordPrinter.on(flags, `%t-%p %o %k %v\n`)
	return cmd
}

// applyJSONAlias treats -o json as --json, as other commands do. In this command, -o is otherwise short for --offset.
func (f *consumeFlags) applyJSONAlias() {
	if f.offset == "json" {
		f.offset, f.json = "start", true
	}
}

// start parses --offset into the offset at which the client starts to consume.
func (f *consumeFlags) start() (kgo.Offset, error) {
	none := kgo.NewOffset()
	switch {
	case f.offset == "start":
		return none.AtStart(), nil
	case f.offset == "end":
		return none.AtEnd(), nil
	case strings.HasPrefix(f.offset, "@"):
		ms, err := strconv.ParseInt(f.offset[1:], 10, 64)
		if err != nil {
			return none, cli.Usage("--offset %q must be @ and milliseconds since 1970", f.offset)
		}
		return none.AfterMilli(ms), nil
	}
	n, err := strconv.ParseInt(f.offset, 10, 64)
	switch {
	case err != nil:
		return none, cli.Usage("--offset must be start, end, -N, a number, or a time such as %s, not %q", times.Examples, f.offset)
	case n < 0:
		return none.AtEnd().Relative(n), nil
	}
	return none.At(n), nil
}

func (f *consumeFlags) options(topics []string) ([]kgo.Opt, error) {
	start, err := f.start()
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{f.selection(topics, start), kgo.ConsumeResetOffset(start), kgo.FetchMaxWait(500 * time.Millisecond)}
	if !f.uncommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if f.control || f.exit {
		// The last record before the end may be a control record, so -e has to see them.
		opts = append(opts, kgo.KeepControlRecords())
	}
	if f.group != "" {
		opts = append(opts, kgo.ConsumerGroup(f.group), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
	}
	return opts, nil
}

// selection returns the option that selects the topics or, with --partition, those partitions of each.
func (f *consumeFlags) selection(topics []string, start kgo.Offset) kgo.Opt {
	if len(f.partitions) == 0 {
		return kgo.ConsumeTopics(topics...)
	}
	starts := map[string]map[int32]kgo.Offset{}
	for _, topic := range topics {
		starts[topic] = map[int32]kgo.Offset{}
		for _, p := range f.partitions {
			starts[topic][p] = start
		}
	}
	return kgo.ConsumePartitions(starts)
}

// reads reports whether --partition includes a partition.
func (f *consumeFlags) reads(partition int32) bool {
	return len(f.partitions) == 0 || slices.Contains(f.partitions, partition)
}

func consume(ctx context.Context, a *cli.App, topics []string, f *consumeFlags) error {
	if f.share != "" {
		return consumeShared(ctx, a, topics, f)
	}
	opts, err := f.options(topics)
	if err != nil {
		return err
	}
	decoding, stopDecoding := withGrace(ctx, decodeGrace)
	defer stopDecoding()
	if f.schemas, err = newDeserializer(decoding, a, &f.registry); err != nil {
		return err
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	var ends *remaining
	if f.exit {
		err := a.Admin(ctx, func(ctx context.Context, admin *kadm.Client) (err error) {
			ends, err = f.remaining(ctx, admin, topics, stop)
			return err
		})
		if err != nil {
			return err
		}
		opts = append(opts, ends.options()...)
	}
	group := &member{app: a, group: f.group}
	if f.group != "" {
		opts = append(opts, group.options()...)
		defer a.ExplainSlowEnd(ctx, "to commit the offsets and leave the group")()
	}
	client, err := a.Dial(ctx, opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := warnMissing(ctx, a, client, topics, f.partitions); err != nil {
		return err
	}
	out := bufio.NewWriter(a.Out)
	err = f.whileResponding(reading, a, client, func(ctx context.Context) error { return f.poll(ctx, client, group, out, ends) })
	if err == nil {
		err = out.Flush()
	}
	if f.group != "" {
		if err == nil { // do not commit records that were not printed
			err = group.commitLast(ctx, client)
		}
		client.AllowRebalance()
	}
	if err == nil && f.exit && !f.uncommitted && ctx.Err() == nil {
		if err := reportWaiting(ctx, a, client, topics, f.reads); err != nil { // all requested records have been printed
			fmt.Fprintf(a.Err, "cannot tell whether records wait for a transaction: %s\n", phrase.PrintableLines(err.Error()))
		}
	}
	return err
}

// warnMissing prints a warning on standard error for each of the topics that does not exist. The consumer waits until
// they are created. It returns an error if an existing topic lacks one of the partitions.
func warnMissing(ctx context.Context, a *cli.App, client *kgo.Client, topics []string, partitions []int32) error {
	ctx, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	found, err := a.AdminOf(client).ListTopicsWithInternal(ctx, topics...)
	for _, topic := range found.Sorted() {
		if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			fmt.Fprintf(a.Err, "%v\n  waiting until it is created\n", cli.TopicError("consume", topic.Topic, topic.Err, ""))
		}
		if err == nil && topic.Err == nil {
			err = cli.CheckPartitionsExist(topic.Topic, len(topic.Partitions), partitions)
		}
	}
	return err
}

// finishTime bounds each request that consume sends after an interrupt.
const finishTime = 5 * time.Second

// decodeGrace is how long consume waits for schemas after an interrupt, to print the records that it has already fetched.
const decodeGrace = time.Second

// withGrace returns a context that is canceled when ctx has been done for the duration grace.
func withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		sleep.For(longer, grace)
		cancel()
	})
	return longer, func() {
		stop()
		cancel()
	}
}

// finishing returns the context for a last request, which is also sent after an interrupt.
func finishing(ctx context.Context, a *cli.App) (context.Context, context.CancelFunc) {
	ctx, stop := withGrace(ctx, finishTime)
	ctx, cancel := context.WithTimeout(ctx, max(finishTime, a.Client.Timeout))
	return ctx, func() {
		cancel()
		stop()
	}
}

// whileResponding calls read, and ends it once no broker has responded for --timeout. Without --group, the default of that
// flag does not apply, because scripts rely on a consumer that outlasts any outage.
func (f *consumeFlags) whileResponding(ctx context.Context, a *cli.App, client *kgo.Client, read func(context.Context) error) error {
	if f.group == "" && !f.hasTimeout {
		return read(ctx)
	}
	return a.WhileResponding(ctx, client, read)
}

// poll fetches records and prints them to out until --count or the end offsets in ends (if not nil) are reached, or
// until ctx is done, which is not an error. In a group, it commits after each poll.
func (f *consumeFlags) poll(ctx context.Context, client *kgo.Client, group *member, out *bufio.Writer, ends *remaining) error {
	printed := 0
	for !ends.reached() {
		fetches := client.PollRecords(ctx, f.count-printed) // polled records are committed, so poll no more than will be printed
		for iter := fetches.RecordIter(); !iter.Done(); {
			record := iter.Next()
			if !ends.observe(record) || record.Attrs.IsControl() && !f.control {
				continue
			}
			if err := f.write(out, record, ""); err != nil {
				return err
			}
			if printed++; printed == f.count {
				return nil
			}
		}
		if err := out.Flush(); err != nil {
			return err
		}
		if err := group.pollError(fetches); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			if errors.Is(err, kerr.UnknownServerError) {
				return fmt.Errorf("%w\n  the broker's log has the cause, such as a deleted file", err)
			}
			return err
		}
		if f.group != "" {
			if err := group.commit(ctx, client); err != nil && ctx.Err() == nil {
				return err
			}
			client.AllowRebalance()
		}
	}
	return nil
}
