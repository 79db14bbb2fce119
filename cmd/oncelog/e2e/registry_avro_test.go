package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/console"
)

func TestAvroBranchesAndDecimalsSurviveTheCommands(t *testing.T) {
	t.Parallel()
	const fields = `"fields":[{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}}]`
	w := startWithSchemas(t)
	w.register("events-value", `[/* money in */ {"type":"record","name":"Paid",`+fields+`},{"type":"record","name":"Refunded",`+fields+`}]`)
	w.run(`{"Refunded":{"amount":"12345678901234567890.1"}}`, "produce events --schema latest")

	const shown = `{"Refunded":{"amount":12345678901234567890.10}}`
	if out, errOut := w.run("", "consume events --exit-at-end --json"); !strings.Contains(out, `"value_json":`+shown) {
		t.Errorf("got %s%s, want %s in it", out, errOut, shown)
	}
	w.wantOnPage("events", console.Record{Value: shown})

	code, _, errOut := execute(t, `{"amount":1}`, "produce", "events", "--schema", "latest", "-b", w.p.Bootstrap)
	if code == cli.ExitOK || !strings.Contains(errOut, "it fits the branches Paid and Refunded") {
		t.Errorf("an ambiguous value: exit %d, %s", code, errOut)
	}
}

// A registered Avro schema whose records have no bytes and 2^40 fields hangs nothing: the compatibility check responds,
// consume names its JSON size limit, and the console page shows the bytes.
func TestAHugeStoredAvroSchemaStopsNothing(t *testing.T) {
	t.Parallel()
	huge := oneField("R0", "x", "null")
	for i := range 40 {
		huge = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i+1, huge, i)
	}
	w := startWithSchemas(t)
	w.ask(http.MethodPut, w.p.SchemaRegistry+"/config", `{"validateNewSchemas":false}`, nil)
	w.register("huge-value", huge)

	var verdict struct {
		Compatible *bool `json:"is_compatible"`
	}
	changed := fmt.Sprintf(`{"schema":%q}`, strings.Replace(huge, `"null"`, `"int"`, 1))
	w.ask(http.MethodPost, w.p.SchemaRegistry+"/compatibility/subjects/huge-value/versions/latest", changed, &verdict)
	if verdict.Compatible == nil || *verdict.Compatible {
		t.Error("a changed type must be incompatible")
	}

	w.run(recordLine("huge", "", "\x00\x00\x00\x00\x01"), "produce huge --input json")
	if _, errOut := w.run("", "consume huge --exit-at-end"); !strings.Contains(errOut, "the JSON exceeds the limit of 65536 bytes") {
		t.Errorf("consume does not name the limit: %s", errOut)
	}
	var read console.ReadRecord
	if w.ask(http.MethodGet, w.p.Console+"/api/records?topic=huge", "", &read); strings.HasPrefix(read.Value, "{") || read.Value == "" {
		t.Errorf("the page shows %.100q, want the bytes", read.Value)
	}
}
