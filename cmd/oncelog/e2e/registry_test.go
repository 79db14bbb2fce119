package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

const orderSchema = `{"type":"record","name":"Order","fields":[
	{"name":"id","type":"long"},{"name":"note","type":["null","string"],"default":null}]}`

// produce encodes JSON values with a schema file, a schema id or "latest", and consume finds the registry and decodes
// them without flags. The registry rejects a foreign Host header, and a reset deletes its schemas.
func TestRecordsWithSchemas(t *testing.T) {
	file := filepath.Join(t.TempDir(), "order.avsc")
	if err := os.WriteFile(file, []byte("\ufeff"+strings.ReplaceAll(orderSchema, ",", ",\r\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--schema-registry=localhost:0")
	if !strings.HasPrefix(p.SchemaRegistry, "http://localhost:") {
		t.Fatalf("the registry is at %q", p.SchemaRegistry)
	}
	const first, second = `{"id":1,"note":null}`, `{"id":2,"note":"x"}`
	check := func(in, line, want string) {
		t.Helper()
		args := append(strings.Fields(line), "-b", p.Bootstrap)
		code, out, errOut := execute(t, in, args...)
		if out != want && !(want != "" && strings.Contains(errOut, want)) {
			t.Errorf("%s: exit %d, %q, %q; want %q", line, code, out, errOut, want)
		}
	}
	check(first+"\n", "produce orders --schema "+file, "orders 0 0\n")
	check(second+"\n", "produce orders --schema latest", "orders 0 1\n")
	check("{\"id\":\"x\"}\n", "produce orders --schema 1", "id")
	check("x\n", "produce orders --schema 1", "with --schema, a value must be JSON")
	check("1\n", "produce orders --schema 77", "Schema 77 not found")
	check("1\n", "produce orders --schema order.txt", "must be a file that ends in .avsc")
	const asBytes = "\x00\x00\x00\x00\x01\x02\x00\n\x00\x00\x00\x00\x01\x04\x02\x02x\n"
	check("", "consume orders --exit-at-end --format %v\\n", first+"\n"+second+"\n")
	check("", "consume orders --exit-at-end --format %v\\n --schema-registry none", asBytes)
	for value, want := range map[string]string{
		p.SchemaRegistry + ",http://u:secret@b:8081": first + "\n" + second + "\n",
		"mock://x":      asBytes,
		"registry:8081": asBytes,
	} {
		t.Setenv(cli.RegistryVariable, value)
		check("", "consume orders --exit-at-end --format %v\\n", want)
	}
	t.Setenv(cli.RegistryVariable, "")
	code, _, errOut := execute(t, "", "consume", "orders", "-b", p.Bootstrap, "--schema-registry", "u:secret@b:8081")
	if code != cli.ExitUsage || strings.Contains(errOut, "secret") {
		t.Errorf("a wrong URL: exit %d, %s", code, errOut)
	}
	_, out, _ := execute(t, "", "consume", "orders", "--exit-at-end", "--json", "-b", p.Bootstrap)
	var record struct {
		ValueJSON json.RawMessage `json:"value_json"`
	}
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&record); err != nil || string(record.ValueJSON) != first {
		t.Errorf("value_json is %s, %v; want %s", record.ValueJSON, err, first)
	}

	rebound, err := http.NewRequest(http.MethodDelete, p.SchemaRegistry+"/subjects/orders-value", nil)
	if err != nil {
		t.Fatal(err)
	}
	rebound.Host = "evil.example:8081"
	answer, err := http.DefaultClient.Do(rebound)
	if err != nil {
		t.Fatal(err)
	}
	if err := answer.Body.Close(); err != nil || answer.StatusCode != http.StatusMisdirectedRequest {
		t.Errorf("a page of a name that means this machine gets %s, %v", answer.Status, err)
	}
	answer, err = http.Post(p.Console+"/api/reset", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := answer.Body.Close(); err != nil || answer.StatusCode != http.StatusNoContent {
		t.Fatal(answer.Status, err)
	}
	check("1\n", "produce orders --schema 1", "Schema 1 not found")
	check("1\n", "produce orders --schema latest", "Subject 'orders-value' not found.")
}
