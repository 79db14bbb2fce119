package auth

import "errors"

// newScram always returns an error in a browser. No client logs in to the playground with SCRAM, and the library's
// tables for normalizing names and passwords would take several MB.
func newScram(string, Users) (func() Exchange, error) {
	return nil, errors.New("SCRAM is not supported in a browser")
}
