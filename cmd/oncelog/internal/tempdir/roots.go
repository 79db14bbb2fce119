package tempdir

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
)

// roots returns the directories that can contain temporary directories on the system goos, the preferred one first.
// macOS deletes files in its own temporary directories after three days without access, even open ones.
func roots(goos string) []string {
	if goos == "darwin" && isDefaultOfMacOS(os.Getenv("TMPDIR")) {
		if cache, err := os.UserCacheDir(); err == nil {
			return []string{filepath.Join(cache, "oncelog", "run"), os.TempDir()}
		}
	}
	return []string{os.TempDir()}
}

// isDefaultOfMacOS reports whether the user has left TMPDIR to the system. A directory below the default, such as one
// from mktemp -d, is the user's choice.
func isDefaultOfMacOS(tmpdir string) bool {
	matches, _ := path.Match("/var/folders/*/*/T", path.Clean(tmpdir)) // the pattern is valid
	return matches || tmpdir == ""
}

// mkdirIn creates a private directory in the first of roots that is writable. The last root must exist.
func mkdirIn(roots []string, prefix string) (string, error) {
	last := len(roots) - 1
	for _, root := range roots[:last] {
		if os.MkdirAll(root, 0o700) != nil {
			continue
		}
		if dir, err := os.MkdirTemp(root, prefix); err == nil {
			return dir, nil
		}
	}
	return os.MkdirTemp(roots[last], prefix)
}

// Glob returns the paths that match pattern in all places where Create puts directories. The pattern is relative, and
// has the syntax of path.Match.
func Glob(pattern string) ([]string, error) { return globIn(roots(runtime.GOOS), pattern) }

func globIn(roots []string, pattern string) (paths []string, err error) {
	for _, root := range roots {
		names, err := fs.Glob(os.DirFS(root), pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			paths = append(paths, filepath.Join(root, name))
		}
	}
	return paths, nil
}
