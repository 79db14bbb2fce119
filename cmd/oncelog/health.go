package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// healthTimeout is how long a broker may take to respond to the readiness check.
const healthTimeout = 2 * time.Second

func (a *app) healthCommand() *cobra.Command {
	var address string
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that a broker is ready, for health checks of containers",
		Long:  "Ask a broker whether it is ready, by /readyz on its HTTP port. The exit code is 0 if it is, 1 if it is not, and 3 if nothing answers.",
		RunE:  func(cmd *cobra.Command, _ []string) error { return a.checkHealth(cmd.Context(), address) },
	}
	cmd.Flags().StringVar(&address, "http", "localhost:10092", "HTTP address of the broker, host:port")
	return cmd
}

func (a *app) checkHealth(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return usage("--http: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return failed(exitUnreachable, "no broker answers: %w", err)
	}
	defer resp.Body.Close()
	const enough = 1 << 10
	body, err := io.ReadAll(io.LimitReader(resp.Body, enough))
	if err != nil {
		return failed(exitUnreachable, "no broker answers: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return failed(exitFailed, "the broker at %s is not ready: %s", address, strings.TrimSpace(string(body)))
	}
	_, err = fmt.Fprintln(a.out, "ready")
	return err
}
