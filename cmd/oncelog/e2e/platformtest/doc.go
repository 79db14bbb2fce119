// Package platformtest has the end-to-end test that runs on Linux, macOS and Windows, and under Wine. It uses the
// program only through its command line, and needs no other program than the system's shell.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// The test builds the program, unless ONCELOG_PROGRAM names one.
package platformtest
