package scripts

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/shell"
)

// A usageError reports a command line that the original tool rejects too.
type usageError string

func (e usageError) Error() string { return string(e) }

func usage(format string, args ...any) error { return usageError(fmt.Sprintf(format, args...)) }

// An arity is the number of values that an option takes.
type arity int

const (
	noValue    arity = iota
	oneValue         // the option may be given once
	manyValues       // the option may be repeated, each time with a value
)

// A syntax lists the supported options of a tool.
type syntax struct {
	options map[string]arity
	aliases map[string]string // other spellings of the options
	// lastCounts is set if an option with one value may be repeated, and its last value is used, as in Python's argparse.
	lastCounts bool
}

// A commandLine holds the parsed arguments of a call.
type commandLine struct {
	values map[string][]string // by option
	words  []string            // the arguments that belong to no option
}

// parse parses args, in which a value follows its option or is joined to it with "=". It returns an unsupportedError
// for the first option that s does not list.
func (s syntax) parse(args []string) (commandLine, error) {
	line := commandLine{values: map[string][]string{}}
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			line.words = append(line.words, args[i])
			continue
		}
		name, value, joined := strings.Cut(args[i], "=")
		if long, ok := s.aliases[name]; ok {
			name = long
		}
		takes, ok := s.options[name]
		switch {
		case !ok:
			return line, unsupportedOption(name)
		case takes == noValue && joined:
			return line, unsupportedOption(name + " with a value")
		case takes == oneValue && line.has(name) && !s.lastCounts:
			return line, usage("%s must be given only once", name)
		case takes != noValue && !joined:
			if i++; i == len(args) {
				return line, usage("%s needs a value", name)
			}
			value = args[i]
		}
		line.values[name] = append(line.values[name], value)
	}
	return line, nil
}

// has reports whether the option was given.
func (l commandLine) has(option string) bool { return len(l.values[option]) > 0 }

// value returns the option's last value, or "" if it was not given.
func (l commandLine) value(option string) string {
	if !l.has(option) {
		return ""
	}
	return l.values[option][len(l.values[option])-1]
}

// number returns the option's value as a number, or -1 if it was not given.
func (l commandLine) number(option string) (int32, error) {
	if !l.has(option) {
		return -1, nil
	}
	return parseNumber(option, l.value(option))
}

// parseNumber parses the value of the named option, argument or property.
func parseNumber(name, value string) (int32, error) {
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return 0, usage("%s must be a whole number, not %q", name, value)
	}
	return int32(n), nil
}

// warnOfWords warns of arguments that belong to no option. Most of Kafka's tools ignore them, so a health check
// without a shell can end in "|| exit 1".
func (c *call) warnOfWords(line commandLine) {
	if len(line.words) > 0 {
		c.warn("ignoring arguments that belong to no option, as Kafka's tool does: " + shell.Quote(line.words...))
	}
}
