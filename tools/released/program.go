package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// queryProgram runs the oncelog binary and returns a line for each of its commands, flags and broker metrics.
func queryProgram(program string) ([]string, error) {
	commands, err := commandsOf(program)
	if err != nil {
		return nil, err
	}
	metrics, err := metricsOf(program)
	return append(commands, metrics...), err
}

// flagLine matches a flag in a command's help and captures its shorthand, name and default. The placeholder for its
// value is ignored, because it may be reworded at any time.
var flagLine = regexp.MustCompile(`^  +(?:(-\w), )?(--[\w-]+)(?: \S+)?  .*?(?: \(default (.*)\))?$`)

// continued is a line break within the description of a flag.
var continued = regexp.MustCompile(`\n {20,}`)

// acceptsFlag reports whether line describes a flag that program still accepts although its help does not list it,
// because it was renamed or is documented elsewhere.
func acceptsFlag(program, line string) bool {
	flag, isFlag := strings.CutPrefix(line, "flag of oncelog ")
	command, names, _ := strings.Cut(flag, ": ")
	names, _, _ = strings.Cut(names, byDefault)
	if !isFlag || strings.HasSuffix(line, ")") { // its default has changed
		return false
	}
	for name := range strings.FieldsSeq(names) {
		if strings.HasPrefix(name, "--") {
			name += "=?"
		}
		out, err := exec.Command(program, append(strings.Fields(command), "--help", name)...).CombinedOutput()
		if err != nil && strings.Contains(string(out), "unknown ") {
			return false
		}
	}
	return true
}

// byDefault separates a flag from its default.
const byDefault = ", by default "

// commandsOf parses the help of the subcommand given by names, and recursively of those below it, and returns a line
// for each command and flag.
func commandsOf(program string, names ...string) (all []string, err error) {
	help, err := exec.Command(program, append(slices.Clone(names), "--help")...).Output()
	if err != nil {
		return nil, fmt.Errorf("%s %v --help: %w", program, names, err)
	}
	command := strings.Join(append([]string{"oncelog"}, names...), " ")
	all = append(all, "command "+command)
	section, described := "", false // the text before Usage may have headings of its own
	for line := range strings.SplitSeq(continued.ReplaceAllString(string(help), " "), "\n") {
		if line != "" && line[0] != ' ' {
			section, described = line, described || line == "Usage:"
			continue
		}
		switch section {
		case "", "Usage:", "Aliases:", "Examples:", "Global Flags:":
		case "Flags:":
			f := flagLine.FindStringSubmatch(line)
			switch {
			case line == "":
			case f == nil:
				return nil, fmt.Errorf("%s --help has a flag that cannot be read: %q", command, line)
			default:
				flag := fmt.Sprintf("flag of %s: %s", command, strings.TrimSpace(f[1]+" "+f[2]))
				if f[3] != "" {
					flag += byDefault + f[3]
				}
				all = append(all, flag)
			}
		default: // a group of commands
			if !described {
				continue
			}
			if name := strings.Fields(line); len(name) > 0 && name[0] != "help" {
				below, err := commandsOf(program, append(slices.Clone(names), name[0])...)
				if err != nil {
					return nil, err
				}
				all = append(all, below...)
			}
		}
	}
	return all, nil
}

// metricsOf starts a development broker, produces and consumes a record, and returns a line for each of its metrics.
func metricsOf(program string) (all []string, err error) {
	broker := exec.Command(program, "dev", "--port", "0", "--console-port", "0", "-o", "json")
	broker.Stderr = os.Stderr
	out, err := broker.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := broker.Start(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, broker.Process.Signal(os.Interrupt), broker.Wait()) }()
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		return nil, fmt.Errorf("%s dev tells no address: %w", program, err)
	}
	var banner struct{ Bootstrap, HTTP string }
	if err := json.Unmarshal(line, &banner); err != nil {
		return nil, err
	}
	produce := exec.Command(program, "produce", "metrics", "-b", banner.Bootstrap)
	produce.Stdin = strings.NewReader("a record\n")
	consume := exec.Command(program, "consume", "metrics", "-n", "1", "-b", banner.Bootstrap)
	for _, client := range []*exec.Cmd{produce, consume} {
		if out, err := client.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%v: %w: %s", client.Args, err, out)
		}
	}
	resp, err := http.Get(banner.HTTP + "/metrics")
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return series(string(text)), err
}

// label matches a label's name.
var label = regexp.MustCompile(`(\w+)="`)

// series returns a line with the name and label names of each sample in Prometheus text. It omits go_ and process_
// metrics, which vary by system and Go version.
func series(text string) (all []string) {
	for line := range strings.SplitSeq(text, "\n") {
		name, _, _ := strings.Cut(line, " ")
		name, _, _ = strings.Cut(name, "{")
		if name == "" || name == "#" || strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") {
			continue
		}
		metric := "metric " + name
		for _, l := range label.FindAllStringSubmatch(line, -1) {
			metric += " " + l[1]
		}
		all = append(all, metric)
	}
	return all
}
