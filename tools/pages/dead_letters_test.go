package pages

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// springLetters has what Spring's DeadLetterPublishingRecoverer wrote, without the header for the stack trace. The topic orders has
// an Avro schema, events a Protobuf schema, and notes none. The topic gone is missing.
var springLetters = filepath.Join("testdata", "spring-dead-letters.jsonl")

// showsError waits for an error in the open dialog, and checks that it is in sight on a small laptop.
func (tb *tab) showsError(t *testing.T, text, picture string) {
	t.Helper()
	tb.untilText(t, "dialog [role=alert]", text)
	if unseen := eval[[]string](t, tb, visitScript+";visit.look().unseen"); len(unseen) > 0 {
		t.Errorf("these errors are out of sight: %q", unseen)
	}
	tb.judge(t)
	tb.screenshot(t, filepath.Join(pictures(t), picture+".png"))
}

// With the dialog's defaults, a repaired dead letter is readable for the consumers of its topic, or the dialog says why it is not sent.
func TestSpringsDeadLettersAreRepaired(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	const oslo, zurich = "\x00\x00\x00\x00\x01\x08Oslo", "\x00\x00\x00\x00\x01\x0eZürich"
	for _, c := range []struct {
		name, letter, format, value string
		stored, refusal             string
	}{
		{name: "empty", letter: "orders-dlt:0@0", value: `{"city": "Oslo"}`, stored: oslo},
		{name: "schema-header", letter: "orders-dlt:0@1", stored: oslo},
		{name: "latin-1-for-avro", letter: "orders-dlt:0@2", stored: zurich},
		{name: "latin-1-unchanged", letter: "notes-dlt:0@0", stored: "{\"city\": \"Z\xfcrich\"}"},
		{name: "latin-1-as-text", letter: "notes-dlt:0@0", format: "text", stored: `{"city": "Zürich"}`},
		{name: "no-topic", letter: "gone-dlt:0@0", refusal: "topic gone does not exist"},
		{name: "unknown-field-unchanged", letter: "events-dlt:0@0", stored: "\x00\x00\x00\x00\x02\x00\x08\x01\x12\x03new"},
		{name: "unknown-field", letter: "events-dlt:0@0", value: `{"id": 2}`, refusal: "would lose field 2 of Event"},
	} {
		t.Run(c.name, func(t *testing.T) {
			origin, _, _ := strings.Cut(c.letter, "-dlt")
			b := dev(t, "--schema-registry=127.0.0.1:0", "--fixture", springLetters,
				"--topic", "orders:1", "--topic", "notes:1", "--topic", "events:1")
			tb := open(t, browser, b.Console+"/#view=records&record="+c.letter, looks[2])
			tb.do(t, chromedp.EmulateViewport(laptopWidth, laptopHeight))
			tb.press(t, "Edit and send again")
			tb.dialogSays(t, "Headers")
			if c.format != "" {
				tb.fillIn(t, "Value format", c.format)
			}
			if c.value != "" {
				tb.fillIn(t, "Value", c.value)
			}
			tb.screenshot(t, filepath.Join(pictures(t), "dead-letter-"+c.name+".png"))
			tb.pressInDialog(t, "Send")
			tb.until(t, patience, "a result", `document.querySelector('dialog :is([role=status], [role=alert]:not(:empty))')`)
			if said := eval[string](t, tb, `document.querySelector('dialog').innerText`); !strings.Contains(said, c.refusal) {
				t.Fatalf("the dialog says %q, want %q", said, c.refusal)
			}
			if c.refusal != "" {
				tb.showsError(t, c.refusal, "dead-letter-"+c.name)
				return
			}
			if got := printed(t, b, "consume", origin, "-e", "-f", "%v", "--schema-registry", "none"); got != c.stored {
				t.Errorf("%s has %q, want %q", origin, got, c.stored)
			}
			if got := printed(t, b, "consume", origin, "-e", "--json"); strings.Contains(got, "__value_schema_id") {
				t.Errorf("the record names two schemas: %s", got)
			}
		})
	}
}

// The dialog does not send bytes that are not UTF-8 as an empty text, as a null key, or without their schema.
func TestBinaryDeadLettersAreNotLost(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	const origin = `{"key": "kafka_dlt-original-topic", "value": {"text": "orders"}}`
	const schema = `{"key": "__value_schema_id", "value": {"base64": "AAAAAAE="}}`
	for _, c := range []struct {
		name, key, value, header string
		field, input, press      string
		stored, refusal          string
	}{
		{
			name: "windows-1252", value: "{\"city\": \"\x80\"}", field: "Value format", input: "text",
			refusal: "The value is not UTF-8 text",
		},
		{
			name: "binary-key", key: "\x00\x81\x07", value: `{"city": "Oslo"}`, field: "Key format", input: "text",
			refusal: "The key is not UTF-8 text",
		},
		{
			name: "malformed-latin-1", value: "{\"city\": \"Z\xfcrich\"", field: "Value", input: `{"city": "Oslo"}`,
			stored: "\x00\x00\x00\x00\x01\x08Oslo",
		},
		{
			name: "removed-schema-header", value: "\x08Oslo", header: schema + ",", press: "Remove",
			refusal: "without the header __value_schema_id",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := dev(t, "--schema-registry=127.0.0.1:0", "--fixture", springLetters, "--topic", "orders:1", "--topic", "more-dlt:1")
			encode := base64.StdEncoding.EncodeToString
			const letter = `{"topic": "more-dlt", "key": {"base64": %q}, "value": {"base64": %q}, "headers": [%s]}`
			mustPost(t, b.Console+"/api/record", fmt.Sprintf(letter, encode([]byte(c.key)), encode([]byte(c.value)), c.header+origin))
			tb := open(t, browser, b.Console+"/#view=records&record=more-dlt:0@0", looks[2])
			tb.press(t, "Edit and send again")
			tb.dialogSays(t, "Headers")
			if c.press != "" {
				tb.pressInDialog(t, c.press)
			} else {
				tb.fillIn(t, c.field, c.input)
			}
			tb.pressInDialog(t, "Send")
			tb.until(t, patience, "a result", `document.querySelector('dialog :is([role=status], [role=alert]:not(:empty))')`)
			if said := eval[string](t, tb, `document.querySelector('dialog').innerText`); !strings.Contains(said, c.refusal) {
				t.Fatalf("the dialog says %q, want %q", said, c.refusal)
			}
			if got := printed(t, b, "consume", "orders", "-e", "-f", "%v", "--schema-registry", "none"); got != c.stored {
				t.Errorf("orders has %q, want %q", got, c.stored)
			}
		})
	}
}

// The dialog uses a subject that the list of the page does not have yet.
func TestASendUsesANewSubject(t *testing.T) {
	t.Parallel()
	b := dev(t, "--schema-registry=127.0.0.1:0", "--topic", "orders:1")
	tb := open(t, browse(t), b.Console+"/#view=records&topic=orders", looks[2])
	tb.untilText(t, "#topic-head", "Send a record")
	mustPost(t, b.Registry+"/subjects/orders-value/versions", fmt.Sprintf(`{"schema": %q}`, `"string"`))
	tb.press(t, "Send a record")
	tb.dialogSays(t, "Headers")
	tb.fillIn(t, "Value", "a")
	tb.sendAndClose(t, "Sent to orders")
	if got := printed(t, b, "consume", "orders", "-e", "-f", "%v", "--schema-registry", "none"); got != "\x00\x00\x00\x00\x01\x02a" {
		t.Errorf("orders has %q", got)
	}
}
