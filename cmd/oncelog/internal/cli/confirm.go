package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/oncelog/oncelog/internal/phrase"
)

// Confirm asks a question, and returns an error unless the user types yes. It returns nil without asking if standard
// input or output is not a terminal.
func (a *App) Confirm(ctx context.Context, question string) error {
	in, isFile := a.In.(*os.File)
	if _, shown := a.Out.(*Terminal); !shown || !isFile || !term.IsTerminal(int(in.Fd())) {
		return nil
	}
	fmt.Fprintf(a.Out, "%s [y/N] ", phrase.Printable(question))
	agreed := make(chan bool, 1)
	go func() { // Ctrl-C does not interrupt the read; it ends with the process
		line, err := bufio.NewReader(in).ReadString('\n')
		line = strings.ToLower(strings.TrimSpace(line))
		agreed <- err == nil && (line == "y" || line == "yes")
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case yes := <-agreed:
		if !yes {
			return Failed(ExitFailed, "nothing was changed")
		}
		return nil
	}
}
