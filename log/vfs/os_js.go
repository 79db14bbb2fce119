package vfs

import (
	"io/fs"
	"os"
)

func openFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// lockFile does nothing, because in a browser no other process can open the file.
func lockFile(*os.File) error { return nil }

func syncDir(string) error { return nil }

func sharingViolation(error) bool { return false }
