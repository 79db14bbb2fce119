package avro

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// doubling returns an Avro record schema that is nested levels deep, and whose expanded size doubles with each level.
// leaf is the type of the innermost field. The format wraps the type of each other field, and can add attributes.
func doubling(levels int, leaf, format string) string {
	text := record("R0", `{"name":"x","type":`+leaf+`}`)
	for i := 1; i <= levels; i++ {
		first, second := fmt.Sprintf(format, text), fmt.Sprintf(format, fmt.Sprintf(`"R%d"`, i-1))
		text = record(fmt.Sprint("R", i), `{"name":"a","type":`+first+`},{"name":"b","type":`+second+`}`)
	}
	return text
}

// list returns count items with commas between them. In the format, %[1]d is the index of an item, and %[2]d the next one.
func list(count int, format string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprintf(format, i, i+1)
	}
	return strings.Join(items, ",")
}

func stored(t *testing.T, text string) *Schema {
	t.Helper()
	s, err := Parse(text, nil, false)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// allocatesAtMost fails the test if it allocates more than the given megabytes from now on, which also bounds its time.
func allocatesAtMost(t *testing.T, megabytes uint64) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	t.Cleanup(func() {
		runtime.ReadMemStats(&after)
		if got := (after.TotalAlloc - before.TotalAlloc) >> 20; got > megabytes {
			t.Errorf("allocated %d MB, want at most %d", got, megabytes)
		}
	})
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %.300v, want one with %q", err, want)
	}
}

// chain returns an Avro union schema of count+1 records, each of which but the last contains the next one.
func chain(count int) string {
	return union(list(count, record("R%[1]d", `{"name":"a","type":"R%[2]d"}`)), record(fmt.Sprint("R", count), ""))
}

func TestLimitsOfSchemas(t *testing.T) {
	allocatesAtMost(t, 300)
	enums := union(list(1100, `{"type":"enum","name":"E%[1]d","symbols":["A"]}`), `"int"`)
	for text, want := range map[string]string{
		doubling(22, `"int"`, "%s"):                                                       "exceeds the limit of 1000000 fields",
		doubling(80, `"int","default":0`, `%s,"default":{}`):                              "exceeds the limit of 1000000 fields",
		union(`"null"`, doubling(22, `"int"`, "%s")):                                      "exceeds the limit of 1000000 fields",
		record(strings.Repeat("n", 1<<20)+".R", list(40, `{"name":"f%[1]d","type":"R"}`)): "exceed the limit of 32 MiB",
		chain(400): "nested more than 1000 deep",
		fieldOf(`"type":{"type":"array","items":` + enums + `},"default":[` + list(1000, "%[1]d") + "]"): "limit of 1048576 steps",
	} {
		_, err := Parse(text, nil, true)
		wantError(t, err, want)
	}
	_, err := Parse(chain(400), nil, false) // its stored text could not be parsed
	wantError(t, err, "nested more than 1000 deep")
	parsed(t, doubling(18, `"int","default":0`, `%s,"default":{}`))
	parsed(t, doubling(80, `"int"`, `["null",%s],"default":null`)) // its records can be small
}

func TestLargeStoredSchemas(t *testing.T) {
	allocatesAtMost(t, 400)
	s := stored(t, doubling(80, `"null","default":null`, `%s,"default":{}`))
	_, err := s.Decode(nil)
	wantError(t, err, "the JSON exceeds the limit of 65536 bytes for a record of 0 bytes")
	_, err = s.Encode([]byte(`{}`))
	wantError(t, err, "exceeds the limit of steps")
	if found := s.Backward(s); len(found) > 0 || s.Identity() == "" {
		t.Errorf("the schema is not compatible with itself: %v", found)
	}
}

func TestLimitsOfComparisons(t *testing.T) {
	allocatesAtMost(t, 300)
	for _, format := range []string{"%s", `{"type":"array","items":%s}`} {
		found := stored(t, doubling(60, `"string"`, format)).Backward(stored(t, doubling(60, `"int"`, format)))
		if len(found) == 0 || len(found) > 10_000 || found[0].Type != "TYPE_MISMATCH" {
			t.Errorf("got %d differences: %v", len(found), found[:min(1, len(found))])
		}
	}
	if found := stored(t, doubling(5, `"string"`, "%s")).Backward(stored(t, doubling(5, `"int"`, "%s"))); len(found) != 32 {
		t.Errorf("got %d differences, want all 32", len(found))
	}
	// The other schema lacks the field that defines the records, so the comparison begins at the end of their chain.
	records := union(record("R0", ""), list(5000, record("R%[2]d", `{"name":"a","type":"R%[1]d"}`)))
	deep := func(field string) *Schema {
		return stored(t, record("Top", `{"name":"`+field+`","type":`+records+`,"default":{}},{"name":"last","type":"R5000"}`))
	}
	if found := deep("a").Backward(deep("b")); len(found) != 1 || found[0].Type != "TOO_COMPLEX" {
		t.Errorf("got %.300v, want TOO_COMPLEX", found)
	}
}

func TestLimitsOfRecords(t *testing.T) {
	allocatesAtMost(t, 100)
	nulls := parsed(t, `{"type":"array","items":"null"}`)
	_, err := nulls.Decode(append(binary.AppendVarint(nil, 1<<30), 0))
	wantError(t, err, "the JSON exceeds the limit of 67072 bytes for a record of 6 bytes")
	if _, err := nulls.Decode(append(binary.AppendVarint(nil, 10_000), 0)); err != nil {
		t.Error(err)
	}

	endless := parsed(t, fieldOf(`"type":"R"`))
	_, err = endless.Decode(nil)
	wantError(t, err, "limit of 1000 levels")
	_, err = stored(t, fieldOf(`"type":"R","default":{}`)).Encode([]byte(`{}`))
	wantError(t, err, "limit of 1000 levels")

	_, err = parsed(t, `{"type":"fixed","name":"F","size":2000000000,"logicalType":"decimal","precision":2}`).Encode([]byte(`1`))
	wantError(t, err, "limit of 32 MiB")
	fine := parsed(t, decimalOf(`,"precision":2000000000,"scale":2000000000`))
	_, err = fine.Encode([]byte(`0.1`))
	wantError(t, err, "limit of 10000 digits")
	if got, err := fine.Decode([]byte{2, 1}); err != nil || string(got) != "1E-2000000000" {
		t.Errorf("got %.100s, %v", got, err)
	}
}

// Encoding and decoding a value with 150 nested Avro unions takes bounded work, although each level fits two records
// until its last field. A value that fits no branch gets a short error.
func TestNestedUnionsTakeLittleWork(t *testing.T) {
	allocatesAtMost(t, 300)
	const next = `{"name":"next","type":["null","A","B"]}`
	s := parsed(t, union(record("A", next+`,{"name":"v","type":"int"}`), record("B", next+`,{"name":"v","type":"string"}`)))
	value := strings.Repeat(`{"next":`, 150) + "null" + strings.Repeat(`,"v":"x"}`, 150)
	if got, err := s.Decode(encoded(t, s, value)); err != nil || string(got) != value {
		t.Errorf("got %.200s, %v", got, err)
	}
	_, err := s.Encode([]byte(strings.Replace(value, "null", "true", 1)))
	if wantError(t, err, "fits no branch"); err != nil && len(err.Error()) > 1000 {
		t.Errorf("the error has %d bytes", len(err.Error()))
	}
}

// Decode shows an Avro union value that is too long to try against the other branches with its branch name, which is
// always correct.
func TestLongValueIsNamed(t *testing.T) {
	s := parsed(t, `["string","bytes"]`)
	value := `{"string":"` + strings.Repeat("x", maxBareBytes) + `"}`
	if got, err := s.Decode(encoded(t, s, value)); err != nil || string(got) != value {
		t.Errorf("got %.100s, %v", got, err)
	}
}
