package trydemo

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// dataFile writes a new file with the given name, and returns its path.
func dataFile(t *testing.T, name string, text []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// links counts the links to the manual's section on Kafka's console producer in err.
func links(err error) int {
	return strings.Count(fmt.Sprint(err), "fixtures.md#files-for-kafkas-console-producer")
}

// Objects and arrays of objects are read however they are separated, unless a line is just two of them with a tab between.
func TestOnlyAKeyAndAValueAreRefused(t *testing.T) {
	const object = `{"key":"a"}`
	values := map[string]int{object: 1, "[]": 0, "[" + object + "]": 1, "[" + object + ",\t" + object + "]": 2}
	check := func(text string, records int, isRefused bool) {
		for form, saved := range savedForms(object + "\n" + text + "\n") {
			file := dataFile(t, "records.json", saved)
			for _, keyField := range []string{"", "key"} {
				got, _, err := readData(&config.Settings{Data: file, KeyField: keyField})
				if isRefused && (links(err) != 1 || !strings.Contains(err.Error(), "line 2:")) || !isRefused && len(got) != 1+records {
					t.Errorf("%q in %s, with the key field %q: %d records and %v", text, form, keyField, len(got), err)
				}
			}
		}
	}
	for first, n := range values {
		for second, m := range values {
			for _, gap := range []string{"", " ", "\t", " \t ", "\n", "\t\n\t"} {
				hasTab := strings.Contains(gap, "\t") && !strings.Contains(gap, "\n")
				check(first+gap+second, n+m, hasTab)
				check(first+gap+second+gap+object, n+m+1, false)
			}
		}
	}
	check("{\"key\":\"a\"}\t{\n\"key\":\"b\"}", 2, false)
	check("{\"key\":\n\"a\"}\t{\"key\":\"b\"}", 2, false)
}

func TestAKeyAndAValueGetOneLinkFromEachReader(t *testing.T) {
	for _, key := range []string{`{"order":1}`, `[{"order":1}]`, `1`, `"a"`} {
		for _, value := range []string{`{"order":1,"item":"pen"}`, `[1]`, `"pen"`, `null`} {
			for form, text := range savedForms(key + "\t" + value + "\n") {
				file := dataFile(t, "records.txt", text)
				_, _, asRecords := readData(&config.Settings{Data: file})
				_, _, asValues := readData(&config.Settings{Data: file, KeyField: "order"})
				_, asFixture := fixture.Read(bytes.NewReader(text))
				for reader, err := range map[string]error{"try": asRecords, "--key-field": asValues, "fixture": asFixture} {
					if links(err) != 1 {
						t.Errorf("%s and %s in %s, with %s: %v", key, value, form, reader, err)
					}
				}
			}
		}
	}
}

func TestOtherMistakesGetNoAdviceOnTheConsoleProducer(t *testing.T) {
	for _, c := range []struct{ name, text, keyField, cause string }{
		{"fixture", `{"topc":"orders","value":"a"}`, "", `unknown field "topc"`},
		{"fixture", `{"value":"a"}`, "", "topic is missing"},
		{"fixture", "{\"topic\":\"orders\"}\t{\"topc\":\"receipts\"}", "", `unknown field "topc"`},
		{"fixture", "# orders", "", "must be a JSON object"},
		{"fixture", "topics:\n  - orders", "", "must be a JSON object"},
		{"fixture", "topic,value\norders,a", "", "must be a JSON object"},
		{"orders.json", `{"id":"o1"}`, "idd", `no field "idd"`},
		{"orders.json", "// orders", "id", "must be a JSON object"},
		{"orders.json", "id\titem\no1\tpen", "id", "must be a JSON object"},
		{"orders.csv", "id,item\no1,5\" disk", "", `bare "`},
	} {
		_, err := fixture.Read(strings.NewReader(c.text))
		if c.name != "fixture" {
			_, _, err = readData(&config.Settings{Data: dataFile(t, c.name, []byte(c.text)), KeyField: c.keyField})
		}
		if message := fmt.Sprint(err); !strings.Contains(message, c.cause) || strings.Contains(message, "console producer") {
			t.Errorf("%q as %s: %v, want only %s", c.text, c.name, err, c.cause)
		}
	}
}

func TestAFixtureCanHaveTwoObjectsWithATabBetween(t *testing.T) {
	for _, first := range []string{`{"topic":"orders"}`, `{"topic":"orders","value":"a"}`} {
		file := dataFile(t, "shop.jsonl", []byte(first+"\t"+`{"topic":"orders","value":"b"}`))
		if _, prepared, err := readData(&config.Settings{Data: file}); prepared == nil {
			t.Errorf("%s: %v", first, err)
		}
	}
}

func TestACutLineIsNoKeyAndValue(t *testing.T) {
	var head fileHead
	head.text.WriteString("{}" + strings.Repeat(" ", maxFixture) + "\n{}\t{}")
	if err := head.checkLines(); err != nil {
		t.Error(err)
	}
}
