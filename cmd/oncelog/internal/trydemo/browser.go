package trydemo

import (
	"net/url"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// fileURL returns the absolute file:// URL of the named file, for browsers and terminals.
func fileURL(name string) (string, error) {
	name, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	if name = filepath.ToSlash(name); !strings.HasPrefix(name, "/") { // a Windows path such as C:/
		name = "/" + name
	}
	return (&url.URL{Scheme: "file", Path: name}).String(), nil
}

// openers maps an operating system to the command that opens a URL in the user's default application.
var openers = map[string][]string{"darwin": {"open"}, "windows": {"rundll32", "url.dll,FileProtocolHandler"}}

// browse opens a URL in the user's browser and does not wait for the browser. Errors are ignored: without a browser,
// such as on a server, the user still has the printed URL.
func browse(address string) {
	command, known := openers[runtime.GOOS]
	if !known {
		command = []string{"xdg-open"}
	}
	cmd := exec.Command(command[0], append(command[1:], address)...)
	if cmd.Start() == nil {
		_ = cmd.Process.Release() // it may outlive this command
	}
}
