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

// healthTimeout is the default of --timeout. It is below the timeout of the image's health check.
const healthTimeout = 2 * time.Second

// HealthCommand returns the command "oncelog health".
func HealthCommand(a *cli.App) *cobra.Command {
	var address string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that a broker is ready, for health checks of containers",
		Long: "Ask a broker whether it is ready, by /readyz on its HTTP port. " +
			"The exit code is 0 if it is, 1 if it is not, and 3 if nothing responds.",
		RunE: func(cmd *cobra.Command, _ []string) error { return checkHealth(cmd.Context(), a, address, timeout) },
	}
	cmd.Flags().StringVar(&address, "http", "localhost:10092", "HTTP address of the broker, host:port")
	cmd.Flags().DurationVar(&timeout, "timeout", healthTimeout, "give up after this time")
	return cmd
}

func checkHealth(ctx context.Context, a *cli.App, address string, timeout time.Duration) error {
	if timeout <= 0 {
		return cli.Usage("--timeout must be positive")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return cli.Usage("--http: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return cli.Failed(cli.ExitUnreachable, "no broker responds: %w", err)
	}
	defer resp.Body.Close()
	const enough = 1 << 10
	body, err := io.ReadAll(io.LimitReader(resp.Body, enough))
	if err != nil {
		return cli.Failed(cli.ExitUnreachable, "no broker responds: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return cli.Failed(cli.ExitFailed, "the broker at %s is not ready: %s", address, strings.TrimSpace(string(body)))
	}
	_, err = fmt.Fprintln(a.Out, "ready")
	return err
}
