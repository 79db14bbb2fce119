package trydemo

import (
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
)

// A narrator prints the progress of one demo, as text or as one JSON line per step.
type narrator struct {
	app   *cli.App
	demo  *demo.Demo
	alone bool // the demo runs on its own brokers, which have no console page
}

func (n *narrator) printf(format string, args ...any) { fmt.Fprintf(n.app.Out, format, args...) }

// printWrapped prints the text after the prefix head, wrapped at spaces.
func (n *narrator) printWrapped(head, what string) {
	for _, line := range cli.WrapLines(head, what) {
		n.printf("%s\n", line)
	}
}

func (n *narrator) begin() {
	if n.app.Format != "json" {
		n.printWrapped("", n.demo.Title)
		n.printWrapped("", n.demo.Question)
	}
}

func (n *narrator) step(s demo.Step) {
	if n.app.Format == "json" {
		if err := n.app.PrintJSON(s); err != nil {
			fmt.Fprintf(n.app.Err, "oncelog: %v\n", err)
		}
		return
	}
	switch s.Kind {
	case demo.Begins:
		n.printf("\n")
		n.printWrapped("== ", s.What)
	case demo.Explains:
		n.printf("\n")
		n.printWrapped("", s.What)
	case demo.Breaks:
		n.printWrapped(fmt.Sprintf("  %-12s ! ", s.Who), s.What)
	case demo.Does:
		n.printWrapped(fmt.Sprintf("  %-12s   ", s.Who), s.What)
	case demo.Counts:
		n.ledger(s.Result)
	}
}

// A scene's table shows all records if there are at most maxRows. Otherwise it shows the first maxWrongRows that were
// lost or duplicated.
const maxRows, maxWrongRows = 12, 5

func (n *narrator) ledger(r *demo.SceneResult) {
	rows, more := r.Rows, 0
	if len(rows) > maxRows {
		rows = r.Wrong()
		more = max(len(rows)-maxWrongRows, 0)
		rows = rows[:len(rows)-more]
	}
	header, table := []string{"  RECORD", "SENT", "ACKED", "STORED"}, [][]string{}
	if r.Effect != "" {
		header = append(header, strings.ToUpper(r.Effect))
	}
	for _, row := range rows {
		line := cli.Cells("  "+row.Record, row.Sent, row.Acked, row.Stored)
		if r.Effect != "" {
			line = append(line, fmt.Sprint(row.Processed))
		}
		table = append(table, append(line, row.Words))
	}
	n.printf("\n")
	if len(rows) > 0 {
		if err := n.printOutcomes(append(header, ""), table, rows); err != nil {
			fmt.Fprintf(n.app.Err, "oncelog: %v\n", err)
		}
	}
	if more > 0 {
		n.printf("  and %d more like these\n", more)
	}
	n.printWrapped("  => ", r.Verdict)
}

// printOutcomes prints a table whose last column is the outcome of each record in rows, and highlights the outcomes that are wrong.
func (n *narrator) printOutcomes(header []string, table [][]string, rows []demo.Row) error {
	var text strings.Builder
	if err := cli.WriteTable(&text, header, table); err != nil {
		return err
	}
	for i, line := range strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n") {
		if i == 0 || rows[i-1].Fate == "" && rows[i-1].Mark == "" {
			n.printf("%s\n", line)
			continue
		}
		words := rows[i-1].Words
		n.printf("%s", strings.TrimSuffix(line, words))
		if err := cli.Alarm(n.app.Out, words); err != nil {
			return err
		}
		n.printf("\n")
	}
	return nil
}

// scenes prints a table that compares the outcomes of a demo's scenes (its separately counted runs).
// It prints nothing for fewer than two scenes.
func (n *narrator) scenes(all []demo.SceneResult) error {
	if len(all) < 2 {
		return nil
	}
	rows := [][2]string{{"SCENE", "OUTCOME"}}
	for _, s := range all {
		rows = append(rows, [2]string{s.Scene, s.Outcome})
	}
	n.printf("\n")
	return writeColumns(n.app.Out, "  ", rows, 0)
}

// end prints the result of the demo: a table of outcomes, its lessons, and any failed expectations.
// If short is set, it prints only a verdict line and the failures. With JSON output, it prints r instead.
func (n *narrator) end(r *demo.Result, short bool) error {
	if n.app.Format == "json" {
		return n.app.PrintJSON(r)
	}
	if short {
		verdict := "ok  "
		if len(r.Failed) > 0 {
			verdict = "FAIL"
		}
		n.printf("%s %-18s %6.2fs\n", verdict, n.demo.Name, r.Took.Seconds())
	} else {
		if err := n.scenes(r.Scenes); err != nil {
			return err
		}
		n.printf("\n")
		for _, line := range n.demo.Moral {
			n.printWrapped("  * ", line)
		}
		if n.demo.Correction != "" {
			n.printf("\n")
			n.printWrapped("A common mistake: ", n.demo.Correction)
		}
		n.printf("\nThe client code:               oncelog demo show %s\n", n.demo.Name)
		if n.alone && n.demo.Anywhere() {
			n.printf("In the console of oncelog dev: http://%s/#demo=%s\n", cli.DefaultConsole, n.demo.Name)
		}
	}
	for _, wrong := range r.Failed {
		n.printWrapped("     unexpected: ", wrong)
	}
	return nil
}
