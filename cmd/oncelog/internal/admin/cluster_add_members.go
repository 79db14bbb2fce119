package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// members describes the brokers of a cluster. running is not empty, and is sorted by id.
type members struct {
	clusterID   string
	running     []*brokerSettings
	down        []int32
	ids         []int32    // of all brokers and voters
	voters      []listener // their controller listeners; empty if the cluster accepts no other brokers
	highestPort int        // of all brokers
}

// describeMembers queries the brokers of a cluster. It skips only those that are down: one that refuses this client may
// be the one that requires a login.
func describeMembers(ctx context.Context, client *kgo.Client) (*members, error) {
	meta, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil {
		return nil, err
	}
	c := &members{clusterID: meta.Cluster}
	var silence error                // of the last broker that is listed, but does not respond
	for _, b := range meta.Brokers { // kadm sorts them
		settings, err := describeSettings(ctx, client.Broker(int(b.NodeID)), b.NodeID)
		if err != nil {
			err = fmt.Errorf("ask for the settings of broker %d, which the cluster lists as running: %w", b.NodeID, err)
			if !isSilence(err) {
				return nil, err
			}
			silence = err
			continue
		}
		c.running = append(c.running, settings)
		c.ids = append(c.ids, b.NodeID)
		c.highestPort = max(c.highestPort, int(b.Port))
		for _, l := range slices.Concat(settings.listeners, settings.advertised) {
			c.highestPort = max(c.highestPort, l.port)
		}
	}
	if len(c.running) == 0 {
		return nil, cmp.Or(silence, fmt.Errorf("the cluster lists no broker: %w", kerr.BrokerNotAvailable))
	}
	responding := client.Broker(int(c.running[0].id))
	unfenced, err := c.addDown(ctx, responding)
	if err != nil {
		return nil, fmt.Errorf("ask for the brokers that are down: %w", err)
	}
	// Only a majority of the brokers fences one that is down. Without a majority, silence is the only sign.
	if len(unfenced) > 0 && len(c.running) > len(c.down) {
		return nil, cmp.Or(silence, fmt.Errorf("the brokers disagree about the state of %s: %w", nameBrokers(unfenced), kerr.BrokerNotAvailable))
	}
	if err := c.addVoters(ctx, responding); err != nil {
		return nil, fmt.Errorf("ask for the quorum, which needs a majority of its voters: %w", err)
	}
	return c, nil
}

// isSilence reports whether err means that a broker accepts no connection, or does not respond on one.
func isSilence(err error) bool {
	connection, ok := errors.AsType[*net.OpError](err)
	return ok && connection.Op == "dial" || errors.Is(err, os.ErrDeadlineExceeded)
}

// addDown adds the registered brokers that are not in c.running, and returns those of them that are not fenced.
func (c *members) addDown(ctx context.Context, from kmsg.Requestor) (unfenced []int32, err error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	for _, b := range resp.Brokers {
		if slices.Contains(c.ids, b.NodeID) {
			continue
		}
		if !b.IsFenced {
			unfenced = append(unfenced, b.NodeID)
		}
		c.down = append(c.down, b.NodeID)
		c.ids = append(c.ids, b.NodeID)
		// Only one of its ports is known. If cluster add has configured it, the others follow that one.
		c.highestPort = max(c.highestPort, int(b.Port)+len(c.running[0].listenerNames())-1)
	}
	return unfenced, kerr.ErrorForCode(resp.ErrorCode)
}

// addVoters adds the voters of the metadata, including those that are down.
func (c *members) addVoters(ctx context.Context, from kmsg.Requestor) error {
	quorum, err := describeQuorum(ctx, from)
	if err != nil {
		return err
	}
	for _, node := range quorum.Nodes {
		c.ids = append(c.ids, node.NodeID)
		for _, l := range node.Listeners {
			c.voters = append(c.voters, listener{l.Name, l.Host, int(l.Port)})
			c.highestPort = max(c.highestPort, int(l.Port))
		}
	}
	return nil
}

// notes returns a sentence for each thing that the configuration of a new broker may lack.
func (c *members) notes() (notes []string) {
	if len(c.down) > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: the settings of %s, which did not respond.", nameBrokers(c.down)))
	}
	var unknown []string
	for _, b := range c.running {
		unknown = append(unknown, b.unknown...)
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		notes = append(notes, "Left out, because the brokers do not know these settings: "+strings.Join(slices.Compact(unknown), ", "))
	}
	if slices.ContainsFunc(c.running, func(b *brokerSettings) bool { return b.own["broker.rack"].value != "" }) {
		notes = append(notes, "Other brokers have a rack, so set broker.rack for the new one.")
	}
	return notes
}

// nameBrokers returns "broker 1" or "brokers 1, 2".
func nameBrokers(ids []int32) string {
	var texts []string
	for _, id := range ids {
		texts = append(texts, strconv.Itoa(int(id)))
	}
	if len(texts) == 1 {
		return "broker " + texts[0]
	}
	return "brokers " + strings.Join(texts, ", ")
}
