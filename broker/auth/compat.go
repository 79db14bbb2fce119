package auth

// This file has names that only programs written for earlier releases use.

import "slices"

// IsTLSSetting reports whether certificates are loaded again when the setting changes.
func IsTLSSetting(name string) bool {
	key, _ := SplitName(name)
	return slices.Contains(tlsSettings, key)
}
