package verdict

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

func TestStore(t *testing.T) {
	s := Store{filepath.Join(t.TempDir(), "try")}
	if _, err := s.Load(""); !errors.Is(err, ErrNoTry) {
		t.Errorf("an empty store has a newest try: %v", err)
	}
	now := time.Date(2026, 1, 2, 15, 4, 5, 0, time.UTC)
	var names []string
	for range 3 { // in the same second
		name, err := s.Create(now)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
		if err := s.Save(&Result{Try: name, Runs: len(names)}); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(s.Dir, name, "big"), make([]byte, 1<<20), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if r, err := s.Load(""); err != nil || r.Runs != 3 {
		t.Errorf("the newest is %+v, %v", r, err)
	}
	if r, err := s.Load(names[0]); err != nil || r.Runs != 1 {
		t.Errorf("%s is %+v, %v", names[0], r, err)
	}
	for _, wrong := range []string{"..", "a/b", "/etc", "20260102"} {
		if _, err := s.Load(wrong); !errors.Is(err, ErrNoTry) {
			t.Errorf("%s: %v", wrong, err)
		}
	}
	if err := s.Trim(5 << 19); err != nil { // space for two and a half tries
		t.Fatal(err)
	}
	if all, err := s.List(); err != nil || len(all) != 2 || all[0].Try != names[2] || all[1].Try != names[1] {
		t.Errorf("after trimming there are %v, %v", all, err)
	}
	if err := s.Trim(1); err != nil {
		t.Fatal(err)
	}
	if all, err := s.List(); err != nil || len(all) != 1 {
		t.Errorf("the newest is to stay: %v, %v", all, err)
	}
}

func TestAStoreLeavesTheUsersFilesAlone(t *testing.T) {
	s := Store{t.TempDir()}
	own := []string{".gitignore", "1-notes/a", "20250102-150405-kept/a", "kept/a"}
	for _, name := range own {
		file := filepath.Join(s.Dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte("mine"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	name, err := s.Create(time.Now())
	if err := errors.Join(err, s.Save(&Result{Try: name}), s.Trim(1)); err != nil {
		t.Fatal(err)
	}
	for _, name := range own {
		if text, err := os.ReadFile(filepath.Join(s.Dir, name)); string(text) != "mine" {
			t.Errorf("%s has %q: %v", name, text, err)
		}
	}
	if info, err := os.Stat(filepath.Join(s.Dir, name)); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o700 {
		t.Errorf("the try must stay, and be private: %v, %v", info, err)
	}
}
