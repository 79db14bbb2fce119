//go:build !windows

package cli

import "os"

// EnableEscapes returns true, because the terminals of this system always interpret escape sequences.
func EnableEscapes(*os.File) bool { return true }
