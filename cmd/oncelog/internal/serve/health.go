package serve

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// healthTimeout is how long a broker may take to respond to the readiness check.
const healthTimeout = 2 * time.Second

// HealthCommand returns the command "oncelog health".
func HealthCommand(a *cli.App) *cobra.Command {
	var address string
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that a broker is ready, for health checks of containers",
		Long:  "Ask a broker whether it is ready, by /readyz on its HTTP port. The exit code is 0 if it is, 1 if it is not, and 3 if nothing answers.",
		RunE:  func(cmd *cobra.Command, _ []string) error { return checkHealth(cmd.Context(), a, address) },
	}
	cmd.Flags().StringVar(&address, "http", "localhost:10092", "HTTP address of the broker, host:port")
	return cmd
}

func checkHealth(ctx context.Context, a *cli.App, address string) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return cli.Usage("--http: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return cli.Failed(cli.ExitUnreachable, "no broker answers: %w", err)
	}
	defer resp.Body.Close()
	const enough = 1 << 10
	body, err := io.ReadAll(io.LimitReader(resp.Body, enough))
	if err != nil {
		return cli.Failed(cli.ExitUnreachable, "no broker answers: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return cli.Failed(cli.ExitFailed, "the broker at %s is not ready: %s", address, strings.TrimSpace(string(body)))
	}
	_, err = fmt.Fprintln(a.Out, "ready")
	return err
}
