package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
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

// An inFlightRange is records that are acquired, or available again.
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
	addresses, err := f.addresses(ctx, client)
	if err != nil {
		return err
	}
	cluster, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil {
		return err
	}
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
		case states[i].ClusterID != cluster.Cluster:
			failures[i] = fmt.Errorf("the console at %s shows another cluster", address)
		default:
			failures[i] = copyInFlight(&states[i], rows)
		}
	}
	if err := errors.Join(failures...); err != nil && len(f.consoles) > 0 {
		fmt.Fprintln(a.err, "records in flight may be missing: "+explain.PrintableLines(err.Error()))
	}
	return nil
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
		case "available":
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
			if r.State == "acquired" {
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
