package logread

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ClientOptions returns kgo options for a client whose caller is waiting for the result. The client retries quickly if
// a broker, such as a new coordinator, is not ready yet.
func ClientOptions() []kgo.Opt {
	const longest = 250 * time.Millisecond
	return []kgo.Opt{
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.DisableClientMetrics(),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return min(time.Duration(tries)*2*time.Millisecond, longest) }),
	}
}
