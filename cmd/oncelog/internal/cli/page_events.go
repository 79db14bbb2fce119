package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
)

// EventFlags holds the flags that select the consoles from which broker events are read.
type EventFlags struct {
	Consoles []string
	TokenFlag
}

// On adds --console and --token-file to cmd.
func (f *EventFlags) On(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.Consoles, "console", nil,
		"addresses of the brokers' consoles, host:port (default: those that the brokers report)")
	f.TokenFlag.On(cmd, "that they need beyond their own machine")
}

// Addresses returns the addresses of the console pages to query for events: those that the user named, or else the
// confirmed pages of the brokers. missing explains why some brokers have none.
func (f *EventFlags) Addresses(ctx context.Context, client *kgo.Client) (found, missing []string, err error) {
	if len(f.Consoles) > 0 {
		return f.Consoles, nil, nil
	}
	return PagesOfCluster(ctx, client)
}

// ConsoleEvents holds the events collected from the brokers' consoles.
type ConsoleEvents struct {
	Events  []event.Event // oldest first
	Brokers int           // number of consoles that responded
	Silent  []string      // messages about the consoles that did not respond
}

// Read fetches the events that match query from all consoles, and returns them oldest first. It removes duplicates:
// brokers in one process report the same events, and the page of dev --processes repeats them with other numbers.
func (f *EventFlags) Read(ctx context.Context, client *kgo.Client, query url.Values) (all ConsoleEvents, err error) {
	addresses, missing, err := f.Addresses(ctx, client)
	if err != nil {
		return all, err
	}
	if len(missing) > 0 {
		all.Silent = []string{strings.Join(missing, "; ") + "; pass the address of a console with --console"}
	}
	token, err := f.Token()
	if err != nil {
		return all, err
	}
	query.Set("follow", "false")
	var closed []string // consoles that cannot be reached
	var why error
	seen := map[event.Event]bool{}
	for _, address := range addresses {
		some, err := f.readPage(ctx, Page{Address: address, Token: token}, query)
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return all, Failed(ExitUnreachable, "the console at %s did not send its events in time: raise --timeout", address)
		}
		if unreached := new(url.Error); errors.As(err, &unreached) {
			closed, why = append(closed, address), withoutAddress(err)
			continue
		}
		if err != nil {
			all.Silent = append(all.Silent, err.Error())
			continue
		}
		all.Brokers++
		for _, e := range some {
			same := e
			same.N = 0
			if !seen[same] {
				seen[same], all.Events = true, append(all.Events, e)
			}
		}
	}
	if len(closed) > 0 {
		all.Silent = append(all.Silent, fmt.Sprintf("no console at %s: %v", strings.Join(closed, ", "), why))
	}
	if len(f.Consoles) > 0 && all.Brokers == 0 {
		return all, Failed(ExitUnreachable, "--console: %s", strings.Join(all.Silent, "; "))
	}
	slices.SortStableFunc(all.Events, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	return all, nil
}

// readPage returns the events of one console. Once the console has responded, it may take until ctx ends to send them.
func (f *EventFlags) readPage(ctx context.Context, page Page, query url.Values) (events []event.Event, err error) {
	if len(f.Consoles) > 1 { // one that hangs must leave time for the others
		first, cancel := context.WithTimeout(ctx, HalfTime(ctx, GuessTime))
		defer cancel()
		if err := page.Get(first, "/api/events?follow=false&kind="+event.Broker.String(), new([]event.Event)); err != nil {
			return nil, err
		}
	}
	err = page.Get(ctx, "/api/events?"+query.Encode(), &events)
	return events, err
}
