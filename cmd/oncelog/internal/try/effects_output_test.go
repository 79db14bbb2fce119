package try

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
)

func TestHugeEffectsAreRefused(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "effects.txt"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(2 * maxEffects); err != nil {
		t.Fatal(err)
	}
	_, err = (&trial{settings: new(config.Settings)}).readEffect(t.Context(), "file:"+file.Name())
	if err == nil || !strings.Contains(err.Error(), "effects.txt: the file is longer than 128 MB") {
		t.Errorf("a file: got %v", err)
	}
	var out effectsOutput
	if n, err := io.Copy(&out, file); err == nil || !errors.Is(err, out.err) || n != maxEffects {
		t.Errorf("a command's output: kept %d bytes, and got %v", n, err)
	}
}
