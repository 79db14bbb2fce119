package main

import (
	"fmt"
	"slices"
	"strings"
)

// A verdict is the result of comparing one step.
type verdict struct {
	command string
	result  string // same, explained (ID) or DIFFERENT
	detail  []string
}

const (
	same      = "same"
	different = "DIFFERENT"
)

func byCommand(steps []step) map[string]step {
	all := make(map[string]step, len(steps))
	for _, s := range steps {
		all[s.command] = s
	}
	return all
}

// compare compares the steps (commands with their output) run against oncelog, ours, with those recorded on Kafka, and
// returns a verdict for each: same if it matches Kafka's, explained if it matches the step in explained and the
// Markdown table reasons has a row for its reason, and otherwise different. A Kafka step that ours lacks is also
// different.
func compare(ours, kafka, explained []step, reasons string) []verdict {
	recorded, allowed, ran := byCommand(kafka), byCommand(explained), byCommand(ours)
	var all []verdict
	for _, s := range ours {
		v := verdict{command: s.command, result: different}
		want, known := recorded[s.command]
		why, differs := allowed[s.command]
		switch {
		case !known:
			v.detail = []string{"not recorded on Apache Kafka: make tools-golden"}
		case want.text() == s.text() && differs:
			v.detail = []string{"is Kafka's now: take its explanation (" + why.why + ") away"}
		case want.text() == s.text():
			v.result = same
		case !differs:
			v.detail = diff(want.lines, s.lines)
		case !strings.Contains(reasons, "| `"+why.why+"` |"):
			v.detail = []string{"tools/kafka/golden/README.md has no row `" + why.why + "`"}
		case why.text() != s.text():
			v.detail = append([]string{"explained by " + why.why + ", but not as it is now:"}, diff(why.lines, s.lines)...)
		default:
			v.result = "explained (" + why.why + ")"
		}
		all = append(all, v)
	}
	for _, s := range kafka {
		if _, ok := ran[s.command]; !ok {
			all = append(all, verdict{s.command, different, []string{"recorded on Apache Kafka but no longer among the steps: make tools-golden"}})
		}
	}
	return all
}

// accept returns the new list of explained differences: the steps (commands with their output) of ours that differ from
// Kafka's, each with its existing reason from explained, or with "?", which compare rejects.
func accept(ours, kafka, explained []step) []step {
	recorded, allowed := byCommand(kafka), byCommand(explained)
	var differing []step
	for _, s := range ours {
		if want, ok := recorded[s.command]; !ok || want.text() == s.text() {
			continue
		}
		if s.why = allowed[s.command].why; s.why == "" {
			s.why = "?"
		}
		differing = append(differing, s)
	}
	return differing
}

// diff returns the lines of want (prefixed with -) and got (prefixed with +) that are not in their longest common subsequence.
func diff(want, got []string) []string {
	longest := make([][]int, len(want)+1)
	for i := range longest {
		longest[i] = make([]int, len(got)+1)
	}
	for i, w := range slices.Backward(want) {
		for j := len(got) - 1; j >= 0; j-- {
			if w == got[j] {
				longest[i][j] = longest[i+1][j+1] + 1
			} else {
				longest[i][j] = max(longest[i+1][j], longest[i][j+1])
			}
		}
	}
	var lines []string
	i, j := 0, 0
	for i < len(want) || j < len(got) {
		switch {
		case i < len(want) && j < len(got) && want[i] == got[j]:
			i, j = i+1, j+1
		case j == len(got) || i < len(want) && longest[i+1][j] >= longest[i][j+1]:
			lines = append(lines, "- "+want[i])
			i++
		default:
			lines = append(lines, "+ "+got[j])
			j++
		}
	}
	return lines
}

// report prints a table of how each command's output compares with Kafka's, and the details of each unexplained
// difference. It returns an error if there is one.
func report(all []verdict) error {
	count := make(map[string]int)
	for _, v := range all {
		short := v.command
		if len(short) > 120 {
			short = short[:117] + "..."
		}
		fmt.Printf("%-28s %s\n", v.result, strings.ReplaceAll(short, " --bootstrap-server $B", ""))
		kind, _, _ := strings.Cut(v.result, " ")
		count[kind]++
	}
	for _, v := range all {
		if v.result == different {
			fmt.Printf("\n%s $ %s\n  %s\n", different, v.command, strings.Join(v.detail, "\n  "))
		}
	}
	fmt.Printf("\n%d same, %d explained, %d different\n", count[same], count["explained"], count[different])
	if count[different] > 0 {
		return fmt.Errorf("%d of %d steps differ from Apache Kafka without an explanation", count[different], len(all))
	}
	return nil
}
