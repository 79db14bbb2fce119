package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/console"
)

// A groupRow is one group as group list shows it.
type groupRow struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Type        string `json:"type"` // "classic", "consumer" for the new protocol (KIP-848), or "share"
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`

	// With --lag, these are as in console.GroupOverview.
	Lag      *int64 `json:"lag,omitempty"`
	Progress string `json:"progress,omitempty"`
}

func groupList(a *cli.App) *cobra.Command {
	var withLag bool
	cmd := &cobra.Command{
		Use: "list", Short: "List groups",
		Long: `List groups. LAG is at most how many records follow the committed offsets, as in the console.
A + means that other partitions have records but no commit. A dash means that the group has
no commits, and ? that its lag is not known.`,
	}
	cmd.RunE = a.ReadPartly(func(ctx context.Context, client *kgo.Client, _ []string) (func() error, error) {
		admin := a.AdminOf(client)
		var groups kadm.ListedGroups
		list := func() (err error) {
			groups, err = admin.ListGroups(ctx)
			return err
		}
		var lags map[string]console.GroupOverview
		show, missing := coordinatorList{"groups", leaders.Groups}.read(ctx, client, list, func() error { return printGroups(a, groups, lags) })
		if _, onTerminal := a.Out.(*cli.Terminal); !cmd.Flags().Changed("lag") {
			withLag = onTerminal && a.Format == "table"
		}
		if show == nil || !withLag {
			return show, missing
		}
		lags = map[string]console.GroupOverview{}
		if err := surveyGroups(ctx, a, lags); err != nil {
			return show, errors.Join(missing, fmt.Errorf("the lag is not known: %w", err))
		}
		return show, errors.Join(missing, unknownLags(ctx, admin, groups, lags))
	})
	cmd.Flags().BoolVar(&withLag, "lag", false, "add the lag, which a table on a terminal has anyway")
	return cmd
}

// surveyGroups stores the page's overview of each group in into, by name.
func surveyGroups(ctx context.Context, a *cli.App, into map[string]console.GroupOverview) error {
	options, err := a.Client.Options()
	if err != nil {
		return err
	}
	page := console.New(console.Config{Client: options})
	defer page.Close()
	overview, err := page.Overview(ctx)
	if err != nil {
		return err
	}
	for _, g := range overview.Groups {
		into[g.Name] = g
	}
	return nil
}

// unknownLags returns an error that names the groups whose lag is not known, or nil if there are none.
func unknownLags(ctx context.Context, admin *kadm.Client, groups kadm.ListedGroups, lags map[string]console.GroupOverview) error {
	var unknown, topics []string
	for _, name := range groups.Groups() {
		if g, surveyed := lags[name]; !surveyed || g.Progress == "unknown" {
			unknown = append(unknown, name)
			for _, p := range g.Offsets {
				topics = append(topics, p.Topic)
			}
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	const shown = 3
	return errors.Join(fmt.Errorf("the lag of %s is not known; see oncelog group describe", phrase.FirstOf(unknown, shown)),
		leaders.Check(ctx, admin, topics...))
}

// printGroups prints the groups, with their lag unless lags is nil.
func printGroups(a *cli.App, groups kadm.ListedGroups, lags map[string]console.GroupOverview) error {
	found := cli.NewListing("GROUP", "STATE", "TYPE", "PROTOCOL", "COORDINATOR")
	if lags != nil {
		found.Header = append(found.Header, "LAG")
	}
	for _, g := range groups.Sorted() {
		row := groupRow{
			Group: g.Group, State: g.State, Type: cmp.Or(g.GroupType, classicGroup), Protocol: g.ProtocolType, Coordinator: g.Coordinator,
		}
		cells := []any{row.Group, row.State, row.Type, row.Protocol, row.Coordinator}
		if lags != nil {
			surveyed, known := lags[g.Group]
			if !known {
				surveyed.Lag, surveyed.Progress = -1, "unknown"
			}
			row.Lag, row.Progress = &surveyed.Lag, surveyed.Progress
			cells = append(cells, lagCell(&surveyed))
		}
		found.Add(row, cells...)
	}
	return a.PrintListing(found)
}

func lagCell(g *console.GroupOverview) string {
	switch g.Progress {
	case "none":
		return "-"
	case "unknown":
		return "?"
	}
	lag := fmt.Sprint(g.Lag)
	if g.Uncommitted > 0 {
		lag += "+"
	}
	if g.Deleted > 0 {
		lag += fmt.Sprintf(", missed up to %d", g.Deleted)
	}
	return lag
}
