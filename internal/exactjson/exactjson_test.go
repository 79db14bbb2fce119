package exactjson_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/exactjson"
)

type sample struct {
	Name  string        `json:"name"`
	Count int8          `json:"count"`
	Delay time.Duration `json:"delay"`
	Inner struct{ A int }
}

func TestValidTextIsReadAsEncodingJSONDoes(t *testing.T) {
	got := sample{Count: 1}
	err := exactjson.Decode([]byte(" {\"Name\": \"\\ud83d\\ude00\uFFFD\", \"count\": null, \"delay\": 5}\r\n"), &got)
	if want := (sample{Name: "😀\uFFFD", Count: 1, Delay: 5}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestErrorsNameTheField(t *testing.T) {
	for text, want := range map[string]string{
		`{"nmae": "a"}`:                 `unknown field "nmae"`,
		`{"inner": {"b": 1}}`:           `unknown field "inner/b"`,
		`{"name": 1}`:                   `field "name" must be a string`,
		`{"count": "1"}`:                `field "count" must be a whole number`,
		`{"count": 1.5}`:                `field "count" must be a whole number`,
		`{"inner": []}`:                 `field "inner" must be an object`,
		`{"count": 300}`:                `field "count": value out of range`,
		`{"name": "a", "name": "b"}`:    `duplicate object member name "name"`,
		`{"name": "a", "NAME": "b"}`:    `duplicate object member name "NAME"`,
		`{"inner": {"a": 1, "a": 2}}`:   `duplicate object member name "a"`,
		"{\"name\": \"\xff\"}":          `invalid UTF-8 within "/name"`,
		`{"name": "half \ud800 of it"}`: `invalid surrogate pair`,
		`{} {}`:                         `invalid character '{' after top-level value`,
		`[]`:                            `the JSON value must be an object`,
	} {
		if err := exactjson.Decode([]byte(text), new(sample)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestABodyIsNeitherEmptyNorTooLarge(t *testing.T) {
	decode := func(body string) error {
		return exactjson.DecodeBody(httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)), 6, new(sample))
	}
	if err := decode("\uFEFF{} "); err != nil {
		t.Error(err)
	}
	if err := decode(""); err != exactjson.ErrNoBody {
		t.Errorf("no body: %v", err)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](decode("{}     ")); !ok {
		t.Error("a body above the limit is no MaxBytesError")
	}
}
