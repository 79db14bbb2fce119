package await

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

const (
	// stallTime is how long a wait may get no response before it checks for failed brokers.
	stallTime = 500 * time.Millisecond
	// maxProbes bounds the Metadata requests that hang at paused brokers.
	maxProbes = 32
)

// followBrokers refreshes the client's list of brokers whenever nothing has arrived on progress for stallTime, until ctx ends.
// The client keeps a coordinator for as long as that list contains it, even if it refuses connections or never responds.
func (c *Cluster) followBrokers(ctx context.Context, progress <-chan struct{}) {
	var probes errgroup.Group
	probes.SetLimit(maxProbes)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-progress:
		case <-time.After(stallTime):
			probes.TryGo(func() error { // concurrently, because the client may choose the paused broker
				request := kmsg.NewPtrMetadataRequest()
				request.Topics = []kmsg.MetadataRequestTopic{}
				_, err := request.RequestWith(ctx, c.Client)
				return err
			})
		}
	}
	_ = probes.Wait() // the requests of the wait itself report a cluster that does not respond
}
