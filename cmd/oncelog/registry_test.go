package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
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
		t.Setenv(registryVariable, value)
		check("", "consume orders --exit-at-end --format %v\\n", want)
	}
	t.Setenv(registryVariable, "")
	code, _, errOut := execute(t, "", "consume", "orders", "-b", p.Bootstrap, "--schema-registry", "u:secret@b:8081")
	if code != exitUsage || strings.Contains(errOut, "secret") {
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

// By default, commands send the Kafka login only to the brokers' own schema registry. Another registry gets the login
// that its URL or the configuration file gives it, and redirects are not followed.
func TestWhichRegistryGetsTheLogin(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var got string
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got = strings.TrimSpace(got + " " + r.Header.Get("Authorization"))
		if r.URL.Path == "/subjects/moved/versions/latest" {
			http.Redirect(w, r, "/subjects/a/versions/latest", http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, `{"id":7}`)
	}))
	defer registry.Close()
	const (
		bob   = "Basic Ym9iOnNlY3JldA==" // bob:secret
		eve   = "Basic ZXZlOng6eQ=="     // eve:x:y
		login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=bob\nsasl.password=secret\n"
		token = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n" +
			"sasl.jaas.config=x required unsecuredLoginStringClaim_sub=\"bob\";\n"
		inherit = "basic.auth.credentials.source=SASL_INHERIT\n"
	)
	check := func(name, user, properties, want string) {
		t.Helper()
		got = ""
		file := filepath.Join(t.TempDir(), "client.properties")
		if err := os.WriteFile(file, []byte(properties), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv(registryVariable, strings.Replace(registry.URL, "//", "//"+user, 1))
		a := &app{client: clientFlags{brokers: []string{"localhost:9092"}, timeout: hangs, file: file}}
		c, err := a.schemas(&registryFlags{})
		if err != nil {
			t.Fatal(name, err)
		}
		if id, err := c.Latest(t.Context(), "a"); err != nil || id != 7 {
			t.Errorf("%s: id %d, %v", name, id, err)
		}
		if _, err := c.Latest(t.Context(), "moved"); err == nil || !strings.Contains(err.Error(), "302") {
			t.Errorf("%s: a redirect gives %v", name, err)
		}
		if both := strings.TrimSpace(want + " " + want); got != both && (want != "Bearer" || !strings.HasPrefix(got, want)) {
			t.Errorf("%s: got %q, want %q", name, got, both)
		}
	}
	check("another registry", "", login, "")
	check("a user in the URL", "eve:x%3Ay@", login+inherit, eve)
	check("a user in the file", "", login+"basic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=eve:x:y\n", eve)
	check("the same login in the file", "", login+inherit, bob)
	check("the same token in the file", "", token+inherit, "Bearer")
	theirs := strings.Replace(registry.URL, "127.0.0.1", "localhost", 1)
	forget, err := recordPage(pageRecord{Addresses: []string{"localhost:9092"}, Registry: theirs})
	if err != nil {
		t.Fatal(err)
	}
	check("the registry of the brokers", "", login, bob)
	if err := forget(); err != nil {
		t.Fatal(err)
	}
}
