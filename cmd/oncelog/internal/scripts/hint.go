package scripts

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/shell"
)

// LogVariable names the environment variable with the path of the container's log. The image sets it to the standard
// error of process 1.
const LogVariable = "ONCELOG_CONTAINER_LOG"

const reference = manual.URL + "guides/containers.md#kafkas-scripts"

// An unsupportedError reports a call that the original tool may accept, but the image does not.
type unsupportedError struct {
	what   string // the option or subcommand; "" if the whole tool is missing
	advice string
}

func (e *unsupportedError) Error() string { return "unsupported call: " + e.advice }

// unsupportedOption returns the error for an option that a tool does not support.
func unsupportedOption(name string) error {
	if strings.HasSuffix(name, "\r") {
		return &unsupportedError{name, "The option ends in a carriage return. Save the script with Unix line endings (LF)."}
	}
	switch name {
	case "--version", "--help":
		return &unsupportedError{name, "Remove the option."}
	case "--zookeeper":
		return &unsupportedError{name, "oncelog needs no ZooKeeper. Pass the broker's address instead, with --bootstrap-server."}
	case "-z", "--zookeeper_connect":
		return &unsupportedError{name, "oncelog needs no ZooKeeper. Pass the broker's address instead, with -b."}
	}
	return &unsupportedError{name, "Remove the option, or run the call in a container with Kafka's image."}
}

// replacement returns the advice for a tool that the image does not have.
func replacement(tool string, args []string) string {
	if tool == "zookeeper-shell" {
		return "oncelog needs no ZooKeeper. To check a broker, use this line instead:\n\n  kafka-topics --bootstrap-server HOST:PORT --list"
	}
	return ownCommand(tool, args) + "\n\nOr run the call in a container with Kafka's image."
}

// ownCommand returns the advice that names oncelog's command for a call of one of Kafka's tools.
func ownCommand(tool string, args []string) string {
	command, ok := map[string]string{
		"kafka-console-producer": "produce", "kafka-console-consumer": "consume",
		"kafka-configs": "topic config", "kafka-acls": "acl", "kafka-consumer-groups": "group",
	}[tool]
	if !ok {
		return "This command lists what you can use instead:\n\n  oncelog --help"
	}
	if !strings.HasPrefix(tool, "kafka-console-") {
		return "This command shows what you can use instead:\n\n  oncelog " + command + " --help"
	}
	topic, brokers := "TOPIC", "localhost:9092"
	for i, arg := range args {
		name, value, joined := strings.Cut(arg, "=")
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		switch name {
		case "--topic":
			topic = value
		case "--bootstrap-server", "--broker-list":
			brokers = value
		}
	}
	return fmt.Sprintf("Use this line instead. It has only your topic and brokers; for other options, see oncelog %s --help.\n\n  %s",
		command, "oncelog "+command+" "+shell.Argument(topic, "-b", brokers))
}

// printHint prints the hint for an unsupported call on standard error, and once in the container's log: health checks
// and wait loops often discard their output.
func (c *call) printHint(e *unsupportedError) {
	problem := "which has no " + c.tool
	if e.what != "" {
		problem = fmt.Sprintf("whose %s does not support %s", c.tool, e.what)
	}
	c.showHint(fmt.Sprintf("This is the image of oncelog, %s. %s\n\nMore: %s", problem, e.advice, reference))
}

// showHint prints hint on standard error, and once in the container's log.
func (c *call) showHint(hint string) {
	fmt.Fprintln(c.Err, phrase.PrintableLines(hint))
	c.logHint(hint, c.Err)
}

// logHint writes hint once to the container's log, unless the log is shown, which has the hint already.
func (c *call) logHint(hint string, shown io.Writer) {
	if log := os.Getenv(LogVariable); log != "" {
		if err := logOnce(log, phrase.PrintableLines(hint)+"\n", shown); err != nil {
			c.warn("cannot copy this hint to the container's log: " + err.Error())
		}
	}
}

// logOnce appends hint to the file at path, unless an earlier call has done so, or the file is shown, which has the hint already.
func logOnce(path, hint string, shown io.Writer) (err error) {
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if isFirst(hint) && !isSameFile(log, shown) {
		_, err = log.WriteString(hint)
	}
	return err
}

// isFirst reports whether no earlier call in this container had the hint, and leaves an empty file as a record of it. If
// it can write no file, it returns true: a repeated hint is better than none.
func isFirst(hint string) bool {
	name := fmt.Sprintf("oncelog-hint-%x", sha256.Sum256([]byte(hint)))
	for _, dir := range []string{os.TempDir(), "/dev/shm"} { // the latter is writable in a read-only container
		file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if errors.Is(err, fs.ErrExist) {
			return false
		}
		if err == nil && file.Close() == nil {
			break
		}
	}
	return true
}

// isSameFile reports whether w is known to write to file.
func isSameFile(file *os.File, w io.Writer) bool {
	other, ok := w.(*os.File)
	if !ok {
		return false
	}
	a, errA := file.Stat()
	b, errB := other.Stat()
	return errA == nil && errB == nil && os.SameFile(a, b)
}
