package main

import "testing"

// The three messages with which Kafka's Admin client reports a timeout normalize to the same line. On a busy machine
// any of them may appear, against Apache Kafka too.
func TestTimeoutsAreAlike(t *testing.T) {
	n := newNormalizer(nil)
	want := n.line("2 Call(callName=describeProducers(api=METADATA), deadlineMs=1797731588511, tries=19, nextAllowedTryMs=1797731589511) timed out at 1797731588511 after 19 attempt(s). Enable debug logging")
	for _, line := range []string{
		"2 Timed out waiting for a node assignment. Call: describeProducers(api=METADATA). Enable debug logging",
		"2 Timed out waiting to send the call. Call: describeProducers(api=METADATA). Enable debug logging",
	} {
		if got := n.line(line); got != want {
			t.Errorf("%s\nbecomes %s\nwant %s", line, got, want)
		}
	}
}
