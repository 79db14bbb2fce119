package cli

import (
	"net/url"
	"testing"
)

func TestUnreachableConsolesAreOneLine(t *testing.T) {
	f := EventFlags{Consoles: []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}}
	_, err := f.Read(t.Context(), nil, url.Values{})
	const want = "--console: no console at 127.0.0.1:1, 127.0.0.1:2, 127.0.0.1:3: connect: connection refused"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
