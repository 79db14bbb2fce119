package trycmd

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fixture"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
)

// consoleLines returns records as Kafka's console producers read them. None is just one JSON object.
func consoleLines() (lines []string) {
	values := []string{`{"order":1,"item":"pen"}`, `[{"order":1},{"order":2}]`, `[1]`, `pen`, `"pen"`, `7`, `null`}
	lines = append(lines, values[1:]...)
	lines = append(lines, "{\"order\":1}\t{\"order\":2}\t{\"order\":3}", "[{\"order\":1}]\n{\"order\":2}")
	for _, key := range []string{`{"order":1}`, `{"id":1}`, `[{"order":1}]`, `1`, `"a"`, `order-1`, "h:1,i:2\ta"} {
		for _, separator := range []string{"\t", " ", "  ", ":", "|", ",", ";", "#", " - "} {
			for _, value := range values {
				lines = append(lines, key+separator+value)
			}
		}
	}
	return lines
}

func TestFilesOfTheConsoleProducerAreRefusedWithAdvice(t *testing.T) {
	file := filepath.Join(t.TempDir(), "records.txt")
	for _, line := range consoleLines() {
		for form, text := range savedForms(line + "\n\n" + line + "\n") {
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			_, _, asRecords := readData(&config.Settings{Data: file}, true)
			_, _, asValues := readData(&config.Settings{Data: file, KeyField: "order"}, true)
			_, asFixture := fixture.Read(bytes.NewReader(text))
			if !strings.HasSuffix(fmt.Sprint(asValues), "without --key-field") {
				t.Errorf("%q in %s: the advice keeps --key-field: %v", line, form, asValues)
			}
			for reader, err := range map[string]error{"try": asRecords, "--key-field": asValues, "fixture": asFixture} {
				if strings.Count(fmt.Sprint(err), "oncelog produce TOPIC -K SEPARATOR") != 1 {
					t.Errorf("%q in %s, with %s: %v", line, form, reader, err)
				}
			}
		}
	}
}

func TestSeveralObjectsOnALineAreStillRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "records.json")
	for _, c := range []struct {
		text, keyField string
		records        int
	}{
		{`{"key":"a"} {"key":"b"}`, "", 2},
		{"[{\"key\":\"a\"}]\n[{\"key\":\"b\"}]", "", 2},
		{`{"id":1}{"id":2}`, "id", 2},
		{`{"id":1} {"id":2} {"id":3}`, "id", 3},
		{"[{\"id\":1},\t{\"id\":2}]\n", "id", 2},
		{"[\n\t{\"id\":1},\t{\"id\":2}\n]\n[\n{\"id\":3}\n]", "id", 3},
		{"{\"id\":1,\"items\":[\n[1],\n[2]\n],\"more\":\n[3]\n}\t\n", "id", 1},
	} {
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if records, _, err := readData(&config.Settings{Data: file, KeyField: c.keyField}, true); len(records) != c.records {
			t.Errorf("%q: %d records and %v, want %d", c.text, len(records), err, c.records)
		}
	}
}

func TestAStoredTryKeepsTheRecordsThatItHad(t *testing.T) {
	file := filepath.Join(t.TempDir(), "records.json")
	if err := os.WriteFile(file, []byte("[{\"id\":1}]\n[{\"id\":2}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if o, err := againOptions(&config.Settings{Data: file, KeyField: "id"}); len(o.Input) != 2 {
		t.Errorf("%d records and %v, want 2", len(o.Input), err)
	}
}
