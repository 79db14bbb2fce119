package broker

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/oncelog/oncelog/protocol/memnet"
)

func TestForeignDataIsNamedAndKept(t *testing.T) {
	for marker, owner := range map[string]string{
		"meta.properties":               "Apache Kafka",
		"data/meta.properties":          "Apache Kafka",
		"redpanda/controller/0_0/0.log": "Redpanda",
		"data/notes.txt":                "",
	} {
		t.Run(marker, func(t *testing.T) {
			dir := t.TempDir()
			files := fstest.MapFS{}
			// Kafka's topics may have names like those of oncelog's own directories.
			for _, name := range []string{marker, "orders-0/0.log", strings.Repeat("ab", 16) + "-0/0.log", "orders-0.removed/0.log"} {
				files[name] = &fstest.MapFile{Data: []byte(name)}
			}
			if err := os.CopyFS(dir, files); err != nil {
				t.Fatal(err)
			}
			for start := range 2 {
				lines := startAndStop(t, dir)
				if warned := strings.Contains(lines, "holds data of "+owner); warned != (owner != "") {
					t.Errorf("start %d: want a warning only of data of %q:\n%s", start, owner, lines)
				}
			}
			for name := range files {
				if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != name {
					t.Errorf("%s has changed: %q, %v", name, got, err)
				}
			}
		})
	}
}

// startAndStop runs a broker on dir, and returns its log.
func startAndStop(t *testing.T, dir string) string {
	t.Helper()
	var lines bytes.Buffer
	network := memnet.New()
	b, err := openCore(t.Context(), Config{
		Properties: map[string]string{"log.dirs": dir}, Listen: network.Listen, Dial: network.Dial,
		Logger: slog.New(slog.NewTextHandler(&lines, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return lines.String()
}
