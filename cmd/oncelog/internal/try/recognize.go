package try

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const (
	// maxSigns limits the number of client signs that are kept. A program may have a new client.id for each connection.
	maxSigns = 100
	// maxShown limits the bytes of stdout and of stderr that are searched. Frameworks print their name when they start.
	maxShown = 256 << 10
)

// signLocked records the line "what value", such as "client.id billing", from which recognize identifies the client
// library. It ignores duplicates, and lines beyond maxSigns.
func (t *traffic) signLocked(what, value string) {
	sign := what + " " + value
	if len(t.signs) < maxSigns && !slices.Contains(t.signs, sign) {
		t.signs = append(t.signs, sign)
	}
}

// clientHints returns the text from which the program's client library is recognized: the identifiers in its requests,
// its arguments, and the beginning of its output.
func (t *trial) clientHints() (string, error) {
	t.cluster.traffic.mu.Lock()
	lines := slices.Clone(t.cluster.traffic.signs)
	t.cluster.traffic.mu.Unlock()
	lines = append(lines, t.settings.Program...)
	var errs []error
	for _, file := range []*os.File{t.printed.stdout, t.printed.stderr} {
		text, err := io.ReadAll(io.NewSectionReader(file, 0, maxShown))
		errs = append(errs, err)
		lines = append(lines, string(text))
	}
	return strings.Join(lines, "\n"), errors.Join(errs...)
}

// goProgram returns the build information of the first Go executable in command, which may be a shell line, or nil if
// there is none.
func goProgram(command []string) *buildinfo.BuildInfo {
	for word := range strings.FieldsSeq(strings.Join(command, " ")) {
		file, err := exec.LookPath(word)
		if err != nil {
			continue // it is not a program, or is in the directory of each run
		}
		if info, err := buildinfo.ReadFile(file); err == nil { // else it is in another language
			return info
		}
	}
	return nil
}

// libraries returns a line "library PATH VERSION" for each module of a Go program, or "" if info is nil. It is needed
// because some clients send no name: kafka-go's Writer has an empty client.id.
func libraries(info *buildinfo.BuildInfo) string {
	if info == nil {
		return ""
	}
	var lines []string
	for _, module := range info.Deps {
		lines = append(lines, fmt.Sprintf("library %s %s", module.Path, module.Version))
	}
	return strings.Join(lines, "\n")
}
