// Command matrix splits the output of oncelog conformance matrix for docs/results/conformance-matrix.md. It reads that output
// from standard input, prints the table of totals without the duration of each run, and writes the table of cases to a TSV file.
package main

import (
	"encoding/csv"
	"errors"
	"fmt"
	"html"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// verdicts maps each cell of a verdict to its word in the TSV file.
var verdicts = map[string]string{
	"✓": "kept", "**fails**": "fails", "differs": "differs", "–": "not offered", "setup fails": "setup fails", " ": "not run",
}

// firstVerdict is the column of the first target, after the case, its rule and its level.
const firstVerdict = 3

// escaped matches a character that Markdown escapes with a backslash.
var escaped = regexp.MustCompile(`\\(.)`)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: matrix FILE.tsv")
	}
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	totals, cases, err := split(string(text))
	if err != nil {
		return err
	}
	if err := os.WriteFile(args[0], []byte(cases), 0o644); err != nil {
		return err
	}
	_, err = io.WriteString(os.Stdout, totals)
	return err
}

// split returns the first of the two Markdown tables in text without its seconds, and the second as TSV.
func split(text string) (totals, cases string, err error) {
	first, second, found := strings.Cut(text, "\n\n")
	if !found {
		return "", "", errors.New("the input must have two tables")
	}
	if totals, err = withoutSeconds(rowsOf(first)); err != nil {
		return "", "", err
	}
	cases, err = asTSV(rowsOf(second))
	return totals, cases, err
}

// rowsOf returns the cells of each row of a Markdown table, beginning with the titles.
func rowsOf(table string) (rows [][]string) {
	for line := range strings.SplitSeq(table, "\n") {
		if cells, isRow := strings.CutPrefix(line, "| "); isRow {
			rows = append(rows, strings.Split(strings.TrimSuffix(cells, " |"), " | "))
		}
	}
	return rows
}

// withoutSeconds returns rows as a Markdown table that lacks the column "seconds".
func withoutSeconds(rows [][]string) (string, error) {
	if len(rows) == 0 || !slices.Contains(rows[0], "seconds") {
		return "", errors.New("the first table must have the column seconds")
	}
	seconds := slices.Index(rows[0], "seconds")
	var out strings.Builder
	for i, cells := range rows {
		cells = slices.Delete(cells, seconds, seconds+1)
		out.WriteString("| " + strings.Join(cells, " | ") + " |\n")
		if i == 0 {
			out.WriteString(strings.Repeat("|---", len(cells)) + "|\n")
		}
	}
	return out.String(), nil
}

// asTSV returns the rows of the cases as TSV, with plain text in place of Markdown, and a word for each verdict.
func asTSV(rows [][]string) (string, error) {
	for i, cells := range rows {
		for column, cell := range cells {
			if i == 0 || column < firstVerdict {
				cells[column] = html.UnescapeString(escaped.ReplaceAllString(cell, "$1"))
			} else if cells[column] = verdicts[cell]; cells[column] == "" {
				return "", fmt.Errorf("%s has the unknown verdict %q", cells[0], cell)
			}
		}
	}
	var out strings.Builder
	w := csv.NewWriter(&out)
	w.Comma = '\t'
	err := w.WriteAll(rows)
	return out.String(), err
}
