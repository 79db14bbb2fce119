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

// consoleTime bounds how long a console may take to answer: most brokers have none.
const consoleTime = 2 * time.Second

// maxConsoleAnswer bounds what is read of one console, in bytes.
const maxConsoleAnswer = 64 << 20

// eventFlags say where brokers tell what happened.
type eventFlags struct {
	consoles []string
	tokenFlag
}

func (f *eventFlags) on(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.consoles, "console", nil, "addresses of the brokers' consoles, host:port (default: those that the brokers report)")
	f.tokenFlag.on(cmd, "that they need beyond their own machine")
}

// addresses returns the consoles to ask: those that the user has named, or else the confirmed ones of the brokers.
// missing says why some brokers have none.
func (f *eventFlags) addresses(ctx context.Context, client *kgo.Client) (found, missing []string, err error) {
	if len(f.consoles) > 0 {
		return f.consoles, nil, nil
	}
	return pagesOfCluster(ctx, client)
}

// told is what consoles told.
type told struct {
	events  []event.Event // oldest first
	brokers int           // that told theirs
	silent  []string      // which did not, and why
}

// read asks the consoles for the events that a query names. Brokers of one process
// tell the same, and so does the page of those that are processes, by other numbers.
func (f *eventFlags) read(ctx context.Context, client *kgo.Client, query url.Values) (all told, err error) {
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
		err := askConsole(ctx, address, token, "/api/events?"+query.Encode(), &some)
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

// askConsole asks one console, and decodes its answer.
func askConsole(ctx context.Context, address, token, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, consoleTime)
	defer cancel()
	response, err := sendTo(ctx, address, token, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if err := refusalIn(response); err != nil {
		return fmt.Errorf("the console at %s answers %s: %w", address, response.Status, err)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxConsoleAnswer)).Decode(into); err != nil {
		return fmt.Errorf("the answer of %s: %w", address, err)
	}
	return nil
}
