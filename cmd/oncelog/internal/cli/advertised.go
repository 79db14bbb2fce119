package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// probeTime limits each of the two steps of advertisedHint.
const probeTime = 2 * time.Second

// A dialWatcher is a hook that records whether a client could not connect to a broker. The error of a search or a wait hides that.
type dialWatcher struct{ failed atomic.Bool }

func (w *dialWatcher) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if isDialError(err) {
		w.failed.Store(true)
	}
}

// errAdvertised reports that a bootstrap broker responds, but an address that it advertises does not.
var errAdvertised = errors.New("cannot reach an advertised address")

// OrAdvertised returns an error that names advertised.listeners if an advertised address does not respond, and otherwise err.
// It is for errors whose own advice would then mislead.
func (a *App) OrAdvertised(ctx context.Context, err error) error {
	if hint := a.advertisedHint(ctx); hint != "" {
		return Failed(ExitUnreachable, "%w: %s", errAdvertised, hint)
	}
	return err
}

// advertisedHint returns advice if a bootstrap broker responds, but advertises another address that does not. Otherwise, and if
// Dial has not reached a broker, it returns "". It sends requests, so call it only after a command has failed.
func (a *App) advertisedHint(ctx context.Context) string {
	opts := a.reached.Load()
	if opts == nil {
		return ""
	}
	client, err := kgo.NewClient(*opts...)
	if err != nil {
		return "" // the command's own error is reported in any case
	}
	defer client.Close()
	brokers, silent := a.probeAdvertised(context.WithoutCancel(ctx), client)
	if len(silent) == 0 {
		return ""
	}
	var ids, addresses []string
	for _, b := range silent {
		ids = append(ids, strconv.Itoa(int(b.NodeID)))
		addresses = append(addresses, addressOf(b))
	}
	if len(silent) < brokers { // another one is reached, so these are most likely down
		return fmt.Sprintf("no response from broker %s (%s). If such a broker is running, set its advertised.listeners "+
			"to an address that this machine can reach", strings.Join(ids, " and broker "), strings.Join(addresses, ","))
	}
	return fmt.Sprintf("%s responds, but sends clients to %s, where no broker responds. "+
		"Set advertised.listeners of the broker to an address that this machine can reach",
		strings.Join(a.Client.Brokers, ","), strings.Join(addresses, ","))
}

func addressOf(b kmsg.MetadataResponseBroker) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// probeAdvertised returns the number of advertised brokers, and those that do not respond, sorted by their ids.
func (a *App) probeAdvertised(ctx context.Context, client *kgo.Client) (brokers int, silent []kmsg.MetadataResponseBroker) {
	send := func(to kmsg.Requestor) (*kmsg.MetadataResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, min(probeTime, a.Client.Timeout))
		defer cancel()
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = []kmsg.MetadataRequestTopic{}
		return request.RequestWith(ctx, to)
	}
	cluster, err := send(client)
	if err != nil {
		return 0, nil
	}
	slices.SortFunc(cluster.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	isSilent := make([]bool, len(cluster.Brokers))
	var wg sync.WaitGroup
	for i, b := range cluster.Brokers {
		if slices.Contains(a.Client.Brokers, addressOf(b)) {
			continue // the user expects a broker there, so the setting is right
		}
		wg.Go(func() {
			_, err := send(client.Broker(int(b.NodeID)))
			isSilent[i] = isNetworkError(err) || errors.Is(err, context.DeadlineExceeded)
		})
	}
	wg.Wait()
	for i, b := range cluster.Brokers {
		if isSilent[i] {
			silent = append(silent, b)
		}
	}
	return len(cluster.Brokers), silent
}
