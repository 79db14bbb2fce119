package e2e

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// long skips the test with -short, so that only make test-all runs it.
func long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
}

// skipForRights skips a test that the user lacks the privileges to run. Since go test hides skipped tests, it also
// appends a line to the file named by ONCELOG_SKIPPED, which make test-all prints.
func skipForRights(t *testing.T, format string, args ...any) {
	t.Helper()
	reason := strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " ")
	if name := os.Getenv("ONCELOG_SKIPPED"); name != "" {
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		_, err = fmt.Fprintf(file, "SKIPPED %s: %s\n", t.Name(), reason)
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	t.Skip(reason)
}

func TestSkipForRightsIsRecorded(t *testing.T) {
	name := t.TempDir() + "/skipped.txt"
	t.Setenv("ONCELOG_SKIPPED", name)
	t.Run("disk", func(t *testing.T) { skipForRights(t, "needs the right to %s\n", "mount") })
	got, err := os.ReadFile(name)
	if want := "SKIPPED " + t.Name() + "/disk: needs the right to mount\n"; err != nil || string(got) != want {
		t.Errorf("the file has %q, %v; want %q", got, err, want)
	}
}
