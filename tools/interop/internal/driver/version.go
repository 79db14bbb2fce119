package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// InVersion installs another version of the client's library beside the pinned one, and returns the client that uses it.
func (c Client) InVersion(ctx context.Context, version string) (Client, error) {
	command, err := Output(ctx, slices.Concat([]string{"./install-version", c.Language, c.Name, version}, c.Command)...)
	if err != nil {
		return c, fmt.Errorf("install %s %s: %w", c.Name, version, err)
	}
	c.Version, c.Command = version, strings.Split(strings.TrimSpace(command), "\n")
	return c, nil
}
