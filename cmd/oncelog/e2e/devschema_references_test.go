package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/schema"
)

// shopRecord returns an Avro record in the namespace shop, whose fields a, b and so on have the given types in JSON.
func shopRecord(name string, types ...string) string {
	var fields []string
	for i, kind := range types {
		fields = append(fields, fmt.Sprintf(`{"name":"%c","type":%s}`, 'a'+i, kind))
	}
	return fmt.Sprintf(`{"type":"record","namespace":"shop","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func TestAnAvroFileUsesTheTypesOfEarlierFiles(t *testing.T) {
	t.Parallel()
	files := []struct{ topic, text, references, value string }{
		{"money", shopRecord("Money", `"int"`), "[]", `{"a":1}`},
		{"old", shopRecord("Old", `"Money"`), "[{shop.Money money-value 1}]", `{"a":{"a":1}}`},
		{"money", shopRecord("Money", `"long"`), "[]", `{"a":1}`},
		{"own", shopRecord("Own", shopRecord("Money", `"string"`), shopRecord("Inner")), "[]", `{"a":{"a":"x"},"b":{}}`},
		{"line", shopRecord("Line", `"shop.Money"`), "[{shop.Money money-value 2}]", `{"a":{"a":1}}`},
		{"both", shopRecord("Both", `"Money"`, `["null","Line"]`), "[{shop.Line line-value 1} {shop.Money money-value 2}]",
			`{"a":{"a":1},"b":{"a":{"a":2}}}`},
		{"chain", shopRecord("Chain", `"Line"`), "[{shop.Line line-value 1}]", `{"a":{"a":{"a":1}}}`},
		{"inner", shopRecord("First", `"Inner"`), "[{shop.Own own-value 1}]", `{"a":{}}`},
		{"again", shopRecord("Second", `"Inner"`), "[{shop.Own own-value 1}]", `{"a":{}}`},
		{"list", "[" + shopRecord("A", `"int"`) + "," + shopRecord("B", `"string"`) + "]", "[]", `{"a":1}`},
		{"listed", shopRecord("Listed", `"A"`, `"B"`), "[{shop.A list-value 1}]", `{"a":{"a":1},"b":{"a":"x"}}`},
		{"bare", oneField("Bare", "a", "int"), "[]", `{"a":1}`},
		{"outer", shopRecord("Outer", `"Bare"`), "[{Bare bare-value 1}]", `{"a":{"a":1}}`},
	}
	flags := []string{"--log-dirs", t.TempDir()}
	for _, f := range files {
		flags = append(flags, "--schema", f.topic+"-value="+schemaFiles(t, map[string]string{"f.avsc": f.text})+"f.avsc")
	}
	devWithSchemas(t, flags...).p.end()
	w := devWithSchemas(t, flags...) // a restart adds no version
	w.expectVersions("money-value", 1, 2)
	for _, f := range files[1:] {
		var got struct {
			Version    int
			References []schema.Reference
		}
		w.ask(http.MethodGet, w.p.SchemaRegistry+"/subjects/"+f.topic+"-value/versions/latest", "", &got)
		if fmt.Sprint(got.References) != f.references || f.topic != "money" && got.Version != 1 {
			t.Errorf("%s: %+v, want %s", f.topic, got, f.references)
		}
		w.run(f.value, "produce "+f.topic+" --schema latest")
		if got, _ := w.run("", "consume "+f.topic+" --exit-at-end --format %v"); got != f.value {
			t.Errorf("%s has %s", f.topic, got)
		}
	}
}

func TestAnInvalidSchemaFileGetsOnlyAdviceThatApplies(t *testing.T) {
	t.Parallel()
	dir := schemaFiles(t, map[string]string{
		"money.avsc": shopRecord("Money", `"int"`), "money2.avsc": shopRecord("Money", `"long"`), "line.avsc": shopRecord("Line", `"Money"`),
		"both.avsc": shopRecord("Both", `"Money"`, `"Line"`), "typo.avsc": shopRecord("Typo", `"Money"`, `"Text"`, `"String"`),
		"line.json": shopRecord("Line", `"Money"`), "typo.json": `{"type":"int"}`,
		"far.json": `{"$ref":"money.json"}`, "near.json": `{"$ref":"#/definitions/money"}`,
	})
	const undefined = " is not defined; correct the name, or pass the file that defines it in an earlier --schema"
	for names, end := range map[string]string{
		"line.avsc money.avsc": `line.avsc: the type "shop.Money"` + undefined,
		"money.avsc typo.avsc": `typo.avsc: the type "shop.String"` + undefined,
		"line.json":            "rename this Avro file to end in .avsc",
		"typo.json":            `unknown type "int"`,
		"far.json":             `refer to "#/definitions/NAME"`,
		"near.json":            "nor its references",

		"money.avsc line.avsc money2.avsc both.avsc": "one definition; it was read together with the schemas of line.avsc, money2.avsc",
	} {
		args := []string{"dev", "--port", "0", "--headless", "--schema-registry=localhost:0"}
		for name := range strings.FieldsSeq(names) {
			args = append(args, "--schema", name+"="+dir+name)
		}
		if code, _, errOut := execute(t, "", args...); code != cli.ExitUsage || !strings.Contains(errOut, end+"\n") {
			t.Errorf("%s: exit %d, %s", names, code, errOut)
		}
	}
	w := devWithSchemas(t)
	for name, want := range map[string]string{"line.avsc": "define the type in this file", "line.json": ".avsc", "far.json": "one file"} {
		code, _, errOut := execute(t, "{}", "produce", "t", "--schema", dir+name, "-b", w.p.Bootstrap)
		if code != cli.ExitFailed || !strings.Contains(errOut, want) {
			t.Errorf("produce with %s: exit %d, %s", name, code, errOut)
		}
	}
}
