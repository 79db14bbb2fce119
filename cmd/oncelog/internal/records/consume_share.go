package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/shareconsumer"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sharegroup"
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

// consumeShared prints records as a worker of a share group, until --count is reached or ctx is done.
func consumeShared(ctx context.Context, a *cli.App, topics []string, f *consumeFlags) (err error) {
	decoding, stopDecoding := withGrace(ctx, decodeGrace)
	defer stopDecoding()
	if f.schemas, err = newDeserializer(decoding, a, &f.registry); err != nil {
		return err
	}
	if err := placeShareGroup(ctx, a, f); err != nil {
		return err
	}
	defer a.ExplainSlowEnd(ctx, "to accept the printed records and leave the group")()
	client, err := a.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := warnMissing(ctx, a, client, topics, nil); err != nil {
		return err
	}
	worker := shareconsumer.New(client, f.share, topics)
	err = f.whileResponding(ctx, a, client, func(ctx context.Context) error { return f.pollShared(ctx, a, worker) })
	leaving, cancel := finishing(ctx, a)
	defer cancel()
	_ = worker.Close(leaving) // otherwise the locks end with the connections, and the membership with its timeout
	return err
}

// pollShared prints records, and then accepts them. It asks for no more records than it will print, because the group
// counts each delivery.
func (f *consumeFlags) pollShared(ctx context.Context, a *cli.App, worker *shareconsumer.Consumer) error {
	accepting, cancel := withGrace(ctx, finishTime) // printed records are also accepted after an interrupt
	defer cancel()
	out := bufio.NewWriter(a.Out)
	for printed := 0; ctx.Err() == nil && (f.count <= 0 || printed < f.count); {
		records, failure := worker.Poll(ctx, max(0, f.count-printed))
		for _, record := range records {
			if err := f.write(out, record, ""); err != nil {
				return err
			}
		}
		if err := out.Flush(); err != nil {
			return err
		}
		printed += len(records)
		warnNotAccepted(a, worker.Accept(accepting))
		if failure != nil && ctx.Err() == nil {
			return failure
		}
	}
	return nil
}

// placeShareGroup sets the share group's offset reset policy, which applies to partitions that are new to the group,
// from --offset. It does nothing if the flag was not given, and fails if the group exists with another policy.
func placeShareGroup(ctx context.Context, a *cli.App, f *consumeFlags) error {
	if f.offset == "" {
		return nil
	}
	reset := map[string]string{"start": "earliest", "end": "latest"}[f.offset]
	return a.Connected(ctx, func(ctx context.Context, client *kgo.Client) error {
		if err := a.Retry(ctx, func() error { return checkReset(ctx, client, f.share, reset) }); err != nil {
			return err
		}
		return sharegroup.Configure(ctx, client, f.share, map[string]string{sharegroup.OffsetReset: reset})
	})
}

// checkReset returns an error if a share group exists, and has another offset reset policy than reset. A change would
// also decide where its other workers begin in a new topic or partition.
func checkReset(ctx context.Context, client *kgo.Client, group, reset string) error {
	settings, err := clients.Settings(ctx, client, kmsg.ConfigResourceTypeGroupConfig, group, sharegroup.OffsetReset)
	if err != nil {
		return fmt.Errorf("read the settings of group %s: %w", group, err)
	}
	if settings[sharegroup.OffsetReset] == reset {
		return nil
	}
	described, err := kadm.NewClient(client).DescribeShareGroups(ctx, group)
	err = cmp.Or(err, described.Error())
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("describe group %s: %w", group, err)
	}
	return cli.Failed(cli.ExitFailed, "group %s exists, and has %s=%s, which --offset would change for all its workers; "+
		"leave out --offset, and move the group with oncelog group seek", group, sharegroup.OffsetReset, settings[sharegroup.OffsetReset])
}

// warnNotAccepted prints a warning for each partition whose share group acknowledgment failed, because its printed
// records may be delivered again.
func warnNotAccepted(a *cli.App, results kgo.ShareAckResults) {
	for _, r := range results {
		if r.Err != nil {
			why := phrase.PrintableLines(r.Err.Error())
			fmt.Fprintf(a.Err, "some printed records of %s-%d may be delivered again: %s\n", r.Topic, r.Partition, why)
		}
	}
}
