package main

import "testing"

// A busy machine decides in which of these ways Kafka's Admin client says that time is over, on Apache Kafka, too.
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
