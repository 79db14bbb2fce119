package cli

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSecretsAreReadAsEditorsSaveThem(t *testing.T) {
	for content, want := range map[string]string{
		"secret of mine\n": "secret of mine", "secret of mine\r\nnext": "secret of mine", "\uFEFFsecret of mine": "secret of mine", "s\xe9cret": "s\xe9cret", "": "",
	} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := FirstLine(file); err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", content, got, err, want)
		}
	}
}
