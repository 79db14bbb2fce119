package tempdir

import "io/fs"

// isPrivate always returns true, because on Windows each user has a separate temporary directory.
func isPrivate(fs.FileInfo) bool { return true }
