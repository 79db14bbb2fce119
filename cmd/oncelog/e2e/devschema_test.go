package e2e

import (
	"encoding/binary"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// schemaFiles writes files with the given names and texts into a new directory, and returns it with a separator at its end.
func schemaFiles(t *testing.T, texts map[string]string) string {
	t.Helper()
	dir := t.TempDir() + string(filepath.Separator)
	for name, text := range texts {
		if err := os.WriteFile(dir+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// devWithSchemas starts oncelog dev and its registry on free ports, with further flags.
func devWithSchemas(t *testing.T, flags ...string) withSchemas {
	t.Helper()
	return withSchemas{t, start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--schema-registry=localhost:0"}, flags...)...)}
}

// expectVersions fails the test unless the subject has exactly the given versions.
func (w withSchemas) expectVersions(subject string, want ...int) {
	w.Helper()
	var got []int
	if w.ask(http.MethodGet, w.p.SchemaRegistry+"/subjects/"+subject+"/versions", "", &got); !slices.Equal(got, want) {
		w.Errorf("%s has the versions %v, want %v", subject, got, want)
	}
}

func TestDevRegistersSchemaFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	forms := map[string]func(string) string{
		"plain":   func(text string) string { return text },
		"windows": func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n\r\n") },
		"utf16": func(text string) string {
			var saved []byte
			for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
				saved = binary.LittleEndian.AppendUint16(saved, unit)
			}
			return string(saved)
		},
	}
	files := map[string]string{"count.proto": `syntax = "proto3"; message Count { int32 n = 1; }`}
	for extension, text := range map[string]string{
		".avsc":  "{\"type\": \"record\", \"name\": \"Order\",\n\"fields\": [{\"name\": \"id\", \"type\": \"int\"}]}\n",
		".json":  "{\"type\": \"object\",\n\"properties\": {\"id\": {\"type\": \"integer\"}}}\n",
		".proto": "syntax = \"proto3\";\nimport \"count.proto\";\nmessage Order { int32 id = 1; Count count = 2; }\n",
	} {
		for form, save := range forms {
			files[form+extension] = save(text)
		}
	}
	dir := schemaFiles(t, files)
	delete(files, "count.proto")
	var flags []string
	for name := range files { // each file has a topic of the same name
		flags = append(flags, "--schema", name+"-value="+dir+name)
	}
	w := devWithSchemas(t, flags...)
	for name := range files {
		w.run(`{"id":7}`, "produce "+name+" --schema latest")
		w.run(`{"id":8}`, "produce "+name+" --schema "+dir+name)
		w.expectVersions(name+"-value", 1)
		if got, _ := w.run("", "consume "+name+" --exit-at-end --format %v"); got != `{"id":7}{"id":8}` {
			t.Errorf("%s has %s", name, got)
		}
		code, _, errOut := execute(t, `{"id":"x"}`, "produce", name, "--schema", "latest", "-b", w.p.Bootstrap)
		if code == cli.ExitOK || !strings.Contains(errOut, "id") {
			t.Errorf("%s, a value that does not fit: exit %d, %s", name, code, errOut)
		}
	}
	w.expectVersions("count.proto", 1)
}

func TestAMistakeInASchemaStopsDevBeforeItsBrokers(t *testing.T) {
	t.Parallel()
	dir := schemaFiles(t, map[string]string{
		"good.avsc": oneField("Order", "id", "int"), "type.avsc": oneField("Order", "id", "integer"), "cut.avsc": `{"type":`, "empty.avsc": "",
		"length.json": `{"minLength": "1"}`, "type.proto": `syntax = "proto3"; message Order { Money sum = 1; }`,
		"syntax.proto": `message Order {`, "odd.avsc": "\xff\xfe{\x00}", "large.avsc": strings.Repeat(" ", 1<<20+1),
	})
	for value, want := range map[string][]string{
		dir + "good.avsc":           {"must be SUBJECT=FILE", "good.avsc"},
		"=" + dir + "good.avsc":     {"must be SUBJECT=FILE"},
		"a=":                        {"must be SUBJECT=FILE"},
		"a=order.yaml":              {"order.yaml", "must end in .avsc, .json or .proto"},
		"a=" + dir + "missing.avsc": {"missing.avsc", "no such file"},
		"a=" + dir + "type.avsc":    {"type.avsc", "integer"},
		"a=" + dir + "cut.avsc":     {"cut.avsc", "unexpected EOF"},
		"a=" + dir + "empty.avsc":   {"empty.avsc", "unexpected EOF"},
		"a=" + dir + "odd.avsc":     {"odd.avsc", "invalid character"},
		"a=" + dir + "large.avsc":   {"large.avsc", "longer than 1 MB"},
		"a=" + dir + "length.json":  {"length.json", "minLength"},
		"a=" + dir + "type.proto":   {"type.proto", "Money"},
		"a=" + dir + "syntax.proto": {"syntax.proto", "syntax error"},
	} {
		code, out, errOut := execute(t, "", "dev", "--port", "0", "--headless", "--schema-registry=localhost:0", "--log-dirs", dir+"data",
			"--schema", "good="+dir+"good.avsc", "--schema", value)
		lacks := func(part string) bool { return !strings.Contains(errOut, part) }
		if code != cli.ExitUsage || out != "" || slices.ContainsFunc(want, lacks) {
			t.Errorf("%s: exit %d, %s%s; want %q", value, code, out, errOut, want)
		}
	}
	if _, err := os.Stat(dir + "data"); !os.IsNotExist(err) {
		t.Errorf("a broker has created its directory: %v", err)
	}
}

// orderVersions are three versions of a schema. Each can read the records of the one before it, but the first cannot
// read those of the others.
var orderVersions = map[string]string{
	"1.avsc": oneField("Order", "id", "int"), "2.avsc": oneField("Order", "id", "long"), "3.avsc": oneField("Order", "id", "double"),
}

func TestARestartOfDevAddsOnlyNewSchemas(t *testing.T) {
	t.Parallel()
	dir := schemaFiles(t, orderVersions)
	flags := []string{"--log-dirs", dir + "data", "--schema", "orders-value=" + dir + "1.avsc"}
	for _, step := range []struct {
		more []string
		want []int
	}{
		{nil, []int{1}},
		{nil, []int{1}},
		{[]string{"--schema", "orders-value=" + dir + "2.avsc"}, []int{1, 2}},
		{nil, []int{1, 2}},
	} {
		flags = append(flags, step.more...)
		w := devWithSchemas(t, flags...)
		w.expectVersions("orders-value", step.want...)
		w.p.end()
	}
}

func TestAnIncompatibleSchemaStopsDev(t *testing.T) {
	t.Parallel()
	dir := schemaFiles(t, orderVersions)
	code, out, errOut := execute(t, "", "dev", "--port", "0", "--headless", "--schema-registry=localhost:0",
		"--schema", "orders-value="+dir+"2.avsc", "--schema", "orders-value="+dir+"1.avsc")
	if code == cli.ExitOK || out != "" || !strings.Contains(errOut, "1.avsc: ") || !strings.Contains(errOut, "incompatible") {
		t.Errorf("exit %d, %s%s", code, out, errOut)
	}
}

func TestDevRegistersSchemasAfterAFixture(t *testing.T) {
	t.Parallel()
	dir := schemaFiles(t, orderVersions)
	saved := devWithSchemas(t)
	saved.run(`{"id":1}`, "produce orders --schema "+dir+"1.avsc")
	saved.run(`{"id":2}`, "produce orders --schema "+dir+"2.avsc")
	withTopic, _ := saved.run("", "save")
	fixtures := schemaFiles(t, map[string]string{"schemas.jsonl": withTopic, "plain.jsonl": `{"topic":"users","value":"ann"}`})
	flags := []string{"--schema", "orders-value=" + dir + "2.avsc", "--schema", "orders-value=" + dir + "3.avsc", "--fixture"}

	w := devWithSchemas(t, append(flags, fixtures+"schemas.jsonl")...)
	w.expectVersions("orders-value", 1, 2, 3)
	w.run(`{"id":3.5}`, "produce orders --schema latest")
	if got, _ := w.run("", "consume orders --exit-at-end --format %v"); got != `{"id":1}{"id":2}{"id":3.5}` {
		t.Errorf("orders has %s", got)
	}

	w = devWithSchemas(t, append(flags, fixtures+"plain.jsonl")...)
	w.expectVersions("orders-value", 1, 2)
	if got, _ := w.run("", "consume users --exit-at-end --format %v"); got != "ann" {
		t.Errorf("users has %q", got)
	}
}

func TestEachKindOfDevHasItsSchemasAtTheBanner(t *testing.T) {
	t.Parallel()
	for _, flags := range sweep.Slice(0, []string{
		"--brokers 3 --processes --tls --user alice:secret --acl",
		"--headless",
		"--strict --faults",
		"--brokers 3 --strict",
		"--brokers 3 --processes --headless --strict",
		"--user alice:secret --acl",
		"--tls --brokers 3 --faults",
	}) {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			dir := schemaFiles(t, orderVersions)
			args := []string{"dev", "--port", "0", "--console-port", "0", "--log-dirs", dir + "data", "--schema", "orders-value=" + dir + "1.avsc"}
			p := start(t, append(args, strings.Fields(flags)...)...) // --schema alone turns the registry on
			t.Cleanup(p.end)
			produce := []string{"produce", "orders", "--schema", "latest", "--timeout", "1m", "-b", p.Bootstrap}
			if strings.Contains(flags, "--tls") || strings.Contains(flags, "--user") {
				produce = append(produce, "--command-config", filepath.Join(dir, "data", login.ClientFile))
			}
			if code, _, errOut := execute(t, `{"id":1}`, produce...); code != cli.ExitOK {
				t.Errorf("exit %d, %s", code, errOut)
			}
		})
	}
}
