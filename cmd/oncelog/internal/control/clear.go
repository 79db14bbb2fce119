package control

import (
	"context"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/notes"
	"github.com/oncelog/oncelog/internal/phrase"
)

// ClearCommand returns the command "oncelog clear".
func ClearCommand(a *cli.App) *cobra.Command {
	var f cli.ControlFlags
	cmd := &cobra.Command{
		Use:   "clear",
		Short: "Delete the records of all topics, and leave the clients alone",
		Long: `Delete the records of all topics in a broker or cluster that oncelog dev runs. Use it between
two tests if your application keeps running. Topics, settings, schemas, groups, members,
producers, committed offsets and faults stay. Offsets do not begin at 0 again. A Kafka Streams
application keeps its changelogs while it runs.

A group that has read everything notices nothing. A note names each running group that is
behind, and each open transaction, because their records can reach the next test.

oncelog serve refuses this, unless it is started with oncelog.reset.enable=true and --http.

A program can send POST /api/clear to the console's port instead.`,
		Example: "  oncelog clear\n  oncelog clear -b localhost:9192",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return clearTopics(cmd.Context(), a, &f) },
	}
	cmd.Flags().StringVarP(&f.Address, "console", "b", cli.DefaultConsole, "address of the console or of the broker, host:port")
	f.TokenFlag.On(cmd, "that the console needs beyond its own machine")
	return cmd
}

func clearTopics(ctx context.Context, a *cli.App, f *cli.ControlFlags) error {
	header, err := requestDeletion(ctx, f, "/api/clear", nil)
	if err != nil {
		return err
	}
	printNotes(a, header)
	_, err = fmt.Fprintln(a.Out, "Deleted the records of all topics.")
	return err
}

// printNotes prints the notes in the header of a response to standard error.
func printNotes(a *cli.App, header http.Header) {
	for _, note := range header.Values(notes.Header) {
		fmt.Fprintln(a.Err, "note: "+phrase.Printable(note))
	}
}

// requestDeletion sends the request for a clear or a reset to a console, and returns the header of its response.
func requestDeletion(ctx context.Context, f *cli.ControlFlags, path string, body []byte) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*local.ResetTime)
	defer cancel()
	response, err := f.RequestPage(ctx, http.MethodPost, path, body)
	if err != nil {
		return nil, err
	}
	if err := response.Body.Close(); err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusNoContent {
		return nil, cli.Failed(cli.ExitFailed, "nothing was deleted: the program at %s is not a broker's console; it returned %s",
			response.Request.URL.Host, response.Status)
	}
	return response.Header, nil
}
