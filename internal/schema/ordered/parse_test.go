package ordered

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// The standard syntax accepts the texts that encoding/json accepts, and reads the same values.
func TestParseAgreesWithEncodingJSON(t *testing.T) {
	const seed = ` {"a":[0,-1.5e+3,10E2,true,false,null,{},[]],"é\n\/":"\ud83d\ude00\u00e9\\", "a" : {"b":""}}`
	const others = "\xff\t\x00/*NaN,:.-+"
	random := rand.New(rand.NewPCG(testseed.Get(t), 1))
	valid := 0
	for range 5000 {
		from, to := random.IntN(len(seed+others)), random.IntN(len(seed))
		text := seed[:to] + (seed + others)[from:min(from+random.IntN(3), len(seed+others))] + seed[min(to+random.IntN(3), len(seed)):]
		value, err := Parse(text)
		if (err == nil) != json.Valid([]byte(text)) {
			t.Fatalf("%q: got error %v, unlike encoding/json", text, err)
		}
		if err != nil {
			continue
		}
		valid++
		if got, want := decoded(t, value.JSON()), decoded(t, text); !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: got %v, want %v", text, got, want)
		}
	}
	if valid < 250 {
		t.Errorf("only %d texts were valid", valid)
	}
}

func decoded(t *testing.T, text string) (value any) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestExtensionsNeedTheirSyntax(t *testing.T) {
	for text, needed := range map[string]Syntax{`[1 /* a */]`: Commented, "// a\n1": Commented, `[NaN,-Infinity]`: Record} {
		for _, syntax := range []Syntax{standard, Commented, Record} {
			if _, err := syntax.Parse(text); (err == nil) != (syntax == needed) {
				t.Errorf("%q in syntax %d: got error %v", text, syntax, err)
			}
		}
	}
}
