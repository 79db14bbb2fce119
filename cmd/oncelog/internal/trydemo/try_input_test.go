package trydemo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestReadInput(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct{ text, want string }{
		"a.jsonl": {`{"key":"a","value":"1"}` + "\n\n" + `{"key":"b","value":"2"}` + "\n", "a=1 b=2"},
		"b.csv":   {"\ufefforder,amount\r\na,1\r\nb,\"2,5\"\r\n", `a={"amount":"1","order":"a"} b={"amount":"2,5","order":"b"}`},
		"p.json":  {"[\n  {\n    \"key\": \"a\",\n    \"value\": 1\n  },\n  {\"key\": \"b\", \"value\": 2}\n]\n", "a=1 b=2"},
		"q.jsonl": {strings.Repeat(`{"key":"a"}`+"\n", 10_001), "more than the 10000 records"},
		"c.jsonl": {"\n", "c.jsonl has no records"},
		"d.jsonl": {`{"key":"a"}` + "\nx\n", "line 2: a line must be a JSON object"},
		"e.csv":   {"order,amount\n\na\n", "line 3: the row has another number of values (1) than the first line (2)"},
		"f.csv":   {"order; amount\r\na; 1,5\r\n;\r\n \r\nb;\"2;3\"\r\n", `a={"amount":"1,5","order":"a"} b={"amount":"2;3","order":"b"}`},
		"g.csv":   {"order\tamount\tnote\na\t\tx y\n", `a={"amount":"","note":"x y","order":"a"}`},
		"h.csv":   {"Orders of May,\norder,amount\na,1\n", `line 1: "Orders of May" is a title; delete this line`},
		"k.csv":   {"Orders of May\norder;amount\na;1\n", `line 1: "Orders of May" is a title; delete this line`},
		"l.csv":   {"order,amount,\na,1,2\n", "line 1: column 3 needs a name of its own: the first line must name the columns"},
		"r.csv":   {"order;amount;\r\na;1;\r\nb;; \r\n", `a={"amount":"1","order":"a"} b={"amount":"","order":"b"}`},
		"s.csv":   {"order,,amount,,\na,,1,,\n", `a={"amount":"1","order":"a"}`},
		"t.csv":   {"order\t\na\t\n", `a={"order":"a"}`},
		"u.csv":   {"order,amount,\na,1,\nb,2,x\n", "line 1: column 3 needs a name of its own"},
		"v.csv":   {",order\n,a\n", "line 1: column 1 needs a name of its own"},
		"w.csv":   {"order,order,\na,b,\n", "line 1: column 2 needs a name of its own"},
		"x.csv":   {"Orders of May;;\norder;amount;\na;1;\n", `line 1: "Orders of May" is a title`},
		"m.csv":   {"sep=;\r\norder;amount\r\na;1,5\r\n", `a={"amount":"1,5","order":"a"}`},
		"n.csv":   {"order,by\na,Smith & Co <x>\n", `a={"by":"Smith & Co <x>","order":"a"}`},
		"o.csv":   {"note\nhello; world\n", `hello; world={"note":"hello; world"}`},
		"i.csv":   {"order,amount\na,\xfc\n", "line 2: not UTF-8, save the file as UTF-8"},
		"j.csv":   {"", "j.csv has no records"},
	} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		records, _, err := readData(&config.Settings{Data: file})
		var got []string
		for _, r := range records {
			got = append(got, string(r.Key)+"="+string(r.Value))
		}
		if err != nil {
			got = []string{err.Error()}
		}
		if text := strings.Join(got, " "); !strings.Contains(text, c.want) {
			t.Errorf("%s: %s, want %s", name, text, c.want)
		}
	}
}

func TestReadInputWithAKeyField(t *testing.T) {
	for _, c := range []struct{ name, text, field, schema, want string }{
		{"a.jsonl", "\ufeff" + `{"id": 1000001, "value": 2}` + "\r\n\r\n", "id", "", `1000001={"id": 1000001, "value": 2}`},
		{"a.jsonl", `{"order":{"id":"a"}}`, "order.id", "", `a={"order"`},
		{"a.jsonl", `{"id":"a"}` + "\n{}", "id", "", `line 2: --key-field: the line has no field "id"`},
		{"a.jsonl", `{"id":"a"}`, "", "", "--key-field NAME"},
		{"a.jsonl", `{"key":"a","value_base64":"AAAAAAcC","value_json":{"n":1}}`, "", "a.avsc", `a={"n":1}`},
		{"a.jsonl", `{"topic":"news"}`, "topic", "", `news={"topic":"news"}`},
		{"a.jsonl", `{"topic":"news","id":"a","group":"b"}`, "", "", "--key-field NAME"},
		{"a.json", "[{\n  \"id\": \"a\"\n}]", "id", "", `a={"id":"a"}`},
		{"a.jsonl", `{"id":"a",}`, "id", "", "line 1: invalid character"},
		{"a.jsonl", `{"id":"a","n":1,"n":2}`, "id", "", `a={"id":"a","n":1,"n":2}`},
		{"a.jsonl", `{"key":"a","value":"1","value":"2"}`, "", "", `duplicate object member name "value"`},
		{"a.jsonl", `{"id":NaN}`, "id", "", "invalid character 'N'"},
		{"a.jsonl", "{\"id\":\"\xfc\"}", "id", "", "not UTF-8"},
		{"a.csv", "amount,id\n1,a\n", "id", "", `a={"amount"`},
		{"a.csv", "amount,id\n1,a\n", "key", "", `no column "key"`},
	} {
		file := filepath.Join(t.TempDir(), c.name)
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		records, _, err := readData(&config.Settings{Data: file, KeyField: c.field, Schema: c.schema})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s=%s", records[0].Key, records[0].Value)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.text, got, c.want)
		}
	}
}

func TestWhichFilesAreFixtures(t *testing.T) {
	const topic, order = `{"topic":"orders","partitions":2}` + "\n", `{"topic":"orders","key":"a","value":"1"}` + "\n"
	const refund = `{"topic":"refunds","key":"b","value":"2"}` + "\n"
	guide, err := os.ReadFile("../../../../examples/testing/shop.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ text, input, want string }{
		{topic + order, "orders", "a fixture"},
		{string(guide), "orders", "a fixture"},
		{order + `{"topic":"orders","group":"billing","offset":0}`, "orders", "a fixture"},
		{"[" + order + "," + topic + "]", "orders", "a fixture"},
		{order + refund, "orders", "a fixture"},
		{strings.NewReplacer("topic", "Topic", "partitions", "Partitions").Replace(topic + order), "orders", "a fixture"},
		{strings.ReplaceAll(order+refund, "topic", "Topic"), "orders", "a fixture"},
		{order + strings.Repeat(refund, 10_001), "orders", "a fixture"},
		{order, "", "a fixture"},
		{order, "orders", "1 records <nil>"},
		{order, "copy", "1 records <nil>"},
		{order + refund, "events", "2 records <nil>"},
		{order + refund + `{"key":"c"}`, "orders", "3 records <nil>"},
		{`{"topic":"orders","key":null,"value":null}`, "orders", "1 records <nil>"},
		{topic + "x\n", "orders", "data.jsonl: line 2"},
		{order + "x\n" + refund, "orders", "data.jsonl: line 2"},
		{topic + strings.Repeat("\n", maxFixture), "orders", "larger than the 16 MB"},
	} {
		for form, text := range savedForms(c.text) {
			file := filepath.Join(t.TempDir(), "data.jsonl")
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			o, err := tryOptions(&config.Settings{Data: file, Inputs: strings.Fields(c.input)})
			got := fmt.Sprint(len(o.Input), " records ", err)
			if o.Fixture != nil {
				got = "a fixture"
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%.80q in %s, with --input %q: %s, want %s", c.text, form, c.input, got, c.want)
			}
		}
	}
}

func TestARepeatedRunGetsTheInputOfItsTry(t *testing.T) {
	const order = `{"topic":"orders","key":"a","value":"1"}` + "\n"
	for _, c := range []struct {
		second     string
		wasFixture bool
		want       string
	}{
		{order, false, "2 records <nil>"},
		{order, true, "a fixture"},
		{`{"topic":"receipts"}`, true, "a fixture"},
		{`{"topic":"receipts"}`, false, "run the try again"},
		{`{"topic":"refunds","key":"b","value":"2"}`, false, "run the try again"},
	} {
		settings := config.Settings{Data: dataFile(t, "data.jsonl", []byte(order+c.second)), Inputs: []string{"orders"}, Fixture: c.wasFixture}
		o, err := againOptions(&verdict.Result{Settings: settings})
		got := fmt.Sprint(len(o.Input), " records ", err)
		if o.Fixture != nil && err == nil {
			got = "a fixture"
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("with %s, stored as a fixture: %t: %s, want %s", c.second, c.wasFixture, got, c.want)
		}
	}
}

// savedForms returns a short ASCII text as editors and shells save it, and a long one unchanged.
func savedForms(text string) map[string][]byte {
	forms := map[string][]byte{"UTF-8": []byte(text)}
	if len(text) > 1000 {
		return forms
	}
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	forms["UTF-8 of Windows"], forms["UTF-16"] = []byte("\ufeff"+windows), []byte{0xff, 0xfe}
	for _, c := range []byte(windows) {
		forms["UTF-16"] = append(forms["UTF-16"], c, 0)
	}
	return forms
}

func TestASchemaNeedsDataThatFitsIt(t *testing.T) {
	avsc := dataFile(t, "order.avsc",
		[]byte(`{"type": "record", "name": "Order", "fields": [{"name": "orderId", "type": "string"}, {"name": "quantity", "type": "int"}]}`))
	for rows, want := range map[string]string{
		"":                               "needs --data FILE with records of that schema",
		"orderId,quantity\n1,2\n2,5\n":   "start the program", // so the input was written
		"orderId,quantity\n1,2\n2,two\n": "record 2 of --data",
	} {
		s := config.Settings{
			Program: []string{filepath.Join(t.TempDir(), "none")}, Inputs: []string{"orders"}, Schema: avsc,
			Partitions: 1, Brokers: 1, Quiet: time.Second, Timeout: time.Minute,
		}
		if rows != "" {
			s.Data = dataFile(t, "orders.csv", []byte(rows))
		}
		o, err := tryOptions(&s)
		if o.Store.Dir = t.TempDir(); err == nil {
			_, err = try.Do(t.Context(), o)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with %q: %v, want %s", rows, err, want)
		}
	}
}
