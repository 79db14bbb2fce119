// Package scenario runs the scenario files of tests.
//
// A file consists of steps separated by empty lines. Each step is a command, a line "----", and the expected output. A
// command may be preceded by comments and by lines that state what the scenario needs. Output recorded from Apache
// Kafka may have a second part, starting with a line "oncelog: why", that contains this broker's different output.
package scenario

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

const (
	separator = "----\n"
	ownPart   = "\noncelog: " // followed by the reason why this broker's output differs
)

// A Step is one command of a file.
type Step struct {
	Above   string // the lines before the command
	Command string
	Want    string // the expected output, from the file
	Got     string // the actual output, set by the test
}

// Run runs a subtest for each scenario file (a list of commands with their expected output) that matches pattern, in
// which play must set Got for every step. Run then compares the outputs with the file or, if rewrite is set, writes
// them to it.
func Run(t *testing.T, pattern string, rewrite bool, play func(t *testing.T, steps []*Step)) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios are in %s: %v", pattern, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			steps := Read(t, file)
			play(t, steps)
			if rewrite {
				write(t, file, steps)
				return
			}
			for _, s := range steps {
				if s.Got != s.Want {
					t.Errorf("%s: %s (-want +got)\n%s", file, s.Command, gocmp.Diff(s.Want, s.Got))
				}
			}
		})
	}
}

// Read parses a scenario file into its steps, each a command with its expected output. It fails the test if the file
// cannot be read or is malformed.
func Read(t *testing.T, file string) (steps []*Step) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for rest := string(text); rest != ""; {
		before, after, found := strings.Cut(rest, "\n"+separator)
		if !found {
			t.Fatalf("%s: a line %q is missing after: %s", file, strings.TrimSpace(separator), rest)
		}
		s := new(Step)
		s.Want, rest, _ = strings.Cut(after, "\n\n")
		s.Want = strings.TrimSuffix(s.Want, "\n")
		at := strings.LastIndex(before, "\n") + 1
		s.Above, s.Command = before[:at], before[at:]
		steps = append(steps, s)
	}
	return steps
}

func write(t *testing.T, file string, steps []*Step) {
	t.Helper()
	var parts []string
	for _, s := range steps {
		parts = append(parts, s.Above+s.Command+"\n"+separator+s.Got+"\n")
	}
	if err := os.WriteFile(file, []byte(strings.Join(parts, "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Args splits a command into its name and its key=value arguments. An argument without a key is stored under its
// position, with "0" for the first word after the name.
func Args(command string) (name string, args map[string]string) {
	words := strings.Fields(command)
	args = map[string]string{}
	for i, word := range words[1:] {
		key, value, named := strings.Cut(word, "=")
		if !named {
			key, value = strconv.Itoa(i), word
		}
		args[key] = value
	}
	return words[0], args
}

// Kafka returns the output that the scenario step expects from Apache Kafka: Want without the part that gives oncelog's
// different output.
func (s *Step) Kafka() string {
	output, _, _ := strings.Cut(s.Want, ownPart)
	return output
}

// SetKafka sets the scenario step's Got to output, newly recorded from Apache Kafka, followed by the part of Want that
// gives oncelog's different output, if any.
func (s *Step) SetKafka(output string) {
	s.Got = output + strings.TrimPrefix(s.Want, s.Kafka())
}

// SetOwn sets the scenario step's Got to Kafka's expected output, followed by the existing reason why oncelog differs
// and by oncelog's output. An empty output means that oncelog behaves like Kafka, and nothing follows.
func (s *Step) SetOwn(output string) {
	s.Got = s.Kafka()
	if output != "" {
		_, own, _ := strings.Cut(s.Want, ownPart)
		why, _, _ := strings.Cut(own, "\n")
		s.Got += ownPart + cmp.Or(why, "(say why)") + "\n" + output
	}
}

// Compare fails the test if got differs from the contents of a golden file. If rewrite is set, it writes got to the file instead.
func Compare(t *testing.T, file, got string, rewrite bool) {
	t.Helper()
	if rewrite {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Error(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s has another wording: run make golden, and read the difference (-want +got)\n%s", file, diff)
	}
}
