package avro

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/schema/ordered"
	"github.com/oncelog/oncelog/internal/testing/testseed"
)

var (
	classpath = flag.String("classpath", "", "Java's class path, with Apache Avro and tools/avro/Compare.java")
	schemas   = flag.Int("schemas", 2000, "how many random schemas to compare with Apache Avro")
)

// A request and a response are items of the input and the output of tools/avro/Compare.java.
type request struct {
	Schema   string   `json:"schema"`
	Values   []string `json:"values,omitempty"`
	Payloads [][]byte `json:"payloads,omitempty"`
}

type response struct {
	Error  string // why the schema is rejected
	Text   string
	Values []struct {
		Same            bool // the payload decodes to the value
		Direct, Blocked []byte
	}
}

// For random Avro schemas, the encoded records and canonical texts match those of Apache Avro's Java library, and both
// accept or reject the same mutated schemas. The test is skipped without -classpath.
//
// The schemas have unions of records, logical types, defaults, recursion and maps, and five values each. Java and oncelog each
// write every value and read what the other one wrote; Java also writes arrays and maps in blocks. The bytes must be equal, both
// must read the original value, and oncelog's output must give the same bytes again. Java parses with the settings of Confluent's
// registry. Defaults that only oncelog accepts are counted separately.
func TestApacheAvro(t *testing.T) {
	if *classpath == "" {
		t.Skip("make avro-compare compares with Apache Avro")
	}
	var trials []trial
	var requests, changed []request
	seed := testseed.Get(t)
	for number := range *schemas {
		one := newTrial(t, seed, number)
		asked := request{Schema: one.text}
		for _, value := range one.samples {
			asked.Values = append(asked.Values, value.typed.JSON())
			asked.Payloads = append(asked.Payloads, encoded(t, one.schema, value.typed.JSON()))
		}
		trials, requests = append(trials, one), append(requests, asked)
		changed = append(changed, request{Schema: one.change(t)}, request{Schema: one.change(t)})
	}
	for _, test := range verdicts {
		changed = append(changed, request{Schema: test.text})
	}
	responses := askApache(t, slices.Concat(requests, changed))
	values := 0
	for i, one := range trials {
		values += one.compare(t, requests[i], responses[i])
	}
	refused, failed := 0, 0
	for i, got := range responses[len(trials):] {
		s, err := Parse(changed[i].Schema, nil, true)
		switch {
		case err == nil && strings.Contains(got.Error, "Schema fields not set yet"):
			failed++ // Apache Avro cannot validate a default against a record that contains the field
		case (err != nil) != (got.Error != ""):
			t.Errorf("%s:\noncelog: %v\nApache Avro: %.300s", changed[i].Schema, err, got.Error)
		case err != nil:
			refused++
		case s.Canonical() != got.Text:
			t.Errorf("%s:\n got %s\nwant %s", changed[i].Schema, s.Canonical(), got.Text)
		}
	}
	t.Logf("%d schemas with %d values; %d changed schemas, of which both refuse %d, and Apache Avro fails on %d",
		len(trials), values, len(changed), refused, failed)
}

// compare fails the test unless Apache Avro's response got has the same canonical text and encoded values as this
// package produces for the random schema one, and its encodings decode correctly. It returns the number of values
// compared.
func (one trial) compare(t *testing.T, asked request, got response) int {
	t.Helper()
	if got.Error != "" || got.Text != one.schema.Canonical() || len(got.Values) != len(one.samples) {
		t.Fatalf("%s:\n got %s\nwant %s%s", one.text, one.schema.Canonical(), got.Text, got.Error)
	}
	for i, value := range got.Values {
		if !value.Same || !bytes.Equal(value.Direct, asked.Payloads[i]) {
			t.Fatalf("%s: %s is written as %x, want %x", one.text, asked.Values[i], asked.Payloads[i], value.Direct)
		}
		one.checkDecode(t, value.Direct, one.samples[i], value.Direct)
		one.checkDecode(t, value.Blocked, one.samples[i], value.Direct)
	}
	return len(got.Values)
}

// change returns the text of the random schema one with a random attribute removed, replaced or added.
func (one trial) change(t *testing.T) string {
	t.Helper()
	root, err := ordered.Commented.Parse(one.text)
	if err != nil {
		t.Fatal(err)
	}
	objects := objectsIn(root)
	if len(objects) == 0 {
		return one.text
	}
	g, object := one.generator, pick(one.generator, objects...)
	key := pick(g, "type", "name", "namespace", "doc", "aliases", "default", "default", "order", "size", "symbols", "logicalType")
	if len(object.Members) > 0 && g.IntN(2) == 0 {
		key = pick(g, object.Members...).Key
	}
	object.Members = slices.DeleteFunc(object.Members, func(member ordered.Member) bool { return member.Key == key })
	text := pick(g, "", "", `null`, `1`, `-1`, `1.0`, `4294967296`, `true`, `""`, `"A"`, `"a-b"`, `"1"`, `"int"`, `"é"`, `"NaN"`, `"a..b"`,
		`[]`, `[1]`, `["A"]`, `["a.b","-"]`, `[["int"]]`, `{}`, `{"a":1}`)
	if value, err := ordered.Parse(text); err == nil {
		object.Add(key, value)
	}
	return root.JSON()
}

func objectsIn(value *ordered.Value) (objects []*ordered.Value) {
	if value.Kind == ordered.Object {
		objects = append(objects, value)
	}
	for _, item := range value.Items {
		objects = append(objects, objectsIn(item)...)
	}
	for _, member := range value.Members {
		objects = append(objects, objectsIn(member.Value)...)
	}
	return objects
}

// askApache passes all requests to Apache Avro's Java library in a single JVM, and returns one response for each.
func askApache(t *testing.T, requests []request) []response {
	t.Helper()
	input, err := json.Marshal(requests)
	if err != nil {
		t.Fatal(err)
	}
	java := exec.CommandContext(t.Context(), "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", *classpath, "Compare")
	java.Stdin, java.Stderr = bytes.NewReader(input), os.Stderr
	output, err := java.Output()
	if err != nil {
		t.Fatal(err)
	}
	var responses []response
	if err := json.Unmarshal(output, &responses); err != nil || len(responses) != len(requests) {
		t.Fatalf("got %d responses to %d requests: %v", len(responses), len(requests), err)
	}
	return responses
}
