package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/console"
)

// inFlight is the state of a share-group partition on its leader. Kafka's protocol has no request for this.
type inFlight struct {
	Start   int64           `json:"start_offset"` // known even before the first acknowledgment
	Lag     int64           `json:"lag"`
	Records []inFlightRange `json:"records"`
	More    int             `json:"more"` // number of later ranges that the console omitted
}

// An inFlightRange is a range of records that are acquired, available again, or waiting to be written to the dead-letter topic.
type inFlightRange struct {
	console.Delivered
	Client     string `json:"client_id,omitempty"`
	LockLeftMs int64  `json:"lock_left_ms"`
}

// addInFlight queries the brokers' consoles and adds the records in flight to the rows of share groups. Most brokers
// have no console, so an unreachable console is reported only if the user named it, or if it has used up the timeout.
func addInFlight(ctx context.Context, a *cli.App, client *kgo.Client, f *cli.EventFlags, rows []LagRow) error {
	if !slices.ContainsFunc(rows, func(r LagRow) bool { return r.Type == shareGroup }) {
		return nil
	}
	token, err := f.Token()
	if err != nil {
		return err
	}
	addresses, _, err := f.Addresses(ctx, client)
	if err != nil {
		return err
	}
	cluster, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	states, failure := fetchStates(ctx, addresses, token, cluster.Cluster)
	if hasOtherConsoles(states) && ctx.Err() == nil {
		confirmed, _, err := cli.PagesOfCluster(ctx, client) // reportUnknown names what is missing
		if err != nil {
			return err
		}
		confirmed = slices.DeleteFunc(confirmed, func(address string) bool { return slices.Contains(addresses, address) })
		more, moreFailure := fetchStates(ctx, confirmed, token, cluster.Cluster)
		states, failure = append(states, more...), errors.Join(failure, moreFailure)
	}
	for i := range states {
		failure = errors.Join(failure, copyInFlight(&states[i], rows))
	}
	if failure != nil && (len(f.Consoles) > 0 || ctx.Err() != nil) {
		fmt.Fprintln(a.Err, "records in flight may be missing: "+phrase.PrintableLines(failure.Error()))
	}
	if len(states) > 0 {
		reportUnknown(a, states, rows)
	}
	return nil
}

// fetchStates queries the consoles concurrently and returns the states of those that show the cluster with clusterID.
// The error joins the failures of the others.
func fetchStates(ctx context.Context, addresses []string, token, clusterID string) (found []console.State, err error) {
	states := make([]console.State, len(addresses))
	failures := make([]error, len(addresses))
	var wg sync.WaitGroup // concurrently: behind a firewall, each takes the whole timeout
	for i, address := range addresses {
		wg.Go(func() { failures[i] = cli.Page{Address: address, Token: token}.Get(ctx, "/api/state", &states[i]) })
	}
	wg.Wait()
	for i, address := range addresses {
		switch {
		case failures[i] != nil:
		case states[i].ClusterID != clusterID:
			failures[i] = fmt.Errorf("the console at %s shows another cluster", address)
		default:
			found = append(found, states[i])
		}
	}
	return found, errors.Join(failures...)
}

// hasOtherConsoles reports whether states refer to a running broker with its own console. The console
// of dev --processes does, because it cannot inspect those processes itself.
func hasOtherConsoles(states []console.State) bool {
	return slices.ContainsFunc(states, func(state console.State) bool {
		return slices.ContainsFunc(state.Nodes, func(n console.Node) bool { return n.Console != "" && n.State == "up" })
	})
}

// reportUnknown prints a warning for the share-group partitions whose records in flight no console shows, because an
// empty table would suggest that there are none.
func reportUnknown(a *cli.App, states []console.State, rows []LagRow) {
	partitions := map[string][]string{} // keyed by the rest of the message
	for _, row := range rows {
		if row.Type != shareGroup || row.State == "Empty" || row.InFlight != nil {
			continue
		}
		why := "no console shows the leader's state; try again, or add the leader's console to --console"
		if slices.ContainsFunc(states, func(s console.State) bool { return showsLeader(&s, &row) }) {
			why = "no member has fetched from the current leader yet; the locks of an earlier leader have ended"
		}
		rest := fmt.Sprintf("in group %s: records in flight are unknown: %s", cli.Cell(row.Group), why)
		partitions[rest] = append(partitions[rest], fmt.Sprintf("%s-%d", row.Topic, row.Partition))
	}
	for _, rest := range slices.Sorted(maps.Keys(partitions)) {
		fmt.Fprintln(a.Err, strings.Join(partitions[rest], ", "), rest)
	}
}

// showsLeader reports whether a console's state lists the row's group and comes from the process that leads the row's partition.
func showsLeader(state *console.State, row *LagRow) bool {
	topic := slices.IndexFunc(state.Topics, func(t console.Topic) bool { return t.Name == row.Topic })
	if topic < 0 || !slices.ContainsFunc(state.Groups, func(g console.Group) bool { return g.ID == row.Group }) {
		return false
	}
	return slices.ContainsFunc(state.Topics[topic].Partitions, func(p console.Partition) bool {
		return p.Partition == row.Partition && slices.ContainsFunc(p.Raft, func(r console.Replica) bool { return r.Role == "leader" })
	})
}

// copyInFlight sets InFlight in the rows whose partitions have their records in flight in the console's state, that is,
// whose leaders run in that console's process.
func copyInFlight(state *console.State, rows []LagRow) error {
	now, err := time.Parse(time.RFC3339Nano, state.At) // locks expire by the broker's clock
	if err != nil {
		return fmt.Errorf("the time of a console: %w", err)
	}
	for _, g := range state.Groups {
		for _, o := range g.Offsets {
			at := slices.IndexFunc(rows, func(r LagRow) bool { return r.Group == g.ID && r.Topic == o.Topic && r.Partition == o.Partition })
			if at >= 0 && o.Records != nil {
				rows[at].InFlight = inFlightOf(&o, g.Members, now)
			}
		}
	}
	return nil
}

func inFlightOf(o *console.Offset, members []console.Member, now time.Time) *inFlight {
	found := &inFlight{Start: o.Committed, Lag: o.Lag, Records: []inFlightRange{}, More: o.More}
	for _, r := range o.Records {
		switch r.State {
		case "available", "archiving":
			found.Records = append(found.Records, inFlightRange{Delivered: r})
		case "acquired":
			locked := inFlightRange{Delivered: r, LockLeftMs: max(r.UntilMs-now.UnixMilli(), 0)}
			if at := slices.IndexFunc(members, func(m console.Member) bool { return m.ID == r.Member }); at >= 0 {
				locked.Client = members[at].ClientID
			}
			found.Records = append(found.Records, locked)
		}
	}
	return found
}

// printInFlight prints the records in flight as a second table, if there are any.
func printInFlight(a *cli.App, rows []LagRow) error {
	found := cli.NewListing("GROUP", "TOPIC", "PARTITION", "OFFSETS", "STATE", "DELIVERIES", "LOCK-LEFT", "CLIENT", "MEMBER")
	for _, row := range rows {
		if row.InFlight == nil {
			continue
		}
		for _, r := range row.InFlight.Records {
			offsets := fmt.Sprint(r.First)
			if r.Last > r.First {
				offsets += fmt.Sprintf("-%d", r.Last)
			}
			state, left := "available again", "-"
			switch r.State {
			case "archiving":
				state = "dead letter pending"
			case "acquired":
				state, left = "locked", fmt.Sprintf("%.0fs", float64(r.LockLeftMs)/1000)
			}
			found.Add(r, row.Group, row.Topic, row.Partition, offsets, state, r.Deliveries, left, cmp.Or(r.Client, "-"), cmp.Or(r.Member, "-"))
		}
		if more := row.InFlight.More; more > 0 {
			fmt.Fprintf(a.Err, "%s-%d in group %s: later ranges of records are not shown (%d)\n",
				row.Topic, row.Partition, cli.Cell(row.Group), more)
		}
	}
	if len(found.Rows) == 0 {
		return nil
	}
	fmt.Fprintln(a.Out)
	return a.PrintListing(found)
}
