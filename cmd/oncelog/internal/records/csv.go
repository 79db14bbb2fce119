package records

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/textfile"
)

// ReadCSVRecords reads CSV with a header line and returns one record per row. The key is the first column, and the
// value is the row as a JSON object.
func ReadCSVRecords(in io.Reader) (records []*kgo.Record, err error) {
	rows, names, err := openCSV(in)
	if err != nil {
		return nil, err
	}
	for {
		row, err := rows.Read()
		if errors.Is(err, io.EOF) {
			return records, nil
		}
		if err != nil {
			return nil, err
		}
		if strings.TrimSpace(strings.Join(row, "")) == "" {
			continue
		}
		if len(row) != len(names) {
			line, _ := rows.FieldPos(0)
			if len(names) == 1 && len(records) == 0 {
				return nil, errCSVTitle(line-1, names[0])
			}
			return nil, &textfile.LineError{Line: line, Err: fmt.Errorf("the row has another number of values (%d) than the first line (%d)", len(row), len(names))}
		}
		value := make(map[string]string, len(row))
		for i, name := range names {
			value[name] = row[i]
		}
		var text bytes.Buffer
		object := json.NewEncoder(&text)
		object.SetEscapeHTML(false) // otherwise & would be stored as \u0026
		if err := object.Encode(value); err != nil {
			return nil, err
		}
		records = append(records, &kgo.Record{Key: []byte(row[0]), Value: bytes.TrimSuffix(text.Bytes(), []byte("\n"))})
	}
}

// openCSV detects the separator, reads the column names, and returns a reader for the remaining rows. Spreadsheets use
// commas, semicolons or tabs, and some declare the separator in a first line such as "sep=;".
func openCSV(in io.Reader) (rows *csv.Reader, names []string, err error) {
	text := bufio.NewReaderSize(in, MaxInputLine)
	header, _ := text.Peek(MaxInputLine) // rows.Read reports any error
	header, below, _ := bytes.Cut(bytes.TrimLeft(header, "\n"), []byte("\n"))
	rows = csv.NewReader(text)
	rows.FieldsPerRecord = -1 // the caller checks the count and reports the line
	if separator := separatorLine(header); separator != 0 {
		rows.Comma = separator
		if _, err := rows.Read(); err != nil {
			return nil, nil, err
		}
	} else if rows.Comma = separatorOf(header); !bytes.ContainsRune(header, rows.Comma) && bytes.ContainsRune(header, ' ') {
		next, _, _ := bytes.Cut(bytes.TrimLeft(below, "\n"), []byte("\n"))
		rows.Comma = separatorOf(next) // the first line may be a title
	}
	rows.TrimLeadingSpace = rows.Comma != '\t'
	names, err = rows.Read()
	if errors.Is(err, io.EOF) {
		return rows, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	line, _ := rows.FieldPos(0)
	if len(names) > 1 && names[0] != "" && strings.TrimSpace(strings.Join(names[1:], "")) == "" {
		return nil, nil, errCSVTitle(line, names[0])
	}
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
		if names[i] == "" || slices.Contains(names[:i], names[i]) {
			return nil, nil, &textfile.LineError{Line: line, Err: fmt.Errorf("column %d needs a name of its own: the first line must name the columns", i+1)}
		}
	}
	return rows, names, nil
}

// separatorLine returns the separator that a CSV line such as "sep=;" declares, or 0 if the line is no such declaration.
func separatorLine(line []byte) rune {
	text := strings.Trim(string(line), "\"\r ")
	if separator, ok := strings.CutPrefix(strings.ToLower(text), "sep="); ok && (separator == "," || separator == ";" || separator == "\t") {
		return rune(separator[0])
	}
	return 0
}

func separatorOf(line []byte) rune {
	for _, separator := range ",;\t" {
		if bytes.ContainsRune(line, separator) {
			return separator
		}
	}
	return ','
}

func errCSVTitle(line int, title string) error {
	return &textfile.LineError{Line: line, Err: fmt.Errorf("%q is a title; delete this line, because the first one must name the columns", title)}
}

// MaxInputLine limits the bytes of a CSV header, and of a line in the --data file of oncelog try.
const MaxInputLine = 1 << 20
