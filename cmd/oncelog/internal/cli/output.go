package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

// FormatFlag adds the -o flag, which selects table or JSON output, to cmd, and rejects other values before the command runs.
func (a *App) FormatFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVarP(&a.Format, "output", "o", "table", "output: table or json")
	cmd.PersistentPreRunE = func(*cobra.Command, []string) error {
		if a.Format != "table" && a.Format != "json" {
			return Usage("-o must be table or json, not %q", a.Format)
		}
		return nil
	}
}

// Print writes value as JSON if the output format is json, and otherwise header and rows as an aligned table.
func (a *App) Print(value any, header []string, rows [][]string) error {
	if a.Format == "json" {
		return a.PrintJSON(value)
	}
	return WriteTable(a.Out, header, rows)
}

// A Listing has a row for each value that a command found. As JSON, it is a list of the values.
type Listing struct {
	Header []string
	values []any
	Rows   [][]string
}

// NewListing returns an empty listing with the given column titles.
func NewListing(header ...string) *Listing { return &Listing{Header: header, values: []any{}} }

// Add appends one item: value for JSON, and cells for the table.
func (l *Listing) Add(value any, cells ...any) {
	l.values = append(l.values, value)
	l.Rows = append(l.Rows, Cells(cells...))
}

// PrintListing prints l in the chosen output format.
func (a *App) PrintListing(l *Listing) error { return a.Print(l.values, l.Header, l.Rows) }

// WriteTable writes the header and the rows in aligned columns.
func WriteTable(w io.Writer, header []string, rows [][]string) error {
	table := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(header, "\t"))
	for _, row := range rows {
		for i := range row {
			row[i] = Cell(row[i])
		}
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	return table.Flush()
}

// PrintJSON writes value as one line, so that outputs can be streamed.
func (a *App) PrintJSON(value any) error {
	return json.NewEncoder(a.Out).Encode(value)
}

// Cells formats each value with fmt.Sprint and returns the cells of a table row.
func Cells(values ...any) []string {
	row := make([]string, len(values))
	for i, v := range values {
		row[i] = fmt.Sprint(v)
	}
	return row
}
