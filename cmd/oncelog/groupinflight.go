package main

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

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
)

// inFlight is the state of a partition in a share group, as its leader has it. Kafka's protocol has no request for this.
type inFlight struct {
	Start   int64           `json:"start_offset"` // also before the first acknowledgement
	Lag     int64           `json:"lag"`
	Records []inFlightRange `json:"records"`
	More    int             `json:"more"` // how many later ranges the console has left out
}

// An inFlightRange is records that are acquired, available again, or waiting for their dead letters.
type inFlightRange struct {
	console.Delivered
	Client     string `json:"client_id,omitempty"`
	LockLeftMs int64  `json:"lock_left_ms"`
}

// addInFlight adds what the brokers' consoles show to the rows of share groups. Most brokers have no console, so a missing one is
// reported only if the user has named it.
func (a *app) addInFlight(ctx context.Context, client *kgo.Client, f *eventFlags, rows []lagRow) error {
	if !slices.ContainsFunc(rows, func(r lagRow) bool { return r.Type == shareGroup }) {
		return nil
	}
	token, err := f.token()
	if err != nil {
		return err
	}
	addresses, _, err := f.addresses(ctx, client)
	if err != nil {
		return err
	}
	cluster, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	states, failure := askStates(ctx, addresses, token, cluster.Cluster)
	if others := otherConsoles(states); len(others) > 0 {
		confirmed, _, err := pagesOfCluster(ctx, client, others...) // reportUnknown names what is missing
		if err != nil {
			return err
		}
		confirmed = slices.DeleteFunc(confirmed, func(address string) bool { return slices.Contains(addresses, address) })
		more, moreFailure := askStates(ctx, confirmed, token, cluster.Cluster)
		states, failure = append(states, more...), errors.Join(failure, moreFailure)
	}
	for i := range states {
		failure = errors.Join(failure, copyInFlight(&states[i], rows))
	}
	if failure != nil && len(f.consoles) > 0 {
		fmt.Fprintln(a.err, "records in flight may be missing: "+explain.PrintableLines(failure.Error()))
	}
	if len(states) > 0 {
		a.reportUnknown(states, rows)
	}
	return nil
}

// askStates returns the states of those consoles that show the cluster, and what is wrong with the others.
func askStates(ctx context.Context, addresses []string, token, clusterID string) (found []console.State, err error) {
	states := make([]console.State, len(addresses))
	failures := make([]error, len(addresses))
	var asking sync.WaitGroup // all at once: behind a firewall, each takes consoleTime
	for i, address := range addresses {
		asking.Go(func() { failures[i] = askConsole(ctx, address, token, "/api/state", &states[i]) })
	}
	asking.Wait()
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

// otherConsoles are those of running brokers to which the console of dev --processes refers: it cannot look into them itself.
func otherConsoles(states []console.State) (others []string) {
	for _, state := range states {
		for _, n := range state.Nodes {
			if n.Console != "" && n.State == "up" {
				others = append(others, n.Console)
			}
		}
	}
	return others
}

// reportUnknown names the partitions that no console shows, because an empty table would mean that no records are in flight.
func (a *app) reportUnknown(states []console.State, rows []lagRow) {
	partitions := map[string][]string{} // by the rest of the message
	for _, row := range rows {
		if row.Type != shareGroup || row.State == "Empty" || row.InFlight != nil {
			continue
		}
		why := "no console shows the leader's state; try again, or add the leader's console to --console"
		if slices.ContainsFunc(states, func(s console.State) bool { return showsLeader(&s, &row) }) {
			why = "no member has fetched from the current leader yet; the locks of an earlier leader have ended"
		}
		rest := fmt.Sprintf("in group %s: records in flight are unknown: %s", cell(row.Group), why)
		partitions[rest] = append(partitions[rest], fmt.Sprintf("%s-%d", row.Topic, row.Partition))
	}
	for _, rest := range slices.Sorted(maps.Keys(partitions)) {
		fmt.Fprintln(a.err, strings.Join(partitions[rest], ", "), rest)
	}
}

// showsLeader says that a console lists the group of a row, and is in the process of the partition's leader.
func showsLeader(state *console.State, row *lagRow) bool {
	topic := slices.IndexFunc(state.Topics, func(t console.Topic) bool { return t.Name == row.Topic })
	if topic < 0 || !slices.ContainsFunc(state.Groups, func(g console.Group) bool { return g.ID == row.Group }) {
		return false
	}
	return slices.ContainsFunc(state.Topics[topic].Partitions, func(p console.Partition) bool {
		return p.Partition == row.Partition && slices.ContainsFunc(p.Raft, func(r console.Replica) bool { return r.Role == "leader" })
	})
}

// copyInFlight fills in the rows whose leaders are in the process of a console.
func copyInFlight(state *console.State, rows []lagRow) error {
	now, err := time.Parse(time.RFC3339Nano, state.At) // locks end by the broker's clock
	if err != nil {
		return fmt.Errorf("the time of a console: %w", err)
	}
	for _, g := range state.Groups {
		for _, o := range g.Offsets {
			at := slices.IndexFunc(rows, func(r lagRow) bool { return r.Group == g.ID && r.Topic == o.Topic && r.Partition == o.Partition })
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

// printInFlight prints a second table, if any records are in flight.
func (a *app) printInFlight(rows []lagRow) error {
	found := newListing("GROUP", "TOPIC", "PARTITION", "OFFSETS", "STATE", "DELIVERIES", "LOCK-LEFT", "CLIENT", "MEMBER")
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
			found.add(r, row.Group, row.Topic, row.Partition, offsets, state, r.Deliveries, left, cmp.Or(r.Client, "-"), cmp.Or(r.Member, "-"))
		}
		if more := row.InFlight.More; more > 0 {
			fmt.Fprintf(a.err, "%s-%d in group %s: later ranges of records are not shown (%d)\n", row.Topic, row.Partition, cell(row.Group), more)
		}
	}
	if len(found.rows) == 0 {
		return nil
	}
	fmt.Fprintln(a.out)
	return a.printListing(found)
}
