package program

import (
	"cmp"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func versionCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		RunE: func(*cobra.Command, []string) error {
			if a.Format == "json" {
				return a.PrintJSON(map[string]string{
					"version": cli.Version, "revision": cmp.Or(cli.Revision, cli.Version), "kafka": cli.KafkaRelease,
					"go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH,
				})
			}
			_, err := fmt.Fprintln(a.Out, cli.VersionLine())
			return err
		},
	}
	a.FormatFlag(cmd)
	return cmd
}
