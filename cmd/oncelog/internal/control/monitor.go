package control

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
)

// monitorFlags holds the filters that select which requests the monitor shows.
type monitorFlags struct {
	apis                       []string
	client, topic, txid, group string
}

func (f *monitorFlags) on(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.apis, "api", nil, "show only these APIs, such as Produce,EndTxn")
	flags.StringVar(&f.client, "client", "", "show only this client id; this and the names below may contain *")
	flags.StringVar(&f.topic, "topic", "", "show only requests with this topic")
	flags.StringVar(&f.group, "group", "", "show only requests with this group")
	flags.StringVar(&f.txid, "txid", "", "show only requests with this transactional id")
}

// match returns the filter flags as a validated condition in the syntax of fault rules, such as api="Produce" topic="orders".
func (f *monitorFlags) match() (string, error) {
	var parts []string
	for _, p := range [][2]string{{"api", strings.Join(f.apis, ",")}, {"client", f.client}, {"topic", f.topic}, {"group", f.group}, {"txid", f.txid}} {
		if p[1] != "" {
			parts = append(parts, p[0]+"="+strconv.Quote(p[1]))
		}
	}
	line := strings.Join(parts, " ")
	if _, err := fault.ParseMatch(line); err != nil {
		return "", cli.Usage("%w", err)
	}
	return line, nil
}

// MonitorCommand returns the command "oncelog monitor".
func MonitorCommand(a *cli.App) *cobra.Command {
	var of monitorFlags
	var before serve.ProxyFlags
	var control cli.ControlFlags
	cmd := &cobra.Command{
		Use:   "monitor",
		Short: "Show requests and responses live, decoded and without secrets",
		Long: `Show requests and responses as they pass a proxy, decoded and without secrets. Use the
proxy of oncelog dev --faults, or one that runs with --control. With --upstream, the
command runs its own proxy.

If the monitor is too slow, it skips requests and says how many.`,
		Example: "  oncelog monitor --upstream localhost:9092 --api Produce,EndTxn\n  oncelog monitor --control 127.0.0.1:19091 --topic orders -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			match, err := of.match()
			if err != nil {
				return err
			}
			if len(before.Upstream) > 0 {
				return monitorOwnProxy(cmd.Context(), a, &before, match)
			}
			return monitorRunning(cmd.Context(), a, &control, match)
		},
	}
	a.Client.TLSOn(cmd.PersistentFlags())
	before.On(cmd)
	control.On(cmd)
	of.on(cmd)
	a.FormatFlag(cmd)
	return cmd
}

// monitorOwnProxy starts a proxy in front of the upstream brokers, and prints the requests and responses that satisfy
// the condition in line until ctx is done.
func monitorOwnProxy(ctx context.Context, a *cli.App, f *serve.ProxyFlags, line string) (err error) {
	match, err := fault.ParseMatch(line)
	if err != nil {
		return err
	}
	config, err := serve.ProxyConfig(a, f)
	if err != nil {
		return err
	}
	p, err := serve.OpenProxy(config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	w, err := p.Watch(match)
	if err != nil {
		return err
	}
	defer p.Unwatch(w)
	fmt.Fprintf(a.Err, "connect clients to %s\n", p.Address())
	for {
		exchange, err := w.Next(ctx)
		if err != nil {
			return nil // interrupted, which is the normal way to stop
		}
		if err := printExchange(a, &exchange); err != nil {
			return err
		}
	}
}

func printExchange(a *cli.App, t *proxy.Told) error {
	t.Text = t.Line()
	if a.Format == "json" {
		return a.PrintJSON(t)
	}
	_, err := fmt.Fprintln(a.Out, phrase.Printable(t.Text))
	return err
}

// reconnectPause is the delay between two attempts to reach a proxy again.
const reconnectPause = 250 * time.Millisecond

// monitorRunning prints the requests and responses that pass an already running proxy and satisfy the condition in
// line, until ctx is done. If the stream ends, it tries to connect again for the default time of --timeout.
func monitorRunning(ctx context.Context, a *cli.App, f *cli.ControlFlags, line string) error {
	path, named := "/api/monitor?match="+url.QueryEscape(line), f.Address
	response, err := f.Open(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	fmt.Fprintf(a.Err, "watching %s\n", f.Address)
	for {
		lost, err := printStream(a, response.Body)
		if err != nil || ctx.Err() != nil {
			return err
		}
		watched := f.Address
		fmt.Fprintf(a.Err, "the connection to %s has ended; trying again for %v\n", watched, a.Client.Timeout)
		response = reopen(ctx, f, cmp.Or(named, watched), path, a.Client.Timeout)
		switch {
		case response != nil:
			fmt.Fprintf(a.Err, "watching %s again; requests in between are not shown\n", f.Address)
		case ctx.Err() != nil, errors.Is(lost, io.EOF):
			return nil
		default:
			return cli.Failed(cli.ExitUnreachable, "lost the connection to the proxy at %s: %w", watched, lost)
		}
	}
}

// reopen repeats a GET request until it succeeds, and returns nil if it has not after the timeout. The address may be that
// of a broker, whose control port can differ after a restart.
func reopen(ctx context.Context, f *cli.ControlFlags, address, path string, timeout time.Duration) *http.Response {
	ctx, cancel := context.WithCancel(ctx)
	limit := time.AfterFunc(timeout, cancel) // unlike a deadline, it does not end the stream of the response
	defer limit.Stop()
	for sleep.For(ctx, reconnectPause) {
		f.Address = address
		if response, err := f.Open(ctx, http.MethodGet, path, nil); err == nil {
			return response
		}
	}
	return nil
}

// printStream prints the exchanges of a monitor's stream, and closes it. lost is the error that has ended the stream.
func printStream(a *cli.App, stream io.ReadCloser) (lost, err error) {
	defer stream.Close()
	for d := json.NewDecoder(stream); ; {
		var one json.RawMessage
		if lost := d.Decode(&one); lost != nil {
			return lost, nil
		}
		if a.Format == "json" {
			if err := a.PrintJSON(one); err != nil {
				return nil, err
			}
			continue
		}
		var exchange struct{ Text string }
		if err := json.Unmarshal(one, &exchange); err != nil {
			return nil, err
		}
		if _, err := fmt.Fprintln(a.Out, phrase.Printable(exchange.Text)); err != nil {
			return nil, err
		}
	}
}
