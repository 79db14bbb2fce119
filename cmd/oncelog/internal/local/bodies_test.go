package local_test

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

var (
	// plainField matches a field whose value is a string or an empty list, and stringStart a field up to the content of its string.
	plainField  = regexp.MustCompile(`"\w+": ("[^"]*"|\[\])`)
	stringStart = regexp.MustCompile(`"\w+": "`)
)

// lossyForms returns forms of a valid body of which a decoder of encoding/json drops or alters a part. They change each field in turn.
func lossyForms(o operation) []string {
	forms := []string{`{"unknown": 1, ` + o.send[1:]}
	if o.body != text { // a fixture has any number of objects
		forms = append(forms, o.send+" "+o.send)
	}
	for _, at := range plainField.FindAllStringIndex(o.send, -1) {
		field := o.send[at[0]:at[1]]
		for _, again := range []string{field, strings.ToUpper(field)} {
			forms = append(forms, o.send[:at[0]]+again+", "+o.send[at[0]:])
		}
	}
	for _, at := range stringStart.FindAllStringIndex(o.send, -1) {
		for _, broken := range []string{"\xff", `\ud800`} {
			forms = append(forms, o.send[:at[1]]+broken+o.send[at[1]:])
		}
	}
	return forms
}

func TestNoBodyIsAcceptedInPart(t *testing.T) {
	page := serve(t)
	refuses := func(route, target, body string) string {
		method, _, _ := strings.Cut(route, " ")
		response := httptest.NewRecorder()
		page.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), method, "http://localhost"+target, strings.NewReader(body)))
		if response.Code != http.StatusBadRequest {
			t.Errorf("%s with %q: status %d, want 400: %s", route, body, response.Code, response.Body)
		}
		return response.Body.String()
	}
	for _, o := range operations {
		if o.body == nil {
			continue
		}
		if _, path, _ := strings.Cut(o.route, " "); o.try == "" { // it would wait for a service; its texts are only messages
			for _, body := range []string{`{"unknown": 1}`, "{} {}", `{"error": "a", "error": null}`} {
				refuses(o.route, strings.Replace(path, "{id}", "none", 1), body)
			}
			continue
		}
		for _, body := range lossyForms(o) {
			refuses(o.route, o.try, body)
		}
	}
	refuses("POST /api/faults", "/api/faults", `{"rule": "drop api=Produce", "id": "7"}`)
	refuses("POST /api/clear", "/api/clear", `{"topic": "orders"}`)
	refuses("POST /api/send", "/api/send", `{"topic": "orders", "value": "1", "metadata": "of an offset"}`)
	refuses("POST /api/records", "/api/records", `{"topic": "orders", "value": null}`)
	if body := refuses("POST /api/reset", "/api/reset?fixture=shop.jsonl", `{"topic": "orders"}`); !strings.Contains(body, "has a body") {
		t.Errorf("a reset with two fixtures: %s", body)
	}
}
