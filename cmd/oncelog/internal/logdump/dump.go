package logdump

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
)

// Command returns the command "oncelog log".
func Command(a *cli.App) *cobra.Command {
	return a.CommandGroup(&cobra.Command{Use: "log", Short: "Inspect partition logs"}, logDump(a))
}

// dumpFlags are the flags of log dump.
type dumpFlags struct {
	deep   bool
	decode string
	from   int64
	other  bool // --compare
}

func logDump(a *cli.App) *cobra.Command {
	var f dumpFlags
	cmd := &cobra.Command{
		Use:   "dump DIR|FILE|TOPIC:PARTITION",
		Short: "Show the batches of a log, from its files or from a broker",
		Long: `Show the batches of a log: from a partition's directory or one .log file on disk,
without a broker, or from a running broker by TOPIC:PARTITION.

The records of __consumer_offsets, __transaction_state and __share_group_state are decoded. For files,
choose the decoder with --decode, because directories have the topic's id as their name.
The cluster's metadata is decoded without passwords.

With --compare, compare the replicas of a partition: name the directories of one
partition, or the data directories of stopped brokers. Replicas must be equal byte for
byte; where the log is compacted, the newest record of each key must be equal. The
command works on copies of the directories. Exit code 1: the replicas differ.`,
		Example: "  oncelog log dump orders:0 --deep\n  oncelog log dump /var/lib/oncelog/0123...-0 --decode transactions\n  oncelog log dump --compare node1/data node2/data node3/data",
		Args: func(cmd *cobra.Command, args []string) error {
			if f.other {
				return nil
			}
			return cli.Exactly("DIR|FILE|TOPIC:PARTITION")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.other {
				return compareDirs(cmd.Context(), a, args)
			}
			out := bufio.NewWriter(a.Out)
			d := &dumper{app: a, flags: &f, out: out}
			var err error
			if _, missing := os.Stat(args[0]); missing == nil {
				err = d.files(cmd.Context(), args[0])
			} else {
				err = d.online(cmd.Context(), args[0])
			}
			if flushed := out.Flush(); err == nil {
				err = flushed
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&f.deep, "deep", false, "also show the records of each batch")
	cmd.Flags().StringVar(&f.decode, "decode", "auto", "auto (by topic name), none, offsets, transactions, shares or metadata")
	cmd.Flags().BoolVar(&f.other, "compare", false, "compare replicas: DIR DIR...")
	cmd.Flags().Int64Var(&f.from, "from", 0, "start at the batch with this offset")
	return cmd
}

// A dumper prints batches one after the other.
type dumper struct {
	app     *cli.App
	flags   *dumpFlags
	out     *bufio.Writer
	decode  decoder
	started bool
}

// A batchRow is one batch as log dump shows it.
type batchRow struct {
	File        string      `json:"file,omitempty"`
	Position    int64       `json:"position"`
	BaseOffset  int64       `json:"base_offset"`
	LastOffset  int64       `json:"last_offset"`
	Records     int32       `json:"records"`
	Size        int         `json:"size"`
	ProducerID  int64       `json:"producer_id"`
	Epoch       int16       `json:"producer_epoch"`
	Sequence    int32       `json:"base_sequence"`
	LastSeq     int32       `json:"last_sequence"`
	LeaderEpoch int32       `json:"leader_epoch"`
	Timestamp   int64       `json:"max_timestamp"`
	Codec       string      `json:"codec"`
	Flags       string      `json:"flags"`
	Control     string      `json:"control,omitempty"`
	CRC         string      `json:"crc"`
	Content     []recordRow `json:"content,omitempty"`
}

// A recordRow is one record as --deep shows it.
type recordRow struct {
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"timestamp"`
	Key       any    `json:"key"`
	Value     any    `json:"value"`
	Headers   int    `json:"headers,omitempty"`
	Problem   string `json:"problem,omitempty"`
}

var codecNames = [...]string{"none", "gzip", "snappy", "lz4", "zstd"}

// files dumps one .log file, or all .log files of a directory in offset order.
func (d *dumper) files(ctx context.Context, path string) error {
	if err := d.selectDecoder(topicOfDir(path)); err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	names := []string{path}
	if info.IsDir() {
		if names, err = filepath.Glob(filepath.Join(path, "*.log")); err != nil {
			return err
		}
		if len(names) == 0 {
			return cli.Usage("%s has no .log file; name the directory of a partition", path)
		}
		slices.Sort(names)
	}
	for _, name := range names {
		if err := d.file(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// file dumps the batches of one segment file. It returns an error if they are followed by anything but zeros.
func (d *dumper) file(ctx context.Context, name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })() // also ends a read that waits for a pipe
	segment := newSegmentReader(file)
	for position := int64(0); ; {
		batch, err := segment.next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, new(*fs.PathError)):
			return err
		case err != nil:
			return cli.Failed(cli.ExitFailed, "%s: the bytes at position %d are not a complete batch: %w", name, position, err)
		}
		if err := d.batch(batch, filepath.Base(name), position); err != nil {
			return err
		}
		position += int64(batch.Size())
	}
}

// online dumps the partition that arg names as TOPIC:PARTITION by fetching from its leader.
func (d *dumper) online(ctx context.Context, arg string) error {
	topic, partition, err := cli.ParsePartition(arg)
	if err != nil {
		return cli.Usage("%s is neither a file nor TOPIC:PARTITION", arg)
	}
	if err := d.selectDecoder(topic); err != nil {
		return err
	}
	client, err := d.app.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return err
	}
	position := int64(0)
	ends, err := logread.Batches(ctx, client, topics[topic], partition, d.flags.from, func(b record.Batch) error {
		at := position
		position += int64(b.Size())
		return d.batch(b, "", at)
	})
	if err != nil {
		return err
	}
	return d.watermarks(ends)
}

// watermarks prints the last line of the dump of a live partition: its log start, last stable offset and high
// watermark. It prints nothing for JSON output.
func (d *dumper) watermarks(e logread.Ends) error {
	if d.app.Format == "json" {
		return nil
	}
	_, err := fmt.Fprintf(d.out, "log start %d  last stable offset %d  high watermark %d  read up to %d\n", e.LogStart, e.LastStable, e.HighWatermark, e.Read)
	return err
}

// batch prints one record batch, as a table row or JSON, unless it lies before --from. With --deep it includes the
// records. file and position, a byte offset, give its location.
func (d *dumper) batch(b record.Batch, file string, position int64) error {
	if b.LastOffset() < d.flags.from {
		return nil
	}
	row := rowOf(b, file, position)
	if d.flags.deep {
		row.Content = d.content(b)
	}
	if d.app.Format == "json" {
		return d.app.PrintJSON(row)
	}
	if !d.started {
		d.started = true
		fmt.Fprintf(d.out, "%-21s %-8s %-14s %-15s %-6s %-4s %-6s %-5s %s\n", "OFFSETS", "RECORDS", "PRODUCER/EPOCH", "SEQUENCE", "FLAGS", "CRC", "LEADER", "CODEC", "BYTES")
	}
	records := fmt.Sprint(row.Records)
	if row.Control != "" {
		records = row.Control
	}
	fmt.Fprintf(d.out, "%-21s %-8s %-14s %-15s %-6s %-4s %-6d %-5s %d\n", spanOf(row.BaseOffset, row.LastOffset), records,
		dash(row.ProducerID >= 0, "%d/%d", row.ProducerID, row.Epoch), dash(row.Sequence >= 0, "%d-%d", row.Sequence, row.LastSeq),
		row.Flags, row.CRC, row.LeaderEpoch, row.Codec, row.Size)
	for _, r := range row.Content {
		if r.Problem != "" {
			fmt.Fprintf(d.out, "  ! %s\n", r.Problem)
			continue
		}
		fmt.Fprintf(d.out, "  %d  %s = %s\n", r.Offset, shown(r.Key), shown(r.Value))
	}
	return nil
}

func spanOf(first, last int64) string {
	if first == last {
		return fmt.Sprint(first)
	}
	return fmt.Sprintf("%d-%d", first, last)
}

// dash formats the values if meaningful is true, and returns "-" otherwise.
func dash(meaningful bool, format string, values ...any) string {
	if !meaningful {
		return "-"
	}
	return fmt.Sprintf(format, values...)
}

func rowOf(b record.Batch, file string, position int64) batchRow {
	row := batchRow{
		File: file, Position: position, BaseOffset: b.BaseOffset(), LastOffset: b.LastOffset(), Records: b.Count(), Size: b.Size(),
		ProducerID: b.ProducerID(), Epoch: b.ProducerEpoch(), Sequence: b.BaseSequence(), LastSeq: b.LastSequence(),
		LeaderEpoch: b.LeaderEpoch(), Timestamp: b.MaxTimestamp(), Codec: fmt.Sprint(b.Codec()), CRC: "ok", Flags: flagsOf(b),
	}
	if int(b.Codec()) < len(codecNames) {
		row.Codec = codecNames[b.Codec()]
	}
	if b.CRC() != b.Checksum() {
		row.CRC = "BAD"
	}
	if control, ok, err := b.Control(); err != nil {
		row.Control = "BROKEN"
	} else if ok {
		row.Control = "ABORT"
		if control.Commit {
			row.Control = "COMMIT"
		}
	}
	return row
}

// flagsOf returns a letter for each attribute of the batch that is set: T (transactional), C (control), A (log append
// time) and H (delete horizon). It returns "-" if none is.
func flagsOf(b record.Batch) string {
	flags := ""
	for _, f := range []struct {
		set    bool
		letter string
	}{{b.IsTransactional(), "T"}, {b.IsControl(), "C"}, {b.LogAppendTime(), "A"}, {b.HasDeleteHorizon(), "H"}} {
		if f.set {
			flags += f.letter
		}
	}
	if flags == "" {
		return "-"
	}
	return flags
}

// content decodes the records of a batch. If it meets an error, the last row describes it.
func (d *dumper) content(b record.Batch) []recordRow {
	rows := []recordRow{}
	for r, err := range b.Records(nil) {
		if err != nil {
			return append(rows, recordRow{Offset: -1, Problem: err.Error()})
		}
		row := recordRow{Offset: r.Offset, Timestamp: r.Timestamp, Headers: len(r.Headers), Key: textOf(r.Key), Value: textOf(r.Value)}
		if d.decode != nil && !b.IsControl() {
			row.Key, row.Value = d.decode(r.Key, r.Value)
		}
		if b.IsControl() {
			row.Key, row.Value = rowOf(b, "", 0).Control, fmt.Sprintf("% x", r.Value)
		}
		rows = append(rows, row)
	}
	return rows
}

// shown formats a key or a value as one printable line, or as "null" if it is nil.
func shown(v any) string {
	if v == nil {
		return "null"
	}
	return phrase.Printable(fmt.Sprint(v))
}

// textOf returns b as a string, or nil if b is nil.
func textOf(b []byte) any {
	if b == nil {
		return nil
	}
	return string(b)
}
