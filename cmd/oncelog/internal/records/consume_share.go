package records

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/sharegroup"
)

// checkShare rejects flags that cannot be used with --share, and normalizes --offset for a share group.
func (f *consumeFlags) checkShare(flags *pflag.FlagSet) error {
	if f.share == "" {
		return nil
	}
	for _, name := range []string{"group", "exit-at-end", "read-uncommitted", "show-control"} {
		if flags.Changed(name) {
			return cli.Usage("--%s cannot be used with --share", name)
		}
	}
	switch {
	case !flags.Changed("offset"):
		f.offset = ""
	case f.offset == "json":
		f.offset, f.json = "", true
	case f.offset != "start" && f.offset != "end":
		return cli.Usage("--offset must be start or end with --share; oncelog group seek moves a group to other offsets")
	}
	return nil
}

// shareOptions returns the client options for consuming the topics in a share group. They fetch only during a poll,
// and at most --count records at a time, because each delivery is counted. On a busy machine, franz-go can still start
// one more fetch as a poll ends; it releases those records when it closes.
func (f *consumeFlags) shareOptions(topics []string) []kgo.Opt {
	options := []kgo.Opt{kgo.ShareGroup(f.share), kgo.ConsumeTopics(topics...), kgo.MaxConcurrentFetches(0)}
	if f.count > 0 {
		options = append(options, kgo.ShareMaxRecords(int32(f.count)), kgo.ShareMaxRecordsStrict())
	}
	return options
}

// placeShareGroup sets the share group's offset reset policy, which applies to partitions that are new to the group,
// from --offset. It does nothing if the flag was not given.
func placeShareGroup(ctx context.Context, a *cli.App, f *consumeFlags) error {
	if f.offset == "" {
		return nil
	}
	reset := map[string]string{"start": "earliest", "end": "latest"}[f.offset]
	return a.Connected(ctx, func(ctx context.Context, client *kgo.Client) error {
		return sharegroup.Configure(ctx, client, f.share, map[string]string{sharegroup.OffsetReset: reset})
	})
}

// warnNotAccepted prints a warning for each partition whose share group acknowledgment failed, because its printed
// records may be delivered again.
func warnNotAccepted(a *cli.App, results kgo.ShareAckResults) {
	for _, r := range results {
		if r.Err != nil {
			why := explain.PrintableLines(r.Err.Error())
			fmt.Fprintf(a.Err, "some printed records of %s-%d may be delivered again: %s\n", r.Topic, r.Partition, why)
		}
	}
}
