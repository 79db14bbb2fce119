package cli

import "io"

// An App holds the state that all commands share: the standard streams, the output format and the client flags.
type App struct {
	In       io.Reader
	Out, Err io.Writer
	Args     []string // the command line
	Format   string
	Client   ClientFlags
}
