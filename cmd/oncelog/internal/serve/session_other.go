//go:build !unix

package serve

// NewSession does nothing: on Windows, Java gives a child process its own console, which Ctrl-C does not reach.
func NewSession() {}
