package cli

import (
	"context"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// bootstrapPatience is how long ChooseBootstrap waits for other brokers once one has responded.
const bootstrapPatience = time.Second

// ChooseBootstrap makes further clients use only one of the bootstrap brokers, which responds. A client returns to each of
// them in turn, so it would wait for a paused one again and again, and get old metadata from an isolated one. Commands
// that run for long must keep them all. extra has options for the client that it uses.
func (a *App) ChooseBootstrap(ctx context.Context, extra ...kgo.Opt) error {
	a.Client.chosen = ""
	opts, err := a.Client.Options()
	if err != nil || len(a.Client.Brokers) < 2 {
		return err
	}
	a.triedBrokers.Store(true)
	client, err := kgo.NewClient(append(opts, extra...)...)
	if err != nil {
		return Usage("%w", err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	best, err := bestSeed(ctx, client.SeedBrokers())
	if err != nil {
		return a.connectionError(err)
	}
	a.Client.chosen = a.Client.Brokers[best]
	return nil
}

// A seedResponse is the result of a Metadata request to one bootstrap broker.
type seedResponse struct {
	index, brokers int
	err            error
}

// bestSeed returns the index of the first seed among those that list the fewest brokers: the others leave out a broker
// that is cut off, but that broker still lists them all. If no seed responds, it returns the error of the last one.
func bestSeed(ctx context.Context, seeds []*kgo.Broker) (int, error) {
	responses := make(chan seedResponse, len(seeds))
	for i, seed := range seeds {
		go func() {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{}
			if response, err := clients.Metadata(ctx, seed, request); err != nil {
				responses <- seedResponse{index: i, err: err}
			} else {
				responses <- seedResponse{index: i, brokers: len(response.Brokers)}
			}
		}()
	}
	best, failure := seedResponse{index: -1, brokers: math.MaxInt}, seedResponse{index: -1}
	var patience <-chan time.Time
	for left := len(seeds); left > 0 && best.brokers >= len(seeds); left-- { // a shorter list already leaves a seed out
		select {
		case <-patience:
			return best.index, nil
		case r := <-responses:
			switch {
			case r.err != nil && r.index > failure.index:
				failure = r
			case r.err == nil && (r.brokers < best.brokers || r.brokers == best.brokers && r.index < best.index):
				best = r
			}
		}
		if patience == nil && best.index >= 0 {
			patience = time.After(bootstrapPatience)
		}
	}
	if best.index < 0 {
		return -1, failure.err
	}
	return best.index, nil
}
