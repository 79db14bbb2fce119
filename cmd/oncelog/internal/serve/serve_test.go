package serve

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestLogLinesEscapeWhatTerminalsObey(t *testing.T) {
	const name = "a\u009b\u202e\x7f\U000e0001\n é日"
	var out bytes.Buffer
	newLogger(&cli.App{Err: &out}, false).Warn("refused", "client", name)
	var line struct{ Client string }
	if err := json.Unmarshal(out.Bytes(), &line); err != nil || line.Client != name {
		t.Errorf("%s has the client %q, %v", &out, line.Client, err)
	}
	if want := `"a\u009b\u202e\u007f\udb40\udc01\n é日"`; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %s in it", &out, want)
	}
}
