package control

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/notes"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/service"
)

// responseTime is how long after its timeout the console may take to respond to a wait.
const responseTime = 10 * time.Second

func waitIdle(a *cli.App) *cobra.Command {
	var consoles cli.EventFlags
	cmd := &cobra.Command{
		Use: "idle", Short: "Wait until your service has done all its work",
		Long: `Wait until a consumer is ready, all groups have committed their records, no transaction or faulted
request is open, and nothing has happened for 1.5 s. The default of --timeout is 60 s here. The
command fails early if a group has skipped a record, or the service of oncelog run has ended.

The broker's settings oncelog.idle.quiet.ms and oncelog.idle.ignore set the quiet period, and the
groups and topics that are not part of the work. The command needs a broker of oncelog dev.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			timeout := await.IdleTimeout
			if cmd.Flags().Changed("timeout") {
				timeout = a.Client.Timeout
			}
			if timeout <= 0 {
				return cli.Usage("--timeout must be above 0")
			}
			page, err := findConsole(cmd.Context(), a, &consoles)
			if err != nil {
				return err
			}
			return requestIdle(cmd.Context(), a, page, timeout)
		},
	}
	consoles.On(cmd)
	return cmd
}

// findConsole returns the first console that the flags name, or else that of the cluster.
func findConsole(ctx context.Context, a *cli.App, consoles *cli.EventFlags) (page cli.Page, err error) {
	if page.Token, err = consoles.Token(); err != nil {
		return page, err
	}
	found, missing := consoles.Consoles, []string(nil)
	if len(found) == 0 {
		err = a.Connected(ctx, func(ctx context.Context, client *kgo.Client) (err error) {
			found, missing, err = consoles.Addresses(ctx, client)
			return err
		}, waitOptions()...)
	}
	if err != nil {
		return page, err
	}
	if len(found) == 0 {
		return page, cli.Failed(cli.ExitUnreachable, "%s. This wait needs the console of oncelog dev: pass its address with --console. "+
			"With other brokers, use oncelog wait group", strings.Join(missing, "; "))
	}
	page.Address = found[0]
	return page, nil
}

// requestIdle lets a console wait, because only that knows the steps of the test.
func requestIdle(ctx context.Context, a *cli.App, page cli.Page, timeout time.Duration) error {
	if !hasService(ctx, page) { // the starts of a service prolong the wait
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout+responseTime)
		defer cancel()
	}
	header, err := page.Call(ctx, http.MethodGet, await.IdlePath+"?timeout="+url.QueryEscape(timeout.String()))
	for _, note := range header.Values(notes.Header) {
		fmt.Fprintln(a.Err, "note: "+phrase.Printable(note))
	}
	return err
}

// hasService reports whether oncelog run has started a service for this console. If the console fails, the wait itself says so.
func hasService(ctx context.Context, page cli.Page) bool {
	ctx, cancel := context.WithTimeout(ctx, responseTime)
	defer cancel()
	var services []service.Status
	err := page.Get(ctx, "/api/services", &services)
	return err == nil && len(services) > 0
}
