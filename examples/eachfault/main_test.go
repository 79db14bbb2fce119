// Package eachfault has the tests in Go of docs/guides/service-tests.md.
package eachfault

import (
	"flag"
	"testing"
)

// TestMain leaves the tests out of a short run, because they take most of a minute.
func TestMain(m *testing.M) {
	flag.Parse()
	if !testing.Short() {
		m.Run()
	}
}
