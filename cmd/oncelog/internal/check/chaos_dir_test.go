package check

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// tree returns the paths of everything below root.
func tree(t *testing.T, root string) (paths []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths[1:]
}

// touch creates an empty file, and the directories above it.
func touch(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestChaosRefusesADirectoryWithFiles(t *testing.T) {
	for _, suffix := range []string{"", "/", "/new/..", "/notes.txt"} {
		project := t.TempDir()
		touch(t, filepath.Join(project, "notes.txt"))
		err := chaos(t.Context(), &cli.App{Out: io.Discard, Err: io.Discard}, &chaosFlags{dir: project + suffix})
		if err == nil || cli.ExitCode(t.Context(), err) != cli.ExitUsage || !strings.HasPrefix(err.Error(), "--dir") {
			t.Errorf("%q: %v, want --dir refused", suffix, err)
		}
		if got := tree(t, project); !slices.Equal(got, []string{"notes.txt"}) {
			t.Errorf("%q: the directory contains %q", suffix, got)
		}
	}
}

func TestChaosRefusesADirectoryThatItCannotCreate(t *testing.T) {
	root := t.TempDir()
	link := filepath.Join(root, "link")
	if err := os.Symlink(filepath.Join(root, "nowhere"), link); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{link, filepath.Join(link, "run")} {
		if _, err := openRunDir(path); err == nil || cli.ExitCode(t.Context(), err) != cli.ExitUsage {
			t.Errorf("%s: %v, want --dir refused", path, err)
		}
	}
}

func TestChaosDeletesOnlyWhatItHasCreated(t *testing.T) {
	for name, test := range map[string]struct {
		exists bool
		added  string // by the user during the run
		want   []string
	}{
		"a new directory":         {},
		"an empty directory":      {exists: true, want: []string{"run"}},
		"a file added in the run": {added: "out.log", want: []string{"run", "run/out.log"}},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			path := filepath.Join(root, "run")
			if test.exists {
				if err := os.Mkdir(path, 0o700); err != nil {
					t.Fatal(err)
				}
			}
			dir, err := openRunDir(path)
			if err != nil {
				t.Fatal(err)
			}
			for id := int32(1); id <= joinerID; id++ {
				touch(t, logFile(path, id))
			}
			touch(t, filepath.Join(path, "2", "oncelog.json"))
			if test.added != "" {
				touch(t, filepath.Join(path, test.added))
			}
			if err := dir.clean(); err != nil {
				t.Fatal(err)
			}
			if got := tree(t, root); !slices.Equal(got, test.want) {
				t.Errorf("%q are left, want %q", got, test.want)
			}
		})
	}
}
