package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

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
		t.Setenv(RegistryVariable, strings.Replace(registry.URL, "//", "//"+user, 1))
		a := &App{Client: ClientFlags{Brokers: []string{"localhost:9092"}, Timeout: time.Minute, file: file}}
		c, err := a.Schemas(&RegistryFlags{})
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
	forget, err := RecordPage(PageRecord{Addresses: []string{"localhost:9092"}, Registry: theirs})
	if err != nil {
		t.Fatal(err)
	}
	check("the registry of the brokers", "", login, bob)
	if err := forget(); err != nil {
		t.Fatal(err)
	}
}
