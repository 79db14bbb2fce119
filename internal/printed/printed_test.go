//go:build unix

package printed

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var errFailed = errors.New("failed")

func TestLongOutputLeavesOnlyItsEnd(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		cmd := new(exec.Cmd)
		output := Capture(cmd)
		defer output.Remove()
		for _, text := range []string{strings.Repeat("x", 3<<20) + "panic", ": no segment"} {
			if _, err := cmd.Stdout.Write([]byte(text)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // in virtual time
			if info, err := os.Stat(cmd.Stdout.(*os.File).Name()); err != nil || info.Size() > 1<<20 {
				t.Fatalf("the file is too large: %+v, %v", info, err)
			}
		}
		if got := output.AddTo(errFailed).Error(); !strings.HasSuffix(got, `xxpanic: no segment"`) || len(got) > maxShown+100 {
			t.Errorf("the error must end with the end of the output: %s", got)
		}
	})
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("files are left: %v, %v", left, err)
	}
}

func TestCommandRunsWithoutATemporaryDirectory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "absent"))
	cmd := exec.Command("echo", "text")
	output := Capture(cmd)
	defer output.Remove()
	if err := output.AddTo(cmd.Run()); err != nil {
		t.Fatal(err)
	}
	if err := output.AddTo(errFailed); !errors.Is(err, errFailed) || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the error must say why it has no output: %v", err)
	}
}
