// Package integration tests package search against running brokers.
//
// These tests import brokertest, which imports search. If they stood beside the internal tests of search, go test would
// compile all packages between the two a second time.
package integration
