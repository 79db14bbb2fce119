package auth

// This file has names that only programs written for earlier releases use.

import "slices"

// IsTLSSetting reports whether a change of the named setting makes a listener reload its certificates.
func IsTLSSetting(name string) bool {
	key, _ := SplitName(name)
	return slices.Contains(tlsSettings, key)
}
