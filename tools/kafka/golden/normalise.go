package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A rule replaces text that differs from run to run. If numbered is set, each distinct text gets a number in order of
// first appearance, so that two outputs that should name the same thing still must.
type rule struct {
	pattern  *regexp.Regexp
	with     string
	numbered bool
}

// rules are applied to each line in this order.
var rules = []rule{
	{pattern: regexp.MustCompile(`\[20\d\d-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}\]`), with: "[time]"},
	{pattern: regexp.MustCompile(`20\d\d-\d\d-\d\d \d\d:\d\d:\d\d[:.,]\d{3}`), with: "<time>"},
	{pattern: regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`), with: "<uuid>", numbered: true},
	{pattern: regexp.MustCompile(` [A-Za-z0-9_-]{22}( +(?:[\w-]+ +)?/127\.0\.0\.1)`), with: " <member>$1"}, // of the new group protocol
	{pattern: regexp.MustCompile(`\b(1[89]|17[5-9])\d{10,11}\b`), with: "<ms>"},
	{pattern: regexp.MustCompile(`console-consumer-\d+`), with: "console-consumer-<n>"},
	{pattern: regexp.MustCompile(`adminclient-\d+`), with: "adminclient-<n>"},
	{pattern: regexp.MustCompile(`(FinalizedVersionLevel: .* Epoch: )\d+`), with: "${1}<n>"},
	{pattern: regexp.MustCompile(`(HighWatermark: +)\d+`), with: "${1}<n>"},
	{pattern: regexp.MustCompile(`tries=\d+`), with: "tries=<n>"},
	{pattern: regexp.MustCompile(`after \d+ attempt`), with: "after <n> attempt"},
	// Whether a call of Kafka's Admin client reached its deadline between two attempts or during one.
	{pattern: regexp.MustCompile(`Timed out waiting (?:for a node assignment|to send the call)\. Call: (\w+\(api=\w+\))`), with: "Call(callName=$1, deadlineMs=<ms>, tries=<n>, nextAllowedTryMs=<ms>) timed out at <ms> after <n> attempt(s)"},
	{pattern: regexp.MustCompile(`with correlation id \d+`), with: "with correlation id <n>"}, // depends on the number of earlier requests
	// How long a transaction has been open, padded to its column.
	{pattern: regexp.MustCompile(`(<ms> +\t)\d+ *`), with: "${1}<duration>"},
	// Sizes and checksums that depend on the broker's compression or on the time of day.
	{pattern: regexp.MustCompile(`size: \d+ magic: 2 compresscodec: gzip crc: \d+`), with: "size: <n> magic: 2 compresscodec: gzip crc: <n>"},
	{pattern: regexp.MustCompile(`(CreateTime: <ms>.* crc: )\d+`), with: "${1}<n>"},
	// Rates of the performance tools.
	{pattern: regexp.MustCompile(`\d+(\.\d+)? (records/sec|MB/sec|ms\b)`), with: "<n> $2"},
	{pattern: regexp.MustCompile(`(<time>, <time>, [\d.]+), [\d.]+, (\d+), .*`), with: "$1, <n>, $2, <n>"},
}

// id matches a topic or cluster id, 22 characters of base64, after its label.
var id = regexp.MustCompile(`((?:[tT]opicId|Cluster ?I[dD])"?: *"?)([A-Za-z0-9_-]{22})\b`)

// A normalizer replaces the parts of a transcript's lines that differ from run to run.
type normalizer struct {
	fixed *strings.Replacer
	seen  map[string]string
	count map[string]int
}

// newNormalizer returns a normalizer, which masks the parts of command output that differ from run to run. It also
// applies the fixed replacements in pairs, given as old, new pairs.
func newNormalizer(pairs []string) *normalizer {
	return &normalizer{fixed: strings.NewReplacer(pairs...), seen: make(map[string]string), count: make(map[string]int)}
}

// steps masks, in place, the parts of each command's output lines that differ from run to run, and sorts the lines if
// the command starts with "sorted " (the exit code stays last, because output lines start with a digit). It drops stack
// trace frames, which depend on the tool and how it was started.
func (n *normalizer) steps(steps []step) {
	for i := range steps {
		lines := steps[i].lines[:0]
		for _, line := range steps[i].lines {
			if strings.HasPrefix(line, "2 \tat ") || strings.HasPrefix(line, "2 \t... ") || line == "2" {
				continue
			}
			lines = append(lines, n.line(line))
		}
		if strings.HasPrefix(steps[i].command, "sorted ") {
			slices.Sort(lines)
		}
		steps[i].lines = lines
	}
}

func (n *normalizer) line(line string) string {
	line = n.fixed.Replace(line)
	for _, r := range rules {
		line = r.pattern.ReplaceAllStringFunc(line, func(found string) string {
			if r.numbered {
				return n.name(r.with, found)
			}
			return r.pattern.ReplaceAllString(found, r.with)
		})
	}
	return id.ReplaceAllStringFunc(line, func(found string) string {
		part := id.FindStringSubmatch(found)
		return part[1] + n.name("<id>", part[2])
	})
}

// name returns the numbered placeholder for found, such as "<id 3>" if with is "<id>". The same text always gets the
// same placeholder.
func (n *normalizer) name(with, found string) string {
	if _, known := n.seen[found]; !known {
		n.count[with]++
		n.seen[found] = fmt.Sprintf("%s %d>", strings.TrimSuffix(with, ">"), n.count[with])
	}
	return n.seen[found]
}
