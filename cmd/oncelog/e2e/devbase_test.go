package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// expectRecords fails the test unless the partition of orders has these keys and values. It decodes them with their schemas.
func (w withSchemas) expectRecords(when, partition, want string) {
	w.Helper()
	if got, _ := w.run("", "consume orders --exit-at-end --format %k=%v; -p "+partition); got != want {
		w.Errorf("%s, orders-%s has %q, want %q", when, partition, got, want)
	}
}

func TestTopicAndSchemaHoldForEachFixtureAndReset(t *testing.T) {
	t.Parallel()
	// The schemas add a field, so a record shows whether it was encoded, and with which schema.
	record := func(name string) string {
		return `{"type":"record","name":"R","fields":[{"name":"id","type":"int"},{"name":"of","type":"string","default":"` + name + `"}]}`
	}
	orders := strings.Repeat(`{"topic":"orders","value_json":{"id":1}}`+"\n", 3) +
		`{"topic":"orders","partition":2,"key_json":{"id":2},"value":"text"}` + "\n"
	dir := schemaFiles(t, map[string]string{"key.avsc": record("key"), "value.avsc": record("value"), "user.avsc": record("user")})
	other := devWithSchemas(t)
	other.run(`{"id":7}`, "produce users --schema "+dir+"user.avsc")
	users, _ := other.run("", "save") // with the id 1, which --schema gets at the start
	other.run(`{"id":8}`, "produce orders --schema "+dir+"user.avsc")
	ownSchema, _ := other.run("", "save --topic orders")
	fixtures := schemaFiles(t, map[string]string{
		"orders": orders, "users": users + orders, "own": ownSchema + `{"topic":"orders","value_json":{"id":9}}`,
	})
	const encoded = `={"id":1,"of":"value"};{"id":2,"of":"key"}=text;`

	for _, flags := range sweep.Slice(0, []string{"--faults", "--brokers 3", "--brokers 3 --processes"}) {
		w := devWithSchemas(t, append(strings.Fields(flags), "--topic", "orders:3", "--fixture", fixtures+"orders",
			"--schema", "orders-key="+dir+"key.avsc", "--schema", "orders-value="+dir+"value.avsc")...)
		w.expectRecords(flags+" at the start", "2", encoded)

		w.run("", "reset")
		w.ask(http.MethodPost, w.p.HTTP+"/api/send", `{"topic":"orders","partition":2,"value_json":{"id":3}}`, nil)
		w.expectRecords(flags+" after a reset", "2", `={"id":3,"of":"value"};`)

		w.run("", "reset --fixture "+fixtures+"users")
		w.expectRecords(flags+" beside the schemas of a fixture", "2", encoded)
		if got, _ := w.run("", "consume users --exit-at-end --format %v"); got != `{"id":7,"of":"user"}` {
			t.Errorf("%s: the record with the fixture's schema id is %q", flags, got)
		}

		w.run("", "reset --fixture "+fixtures+"own")
		w.expectRecords(flags+" with the fixture's own topic and schema", "0", `={"id":8,"of":"user"};={"id":9,"of":"user"};`)
		w.expectVersions("orders-value", 1, 2)
		w.p.end()
	}
}

func TestAResetDeletesNothingIfAFixtureDoesNotFitTheSchemas(t *testing.T) {
	t.Parallel()
	dir := schemaFiles(t, orderVersions)
	other := devWithSchemas(t)
	other.run(`{"id":1}`, "produce orders --schema "+dir+"3.avsc")
	incompatible, _ := other.run("", "save")
	w := devWithSchemas(t, "--schema", "orders-value="+dir+"1.avsc")
	w.run(`{"id":5}`, "produce orders --schema latest")
	for fixture, want := range map[string]string{
		incompatible: "--schema orders-value=", `{"topic":"orders","value_json":{"id":"x"}}`: "line 1: value_json does not fit",
	} {
		status, text := postFixture(t, w.p, "", strings.NewReader(fixture))
		if status != http.StatusBadRequest || !strings.Contains(text, want) {
			t.Errorf("%d %s; want %q", status, text, want)
		}
	}
	w.expectRecords("after the refusals", "0", `={"id":5};`)
}
