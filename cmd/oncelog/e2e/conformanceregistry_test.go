package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// The built-in schema registry passes the registry rules of the conformance suite, which leaves no subjects behind. An
// invalid --registry-url is a usage error.
func TestRegistryConforms(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--schema-registry=localhost:0")
	code, out, errOut := execute(t, "", "conformance", "run", "--registry-url", p.SchemaRegistry, "--strict")
	if code != cli.ExitOK || !strings.Contains(out, "target  the schema registry at "+p.SchemaRegistry) {
		t.Errorf("exit %d\n%s%s", code, out, errOut)
	}
	answer, err := http.Get(p.SchemaRegistry + "/subjects?deleted=true")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var left []string
	if err := json.NewDecoder(answer.Body).Decode(&left); err != nil || len(left) > 0 {
		t.Errorf("the suite left %v, %v", left, err)
	}
	if code, _, errOut := execute(t, "", "conformance", "run", "--registry-url", "localhost"); code != cli.ExitUsage {
		t.Errorf("a wrong URL: exit %d, %s", code, errOut)
	}
}
