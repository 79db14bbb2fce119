package cli

import (
	"os"

	"golang.org/x/sys/windows"
)

// EnableEscapes makes the console interpret escape sequences, which the old console of Windows does only on request.
// It reports whether that succeeded.
func EnableEscapes(console *os.File) bool {
	handle := windows.Handle(console.Fd())
	var mode uint32
	return windows.GetConsoleMode(handle, &mode) == nil &&
		windows.SetConsoleMode(handle, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
