package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/times"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A seekRow is the offset that group seek committed for one partition.
type seekRow struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed_offset"`
}

// seekFlags are the flags of group seek.
type seekFlags struct {
	to         string
	partitions []int32
}

func groupSeek(a *cli.App) *cobra.Command {
	var f seekFlags
	cmd := &cobra.Command{
		Use: "seek GROUP TOPIC", Short: "Move an empty group to other offsets",
		Long: "Move a group without members to other offsets. stderr shows the old and the new offsets.\n\n" +
			"A time is written as " + times.Examples + ".",
		Example: "  oncelog group seek billing orders --to '1h ago'\n  oncelog group seek billing orders -p 2 --to 8",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("to") {
				return cli.Usage("--to is missing; write --to start to read all records again, or end, a time or an offset")
			}
			return a.Admin(cmd.Context(), func(ctx context.Context, admin *kadm.Client) error {
				target, err := f.offsets(ctx, admin, args[1])
				if err != nil {
					return err
				}
				return seek(ctx, a, admin, args[0], target)
			}, cli.ForChanges())
		},
	}
	cmd.Flags().StringVar(&f.to, "to", "", "start (earliest), end (latest), a time or an offset; limited to offsets that exist (required)")
	cmd.Flags().Int32SliceVarP(&f.partitions, "partition", "p", nil, "move only this partition; can be repeated")
	return cmd
}

// offsets returns the offsets in a topic that the flags select.
func (f *seekFlags) offsets(ctx context.Context, admin *kadm.Client, topic string) (kadm.Offsets, error) {
	where, err := changes.ParseTarget(f.to)
	if err != nil {
		return nil, cli.Usage("--to %v", err)
	}
	target, err := where.Offsets(ctx, admin, topic)
	if errors.Is(err, changes.ErrLooksLikeTime) {
		return nil, cli.Usage("--to %v", err)
	} else if err != nil {
		return nil, refusedAs(err, cli.TopicError("find the offsets of", topic, err, ""))
	}
	if err := cli.CheckPartitionsExist(topic, len(target[topic]), f.partitions); err != nil {
		return nil, err
	}
	target.KeepFunc(func(o kadm.Offset) bool { return len(f.partitions) == 0 || slices.Contains(f.partitions, o.Partition) })
	return target, nil
}

func seek(ctx context.Context, a *cli.App, admin *kadm.Client, group string, target kadm.Offsets) error {
	before, notKnown := groupOffsets(ctx, admin, group)
	if err := changes.Commit(ctx, admin, group, target); errors.Is(err, changes.ErrMembers) {
		return cli.Failed(cli.ExitFailed, "group %s has members: stop them first, then repeat this", group)
	} else if err != nil {
		return refusedAs(err, cli.Failed(cli.ExitFailed, "seek %s: %w", group, err))
	}
	if notKnown != nil {
		fmt.Fprintf(a.Err, "the old offsets are not known: %s\n", phrase.Printable(notKnown.Error()))
	} else if len(before) == 0 {
		fmt.Fprintf(a.Err, "group %s is new, or had no offsets; if its name is mistyped, use oncelog group delete\n", phrase.Printable(group))
	}
	found := cli.NewListing("GROUP", "TOPIC", "PARTITION", "COMMITTED")
	for _, o := range target.Sorted() {
		found.Add(seekRow{group, o.Topic, o.Partition, o.At}, group, o.Topic, o.Partition, o.At)
		if notKnown == nil {
			fmt.Fprintf(a.Err, "%s-%d: %s\n", o.Topic, o.Partition, describeSeek(before, o))
		}
	}
	return a.PrintListing(found)
}

// describeSeek returns the old and the new offset of a partition as text.
func describeSeek(before kadm.Offsets, to kadm.Offset) string {
	from, had := before.Lookup(to.Topic, to.Partition)
	switch {
	case !had || from.At < 0:
		return fmt.Sprintf("none -> %d", to.At)
	case from.At < to.At:
		return fmt.Sprintf("%d -> %d (skips %d)", from.At, to.At, to.At-from.At)
	}
	return fmt.Sprintf("%d -> %d", from.At, to.At)
}

// groupOffsets returns the committed offsets of a consumer group, or the start offsets of a share group.
func groupOffsets(ctx context.Context, admin *kadm.Client, group string) (offsets kadm.Offsets, err error) {
	committed, err := admin.FetchOffsets(ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	if len(committed) > 0 {
		return committed.Offsets(), committed.Error()
	}
	shared, err := admin.DescribeShareGroupOffsets(ctx, group)
	if err = errors.Join(err, shared.Error()); cli.IsTransient(err) {
		return nil, err
	}
	// Other errors mean that it is not a share group, or that the broker has none.
	shared[group].Offsets.Each(func(o kadm.ShareOffset) { offsets.AddOffset(o.Topic, o.Partition, o.StartOffset, -1) })
	return offsets, shared[group].Offsets.Error()
}
