package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

// formatFlag adds the -o flag, which selects table or JSON output, to cmd, and rejects other values before the command runs.
func (a *app) formatFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVarP(&a.format, "output", "o", "table", "output: table or json")
	cmd.PersistentPreRunE = func(*cobra.Command, []string) error {
		if a.format != "table" && a.format != "json" {
			return usage("-o must be table or json, not %q", a.format)
		}
		return nil
	}
}

// print writes value as JSON if the output format is json, and otherwise header and rows as an aligned table.
func (a *app) print(value any, header []string, rows [][]string) error {
	if a.format == "json" {
		return a.printJSON(value)
	}
	return writeTable(a.out, header, rows)
}

// A listing has a row for each value that a command found. As JSON, it is a list of the values.
type listing struct {
	header []string
	values []any
	rows   [][]string
}

func newListing(header ...string) *listing { return &listing{header: header, values: []any{}} }

func (l *listing) add(value any, cells ...any) {
	l.values = append(l.values, value)
	l.rows = append(l.rows, text(cells...))
}

func (a *app) printListing(l *listing) error { return a.print(l.values, l.header, l.rows) }

func writeTable(w io.Writer, header []string, rows [][]string) error {
	table := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(header, "\t"))
	for _, row := range rows {
		for i := range row {
			row[i] = cell(row[i])
		}
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	return table.Flush()
}

// printJSON writes value as one line, so that outputs can be streamed.
func (a *app) printJSON(value any) error {
	return json.NewEncoder(a.out).Encode(value)
}

// text formats each value with fmt.Sprint and returns the cells of a table row.
func text(values ...any) []string {
	row := make([]string, len(values))
	for i, v := range values {
		row[i] = fmt.Sprint(v)
	}
	return row
}
