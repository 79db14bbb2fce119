package records

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/textfile"
)

// maxCSVSeparators bounds the separators in one line. The parser needs about 40 bytes for each.
const maxCSVSeparators = 1 << 20

// ReadCSVRecords reads CSV with a header line and returns one record per row. The key is the first column, and the
// value is the row as a JSON object. A later column without a name is omitted if it has no values either, as when each
// line ends with a separator. It stops after limit records.
func ReadCSVRecords(text []byte, limit int) (records []*kgo.Record, err error) {
	if err := checkCSVWidth(text); err != nil {
		return nil, err
	}
	rows, names, err := openCSV(bytes.NewReader(text))
	if err != nil || len(names) == 0 {
		return nil, err
	}
	header, _ := rows.FieldPos(0)
	mayBeTitle := strings.Join(names[1:], "") == ""
	for size := 0; len(records) < limit; {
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
		line, _ := rows.FieldPos(0)
		value, err := csvObject(names, row, header, line)
		if err != nil && mayBeTitle && len(records) == 0 {
			return nil, errCSVTitle(header, names[0])
		}
		if err != nil {
			return nil, err
		}
		var encoded bytes.Buffer
		object := json.NewEncoder(&encoded)
		object.SetEscapeHTML(false) // otherwise & would be stored as \u0026
		if err := object.Encode(value); err != nil {
			return nil, err
		}
		if size += encoded.Len(); size > maxCSVValues {
			err := fmt.Errorf("as JSON, the rows up to here have more than %d MB; use fewer rows or columns", maxCSVValues>>20)
			return nil, &textfile.LineError{Line: line, Err: err}
		}
		records = append(records, &kgo.Record{Key: []byte(row[0]), Value: bytes.TrimSuffix(encoded.Bytes(), []byte("\n"))})
	}
	return records, nil
}

// checkCSVWidth returns an error for the first line that has more than maxCSVSeparators.
func checkCSVWidth(text []byte) error {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		for _, separator := range []byte(",;\t") {
			if len(line) > maxCSVSeparators && bytes.Count(line, []byte{separator}) > maxCSVSeparators {
				return &textfile.LineError{Line: number, Err: fmt.Errorf("the line has more than %d separators", maxCSVSeparators)}
			}
		}
	}
	return nil
}

// maxCSVValues bounds the values of all records, in bytes. Each repeats the names of the columns, so
// they can be far larger than the file.
const maxCSVValues = 256 << 20

// csvObject returns the values of row by the names of their columns. header and line are the line numbers of names and row.
func csvObject(names, row []string, header, line int) (map[string]string, error) {
	if len(row) != len(names) {
		err := fmt.Errorf("the row has another number of values (%d) than the first line (%d)", len(row), len(names))
		return nil, &textfile.LineError{Line: line, Err: err}
	}
	value := make(map[string]string, len(row))
	for i, name := range names {
		if name != "" {
			value[name] = row[i]
		} else if strings.TrimSpace(row[i]) != "" {
			return nil, errCSVName(header, i)
		}
	}
	return value, nil
}

// openCSV detects the separator, reads the column names, and returns a reader for the remaining rows. Spreadsheets use
// commas, semicolons or tabs, and some declare the separator in a first line such as "sep=;".
func openCSV(in io.Reader) (rows *csv.Reader, names []string, err error) {
	text := bufio.NewReaderSize(in, maxHeader)
	header, _ := text.Peek(maxHeader) // rows.Read reports any error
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
	seen := map[string]bool{}
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
		if names[0] == "" || names[i] != "" && seen[names[i]] {
			return nil, nil, errCSVName(line, i)
		}
		seen[names[i]] = true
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

func errCSVName(line, index int) error {
	err := fmt.Errorf("column %d needs a name of its own: the first line must name the columns", index+1)
	return &textfile.LineError{Line: line, Err: err}
}

func errCSVTitle(line int, title string) error {
	return &textfile.LineError{Line: line, Err: fmt.Errorf("%q is a title; delete this line, because the first one must name the columns", title)}
}

// maxHeader limits the bytes of a CSV header that are searched for the separator.
const maxHeader = 1 << 20
