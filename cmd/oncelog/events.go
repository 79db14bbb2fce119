package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
)

// consoleTime is the timeout for a console's response. It is short because most brokers have no console.
const consoleTime = 2 * time.Second

// maxConsoleResponse is the maximum number of bytes read from one console response.
const maxConsoleResponse = 64 << 20

// eventFlags holds the flags that select the consoles from which broker events are read.
type eventFlags struct {
	consoles []string
	tokenFlag
}

func (f *eventFlags) on(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.consoles, "console", nil, "addresses of the brokers' consoles, host:port (default: those that the brokers report)")
	f.tokenFlag.on(cmd, "that they need beyond their own machine")
}

// addresses returns the addresses of the console pages to query for events: those that the user named, or else the
// confirmed pages of the brokers. missing explains why some brokers have none.
func (f *eventFlags) addresses(ctx context.Context, client *kgo.Client) (found, missing []string, err error) {
	if len(f.consoles) > 0 {
		return f.consoles, nil, nil
	}
	return pagesOfCluster(ctx, client)
}

// consoleEvents holds the events collected from the brokers' consoles.
type consoleEvents struct {
	events  []event.Event // oldest first
	brokers int           // number of consoles that responded
	silent  []string      // messages about the consoles that did not respond
}

// read fetches the events that match query from all consoles, and returns them oldest first. It removes duplicates:
// brokers in one process report the same events, and the page of dev --processes repeats them with other numbers.
func (f *eventFlags) read(ctx context.Context, client *kgo.Client, query url.Values) (all consoleEvents, err error) {
	addresses, missing, err := f.addresses(ctx, client)
	if err != nil {
		return all, err
	}
	if len(missing) > 0 {
		all.silent = []string{strings.Join(missing, "; ") + "; pass the address of a page with --console"}
	}
	token, err := f.token()
	if err != nil {
		return all, err
	}
	query.Set("follow", "false")
	var closed []string // consoles that cannot be reached
	var why error
	seen := map[event.Event]bool{}
	for _, address := range addresses {
		var some []event.Event
		err := queryConsole(ctx, address, token, "/api/events?"+query.Encode(), &some)
		if unreached := new(url.Error); errors.As(err, &unreached) {
			closed, why = append(closed, address), withoutAddress(err)
			continue
		}
		if err != nil {
			all.silent = append(all.silent, err.Error())
			continue
		}
		all.brokers++
		for _, e := range some {
			same := e
			same.N = 0
			if !seen[same] {
				seen[same], all.events = true, append(all.events, e)
			}
		}
	}
	if len(closed) > 0 {
		all.silent = append(all.silent, fmt.Sprintf("no console at %s: %v", strings.Join(closed, ", "), why))
	}
	if len(f.consoles) > 0 && all.brokers == 0 {
		return all, failed(exitUnreachable, "--console: %s", strings.Join(all.silent, "; "))
	}
	slices.SortStableFunc(all.events, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	event.Upgrade(all.events)
	return all, nil
}

// queryConsole sends a GET request for path to one console, with a short timeout, and decodes the JSON response into
// the value that into points to.
func queryConsole(ctx context.Context, address, token, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, consoleTime)
	defer cancel()
	response, err := sendTo(ctx, address, token, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if err := responseError(response); err != nil {
		return fmt.Errorf("the console at %s answers %s: %w", address, response.Status, err)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxConsoleResponse)).Decode(into); err != nil {
		return fmt.Errorf("the answer of %s: %w", address, err)
	}
	return nil
}
