package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// JoinBroker adds a joining broker with its peer address to the metadata, so that the other nodes connect to it and it
// soon starts to replicate the metadata. Topics are placed on it only once it registers.
//
// Errors: NOT_CONTROLLER.
func (m *Metadata) JoinBroker(ctx context.Context, id int32, address, rack string) error {
	_, err := m.change(ctx, change{Register: &Broker{ID: id, Address: address, Rack: rack, Joining: true}})
	return err
}

// RegisterBroker stores a broker and its addresses in the metadata, and creates the cluster if there is none. It waits
// for a leader until ctx is done. The returned broker has the epoch of this registration.
func (m *Metadata) RegisterBroker(ctx context.Context, b Broker) (*Broker, error) {
	if _, err := m.retryChange(ctx, change{Register: &b}); err != nil {
		return nil, err
	}
	registered, ok := m.Image().Broker(b.ID)
	if !ok {
		return nil, fmt.Errorf("broker %d was taken off while it registered: %w", b.ID, kerr.BrokerIDNotRegistered)
	}
	return registered, nil
}

// retryChange submits the metadata change c, which must be idempotent, and returns its outcome. It retries after
// retriable errors until ctx is done. An attempt has no time limit, because on a slow disk the next one would take as long.
func (m *Metadata) retryChange(ctx context.Context, c change) (outcome, error) {
	for {
		out, err := m.submit(ctx, c)
		if err == nil || !kerr.IsRetriable(err) {
			return out, err
		}
		select {
		case <-time.After(changeRetry):
		case <-ctx.Done():
			return out, err
		}
	}
}

// UnregisterBroker removes a broker from the metadata. It then waits up to 5 s until the broker has left the metadata's
// Raft group, so that it can be stopped.
//
// Errors: BROKER_ID_NOT_REGISTERED, INVALID_REQUEST for the last broker or one that holds replicas, NOT_CONTROLLER.
func (m *Metadata) UnregisterBroker(ctx context.Context, id int32) error {
	_, err := m.change(ctx, change{Unregister: &unregister{Broker: id}})
	if err == nil && m.group != nil {
		m.awaitGone(ctx, id)
	}
	return err
}

// gonePollInterval is how often awaitGone polls, because Raft does not announce changes of the members.
const (
	gonePollInterval = 20 * time.Millisecond
	goneTimeout      = 5 * time.Second
)

func (m *Metadata) awaitGone(ctx context.Context, id int32) {
	ctx, cancel := context.WithTimeout(ctx, goneTimeout)
	defer cancel()
	// The others disconnect from a broker that has left, so it may never learn that, and has no evidence for a warning.
	// As an observer it need not wait at all, because it has no vote that they could miss.
	isOther := id != m.cfg.NodeID
	for slices.Contains(m.group.Voters(), id) || isOther && slices.Contains(m.group.Observers(), id) {
		select {
		case <-time.After(gonePollInterval):
		case <-ctx.Done():
			if isOther {
				m.logger.Warn("a broker was unregistered and has a part in the metadata still; do not stop it before the others are well",
					"broker", id)
			}
			return
		}
	}
}

// decideRegister returns the command that registers b. If b is only joining and is already known, only its address is
// updated, and there is no command if that is unchanged.
func decideRegister(img *Image, b Broker) ([]command, error) {
	if b.ID < 0 {
		return nil, fmt.Errorf("broker id must be 0 or more, not %d: %w", b.ID, kerr.InvalidRequest)
	}
	if have, ok := img.Broker(b.ID); ok && b.Joining {
		if have.Address == b.Address {
			return nil, nil
		}
		moved := *have
		moved.Address = b.Address
		b = moved
	}
	return []command{{Register: &b}}, nil
}

// decideUnregister returns the command that unregisters broker id. It rejects the last broker, and one that still holds
// replicas: partitions that only it held would be lost, and the others would permanently lack a replica. Kafka allows
// that.
//
// Errors: BROKER_ID_NOT_REGISTERED, INVALID_REQUEST.
func decideUnregister(img *Image, id int32) ([]command, error) {
	if _, ok := img.Broker(id); !ok {
		return nil, kafkaError(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", id)
	}
	held, one := 0, ""
	for _, t := range img.Topics() {
		for _, p := range t.Partitions {
			if slices.Contains(p.Replicas, id) {
				held, one = held+1, fmt.Sprintf("%s-%d", t.Name, p.ID)
			}
		}
	}
	switch {
	case held > 0:
		return nil, kafkaError(kerr.InvalidRequest,
			"broker %d holds %d replica(s), such as that of %s: move them to other brokers first "+
				"(kafka-reassign-partitions, or oncelog cluster remove %d)",
			id, held, one, id)
	case len(img.Brokers()) == 1:
		return nil, kafkaError(kerr.InvalidRequest, "broker %d is the only one", id)
	}
	return []command{{Unregister: &unregister{Broker: id}}}, nil
}
