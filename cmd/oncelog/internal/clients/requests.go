package clients

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Requests is a hook that counts the requests of a client by their API key. franz-go repeats a request whose response is
// lost, and returns only the last response. So its callers need this count to tell an error from the effect of their own
// first request. The zero value is ready for kgo.WithHooks.
type Requests struct {
	mu   sync.Mutex // guards sent
	sent map[int16]int
}

var _ kgo.HookBrokerWrite = (*Requests)(nil)

// OnBrokerWrite counts a request, unless no byte of it was written.
func (r *Requests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if written == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sent == nil {
		r.sent = map[int16]int{}
	}
	r.sent[key]++
}

// Watch returns a function that returns the number of requests with the key that were sent since the call of Watch.
func (r *Requests) Watch(key kmsg.Key) (sent func() int) {
	before := r.count(key)
	return func() int { return r.count(key) - before }
}

func (r *Requests) count(key kmsg.Key) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sent[key.Int16()]
}

// Metadata sends a Metadata request to one broker, and returns the error code of the whole response as an error. franz-go
// does that only if it chooses the broker itself, and such a response looks like a cluster without brokers and topics.
func Metadata(ctx context.Context, broker kmsg.Requestor, request *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	response, err := request.RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	return response, nil
}
