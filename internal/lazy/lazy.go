// Package lazy initializes package-level values on first use, so that the program does not pay for all packages at every start.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles a regular expression on its first call and returns the cached result. That
// function panics if the expression is invalid.
func Regexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
