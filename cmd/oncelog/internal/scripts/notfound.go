package scripts

import (
	"fmt"
	"io"
	"strings"

	"github.com/oncelog/oncelog/internal/shell"
)

// notFoundTool is the name under which the image's shell reports a missing command. See tools/image/Dockerfile.
const notFoundTool = "command-not-found"

// commandNotFound prints the shell's own error for a missing command, and a hint once in the container's log. args are
// the script's name, the line number and the command. It returns the shell's exit code.
func (c *call) commandNotFound(args []string) int {
	if len(args) != 3 {
		c.warn("the arguments must be a script, a line number and a command")
		return exitUnsupported
	}
	script, line, command := args[0], args[1], args[2]
	fmt.Fprintf(c.Err, "%s: line %s: %s: command not found\n", script, line, command)
	hint := fmt.Sprintf("This is the image of oncelog, which has no %s. If a health check calls it, remove the check: "+
		"the image has its own. Otherwise, run the command in another image.", shell.Quote(command))
	if strings.HasPrefix(command, "-") {
		hint = `A line of the script begins with an option, so the shell runs the option as a command. Write each call on one line: ` +
			`in a Compose file, a line break can end a call even after a backslash.`
	}
	c.logHint(hint+"\n\nMore: "+reference, io.Discard)
	return exitUnsupported
}
