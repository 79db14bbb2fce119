package records

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// A recordPrinter prints records for consume and find.
type recordPrinter struct {
	format   string
	flag     *pflag.Flag // --format
	json     bool
	registry cli.RegistryFlags
	schemas  *deserializer
	states   bool // whether the verb %S is supported
}

func (p *recordPrinter) on(flags *pflag.FlagSet, format string) {
	flags.StringVarP(&p.format, "format", "f", format, "how a record is printed")
	p.flag = flags.Lookup("format")
	flags.BoolVarP(&p.json, "json", "J", false, "print each record as a JSON object")
	p.registry.On(flags)
}

// write prints one record to out, as JSON or in the printer's format. state is "aborted" or "open" to mark a record of
// such a transaction, and otherwise empty.
func (p *recordPrinter) write(out *bufio.Writer, record *kgo.Record, state string) error {
	if p.json {
		line := struct {
			fixture.Record
			State string `json:"state,omitempty"`
		}{fixture.RecordOf(record), state}
		line.KeyJSON = p.schemas.json(record, "key", record.Key)
		line.ValueJSON = p.schemas.json(record, "value", record.Value)
		return json.NewEncoder(out).Encode(line)
	}
	if record.Attrs.IsControl() {
		_, err := fmt.Fprintf(out, "%s-%d %d -- %s producer id %d epoch %d --\n",
			record.Topic, record.Partition, record.Offset, fixture.ControlName(record), record.ProducerID, record.ProducerEpoch)
		return err
	}
	line := out.AvailableBuffer()
	for rest := p.format; rest != ""; {
		if longer, ok := p.appendVerb(line, rest[:min(len(rest), 2)], record, state); ok {
			line, rest = longer, rest[2:]
		} else {
			line, rest = append(line, rest[0]), rest[1:]
		}
	}
	_, err := out.Write(line)
	return err
}

// appendVerb appends the expansion of a format verb, such as %k, for the record to line. It returns false if verb is not a verb.
func (p *recordPrinter) appendVerb(line []byte, verb string, record *kgo.Record, state string) ([]byte, bool) {
	switch verb {
	case "%t":
		return append(line, record.Topic...), true
	case "%p":
		return strconv.AppendInt(line, int64(record.Partition), 10), true
	case "%o":
		return strconv.AppendInt(line, record.Offset, 10), true
	case "%T":
		return strconv.AppendInt(line, record.Timestamp.UnixMilli(), 10), true
	case "%k":
		return append(line, p.text(record, "key", record.Key)...), true
	case "%v", "%s": // %s is kcat's name
		if record.Value == nil && !p.flag.Changed {
			return append(line, "[tombstone]"...), true
		}
		return append(line, p.text(record, "value", record.Value)...), true
	case "%h":
		headers := make([]string, len(record.Headers))
		for i, h := range record.Headers {
			headers[i] = h.Key + "=" + string(h.Value)
		}
		return append(line, strings.Join(headers, ",")...), true
	case "%S":
		if state != "" {
			line = append(line, "["+state+"] "...)
		}
		return line, p.states
	case `\n`:
		return append(line, '\n'), true
	case `\t`:
		return append(line, '\t'), true
	case "%%":
		return append(line, '%'), true
	}
	return line, false
}

// text returns b, the record's "key" or "value" (part), as JSON if a registered schema decodes it, and otherwise unchanged.
func (p *recordPrinter) text(record *kgo.Record, part string, b []byte) []byte {
	if decoded := p.schemas.json(record, part, b); len(decoded) > 0 {
		return decoded
	}
	return b
}
