package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
)

// consoleAbove is how far the port of a broker's console is above that for clients,
// unless told otherwise.
const consoleAbove = 1000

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
	cmd.Flags().StringSliceVar(&f.consoles, "console", nil, "addresses of the brokers' consoles, host:port (default: 1000 above the port of each broker)")
	f.tokenFlag.on(cmd, "that they need beyond their own machine")
}

// consoleOf is where dev serves the page of a broker, "" when its address has no port.
func consoleOf(broker string) string {
	if at, _, err := locatePage(broker); err == nil {
		broker = at.Host
	}
	return portsAway(broker, consoleAbove)
}

// portsAway is an address on the same host, "" for an address without a port.
func portsAway(address string, by int) string {
	host, port, err := net.SplitHostPort(address)
	number, notNumber := strconv.Atoi(port)
	if err != nil || notNumber != nil {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(number+by))
}

// addresses are the consoles to ask.
func (f *eventFlags) addresses(ctx context.Context, client *kgo.Client) ([]string, error) {
	if len(f.consoles) > 0 {
		return f.consoles, nil
	}
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, b := range brokers {
		all = append(all, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)+consoleAbove)))
	}
	return all, nil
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
	addresses, err := f.addresses(ctx, client)
	if err != nil {
		return all, err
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
			closed = append(closed, address)
			why = unreached.Err
			if network := new(net.OpError); errors.As(err, &network) {
				why = network.Err // without the address
			}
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
	switch {
	case len(closed) > 0 && len(f.consoles) > 0:
		all.silent = append(all.silent, fmt.Sprintf("no console at %s: %v", strings.Join(closed, ", "), why))
	case len(closed) > 0:
		all.silent = append(all.silent, fmt.Sprintf("no console at %s: %v; --console says where it is", strings.Join(closed, ", "), why))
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
