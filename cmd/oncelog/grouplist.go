package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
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

func (a *app) groupList() *cobra.Command {
	var withLag bool
	cmd := &cobra.Command{
		Use: "list", Short: "List groups",
		Long: `List groups. LAG is at most how many records follow the committed offsets, as on the page.
A + means that other partitions have records but no commit. A dash means that the group has
no commits, and ? that its lag is not known.`,
	}
	cmd.RunE = a.readWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
		groups, err := admin.ListGroups(ctx)
		if err != nil {
			return err
		}
		if _, onTerminal := a.out.(*terminal); !cmd.Flags().Changed("lag") {
			withLag = onTerminal && a.format == "table"
		}
		if !withLag {
			return a.printGroups(groups, nil)
		}
		lags := map[string]console.GroupOverview{}
		if err := a.surveyGroups(ctx, lags); err != nil {
			fmt.Fprintf(a.err, "the lag is not known: %s\n", explain.Printable(err.Error()))
		}
		return a.printGroups(groups, lags)
	})
	cmd.Flags().BoolVar(&withLag, "lag", false, "add the lag, which a table on a terminal has anyway")
	return cmd
}

// surveyGroups stores the page's overview of each group in into, by name.
func (a *app) surveyGroups(ctx context.Context, into map[string]console.GroupOverview) error {
	options, err := a.client.options()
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

// printGroups prints the groups, with their lag unless lags is nil.
func (a *app) printGroups(groups kadm.ListedGroups, lags map[string]console.GroupOverview) error {
	found := newListing("GROUP", "STATE", "TYPE", "PROTOCOL", "COORDINATOR")
	if lags != nil {
		found.header = append(found.header, "LAG")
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
		found.add(row, cells...)
	}
	return a.printListing(found)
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
