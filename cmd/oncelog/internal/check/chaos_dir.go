package check

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
)

// A runDir is the directory of a chaos run. It contains a data directory and a log for each broker.
type runDir struct {
	path    string
	created bool // it did not exist before the run
}

// openRunDir returns the directory at path, which must be new or empty, so that the run takes no
// file of the user for its own. If path is "", it creates a temporary directory.
func openRunDir(path string) (runDir, error) {
	if path == "" {
		path, err := os.MkdirTemp("", "oncelog-chaos-")
		return runDir{path: path, created: true}, err
	}
	path = filepath.Clean(path) // as filepath.Join will, so that "new/.." does not count as new
	entries, err := os.ReadDir(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := os.MkdirAll(path, 0o700); err != nil {
			return runDir{}, cli.Usage("--dir: %w; name a new or empty directory", err)
		}
		return runDir{path: path, created: true}, nil
	case err != nil:
		return runDir{}, cli.Usage("--dir: %w", err)
	case len(entries) > 0:
		return runDir{}, cli.Usage("--dir %s is not empty; name a new or empty directory", path)
	}
	return runDir{path: path}, nil
}

// clean deletes the brokers' data and logs. It deletes the directory too, if the run has created it
// and nothing else is in it.
func (d runDir) clean() (err error) {
	for id := int32(1); id <= joinerID; id++ {
		err = errors.Join(err, os.RemoveAll(filepath.Join(d.path, fmt.Sprint(id))), os.Remove(logFile(d.path, id)))
	}
	if err != nil || !d.created {
		return err
	}
	if err := os.Remove(d.path); !errors.Is(err, fs.ErrExist) { // ErrExist: it is not empty
		return err
	}
	return nil
}

func logFile(dir string, broker int32) string {
	return filepath.Join(dir, fmt.Sprintf("%d.log", broker))
}

// logFiles opens the files 1.log, 2.log and so on in dir for appending, and returns them by broker id.
func logFiles(dir string) (map[int32]*os.File, error) {
	files := make(map[int32]*os.File)
	for id := int32(1); id <= joinerID; id++ {
		file, err := os.OpenFile(logFile(dir, id), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return nil, fmt.Errorf("the log of broker %d: %w", id, err)
		}
		files[id] = file
	}
	return files, nil
}

func saveHistory(dir string, history verify.History) error {
	return writeFile(filepath.Join(dir, "history.jsonl"), history.Write)
}
