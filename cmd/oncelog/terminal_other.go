//go:build !windows

package main

import "os"

// enableEscapes returns true, because the terminals of this system always interpret escape sequences.
func enableEscapes(*os.File) bool { return true }
