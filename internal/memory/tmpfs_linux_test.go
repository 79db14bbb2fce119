package memory

import (
	"os"
	"strings"
	"testing"
)

func TestTmpfsIsRecognized(t *testing.T) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{"/dev/shm": strings.Contains(string(mounts), " /dev/shm tmpfs "), "/proc": false, "": false} {
		if got := isTmpfs(dir); got != want {
			t.Errorf("%q: %t, want %t", dir, got, want)
		}
	}
}
