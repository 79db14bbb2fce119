//go:build !unix

package broker

import "math"

// openFiles reports no open files and no limit, because systems other than Unix have no such limit.
func openFiles() (open, limit int, err error) { return 0, math.MaxInt32, nil }
