package cluster

// A stateFile is a stub in the browser, where bbolt cannot map files into memory. Every start there reads the whole metadata log.
type stateFile struct{ db *struct{} }

func openState(string, int) (*stateFile, *Image, error, error) { return nil, nil, nil, errNoState }

func (*stateFile) save(*Image, map[part]struct{}) error { return errNoState }
func (*stateFile) reset() error                         { return errNoState }
func (*stateFile) close() error                         { return nil }
