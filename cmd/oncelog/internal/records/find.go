package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/search"
)

// findFlags are the flags of the find command.
type findFlags struct {
	topics    []string
	count     int
	committed bool
	readable  bool // print keys and values as the page shows them
	recordPrinter
}

// FindCommand returns the command "oncelog find".
func FindCommand(a *cli.App) *cobra.Command {
	f := findFlags{states: true}
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "find TEXT",
		Short: "Search the keys, values and headers of records, newest first",
		Long: `Print the records whose key, value or headers contain TEXT, ignoring case. Keys and values
with a schema are decoded first. Without --topic, all but the internal topics are searched.

NAME=VALUE also finds the records in which a JSON field or a header has exactly this value.
The field can be at any depth or in an array; customer.id=42 names its parent too.
key=VALUE compares the whole key, and value=null finds tombstones. With several terms, as in
'customer.id=42 gift=true', a record must have all of them.

On a terminal, integers, escapes, dates and compressed values are printed as the console shows
them. A pipe, --format and --json get them as consume prints them.

Records of aborted and open transactions are printed with a mark; --committed omits them.
--format and --json are those of consume. In addition, %S prints "[aborted] " or "[open] ",
and --json has the field state for such records. stderr says how much was searched.

Exit codes: 0 found; 1 everything was searched and nothing matches; 4 some records could
not be read or decoded, so matches may be missing.`,
		Example: "  oncelog find order-41742\n  oncelog find customer.id=42 --topic orders -n 1 --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.count < 0 {
				return cli.Usage("--count must not be negative")
			}
			if err := cli.CheckNotEmpty(cmd, "topic"); err != nil {
				return err
			}
			f.json = f.json || a.Format == "json"
			_, onTerminal := a.Out.(*cli.Terminal)
			f.readable = onTerminal && !f.json && !cmd.Flags().Changed("format")
			return find(cmd.Context(), a, args[0], &f)
		},
	})
	flags := cmd.Flags()
	flags.StringSliceVarP(&f.topics, "topic", "t", nil, "search only this topic; can be repeated")
	flags.IntVarP(&f.count, "count", "n", 0, "stop after this many matches; 0: no limit")
	flags.BoolVar(&f.committed, "committed", false, "omit the records of aborted and open transactions")
	f.recordPrinter.on(flags, `%t-%p %o %S%k %v\n`)
	a.FormatFlag(cmd)
	return cmd
}

var errEnoughMatches = errors.New("--count is reached")

// findOutput prints the matches of a search, and its progress if stderr is a terminal.
type findOutput struct {
	*findFlags
	out     *bufio.Writer
	status  io.Writer // nil if stderr is not a terminal
	shown   int       // the length of the status line
	printed int
	byState map[string]int // number of aborted and open matches
}

func find(ctx context.Context, a *cli.App, text string, f *findFlags) (err error) {
	if f.schemas, err = newDeserializer(ctx, a, &f.registry); err != nil {
		return err
	}
	o := &findOutput{findFlags: f, out: bufio.NewWriterSize(a.Out, 64<<10), byState: map[string]int{}}
	if t, ok := cli.ForPeople(a.Err).(*cli.Terminal); ok {
		o.status = t.Screen
	}
	searcher := search.Searcher{Limits: search.ForCommand}
	if f.schemas.off {
		searcher.Deserialize = func(context.Context, search.Serialized) (unchanged search.Deserialized, _ error) {
			return unchanged, nil
		}
	} else if f.schemas.schemas != nil {
		searcher.Deserialize = local.DecoderOf(f.schemas.schemas)
	}
	if f.readable {
		f.schemas = &deserializer{ctx: ctx, off: true} // the search decodes the matches
	}
	if searcher.Client, err = a.Dial(ctx); err != nil {
		return notSearched(ctx, err)
	}
	defer searcher.Client.Close()
	searched, err := o.printMatches(ctx, &searcher, text)
	o.showStatus("")
	err = cmp.Or(o.out.Flush(), err)
	if err != nil && searched.Topics == 0 {
		return notSearched(ctx, err)
	}
	for _, warning := range searched.Warnings {
		fmt.Fprintln(a.Err, phrase.Printable(warning))
	}
	if searched.ReadAs != "" {
		fmt.Fprintln(a.Err, phrase.Printable(searched.ReadAs))
	}
	summary := o.summary(searched)
	switch {
	case err == errEnoughMatches:
		summary += "; stopped by --count"
	case err != nil:
		fmt.Fprintf(a.Err, "%s; stopped early\n", summary)
		return notSearched(ctx, err)
	case !searched.Complete:
		if searcher.Deserialize == nil && strings.Contains(strings.Join(searched.Warnings, " "), "schema registry") {
			fmt.Fprintln(a.Err, "pass --schema-registry URL, or --schema-registry none if the records have no schemas")
		}
		return cli.Failed(cli.ExitIncomplete, "the search is incomplete: %s", summary)
	case o.printed == 0:
		return cli.Failed(cli.ExitFailed, "%s", summary)
	}
	fmt.Fprintln(a.Err, summary)
	return nil
}

// notSearched returns err with exit code cli.ExitIncomplete if it would otherwise cause cli.ExitFailed, which for find means
// "nothing matches".
func notSearched(ctx context.Context, err error) error {
	if cli.ExitCode(ctx, err) == cli.ExitFailed {
		return cli.Failed(cli.ExitIncomplete, "%w", err)
	}
	return err
}

// printMatches prints the records that match text, newest first. The result is valid even with an error.
func (o *findOutput) printMatches(ctx context.Context, searcher *search.Searcher, text string) (search.End, error) {
	run, err := searcher.Start(ctx, search.Query{Text: text, Topics: o.topics})
	if err != nil {
		return search.End{}, err
	}
	return run.Page(ctx, func(e search.Event) error {
		switch {
		case e.Record != nil:
			if o.readable {
				run.MakeReadable(ctx, e.Record.Stored)
			}
			return o.print(e.Record.Stored, e.Record.State)
		case e.Progress != nil:
			return o.progress(e.Progress.Records, e.Progress.Total)
		}
		return nil
	})
}

func (o *findOutput) print(record *kgo.Record, state string) error {
	if state == "committed" {
		state = ""
	}
	if o.byState[state]++; state != "" && o.committed {
		return nil
	}
	o.showStatus("")
	if err := o.write(o.out, record, state); err != nil {
		return err
	}
	if o.printed++; o.printed == o.count {
		return errEnoughMatches
	}
	return nil
}

func (o *findOutput) progress(records, total int64) error {
	o.showStatus("")
	err := o.out.Flush()
	o.showStatus(fmt.Sprintf("searched %d of at most %d records", records, total))
	return err
}

// showStatus replaces the status line on the terminal; an empty line clears it.
func (o *findOutput) showStatus(line string) {
	if o.status != nil && (o.shown > 0 || line != "") {
		fmt.Fprintf(o.status, "\r%*s\r%s", o.shown, "", line)
		o.shown = len(line)
	}
}

// summary returns a text such as "3 matches (1 aborted); searched all 200 records of 2 topics".
func (o *findOutput) summary(s search.End) string {
	counted := func(n int64, one, many string) string {
		if n == 1 {
			return "1 " + one
		}
		return fmt.Sprintf("%d %s", n, many)
	}
	text := counted(int64(o.printed), "match", "matches")
	var marked []string
	for _, state := range []string{"aborted", "open"} {
		if n := o.byState[state]; n > 0 {
			marked = append(marked, fmt.Sprintf("%d %s", n, state))
		}
	}
	if len(marked) > 0 && o.committed {
		text += " (and " + strings.Join(marked, " and ") + ", not printed)"
	} else if len(marked) > 0 {
		text += " (" + strings.Join(marked, ", ") + ")"
	}
	amount := counted(s.Records, "record", "records")
	if s.Complete && s.Records > 1 {
		amount = "all " + amount
	} else if s.Total > s.Records {
		amount = fmt.Sprintf("%d of at most %d records", s.Records, s.Total)
	}
	return fmt.Sprintf("%s; searched %s in %s", text, amount, counted(int64(s.Topics), "topic", "topics"))
}
