package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/acl"
)

// A change is a node's request to the metadata's leader, which decides it on the newest image. At most one of its
// operations is set; an empty change only asks for the leader's offset.
type change struct {
	CreateTopic   *TopicSpec            `json:"createTopic,omitempty"`
	DeleteTopic   *UUID                 `json:"deleteTopic,omitempty"`
	AddPartitions *addPartitionsRequest `json:"addPartitions,omitempty"`
	Moves         *moves                `json:"moves,omitempty"`
	Moved         *moved                `json:"moved,omitempty"`
	Recover       *recoveryRequest      `json:"recover,omitempty"`
	AlterConfigs  *alteration           `json:"alterConfigs,omitempty"`
	SetFeature    *setFeature           `json:"setFeature,omitempty"`
	Features      *featureUpdates       `json:"updateFeatures,omitempty"`
	Quotas        *quotaChanges         `json:"alterQuotas,omitempty"`
	Scram         []ScramAlteration     `json:"alterScram,omitempty"`
	ACLs          *aclChanges           `json:"alterAcls,omitempty"`
	Register      *Broker               `json:"registerBroker,omitempty"`
	Unregister    *unregister           `json:"unregisterBroker,omitempty"`
	ProducerIDs   *producerIDsRequest   `json:"producerIds,omitempty"`
	Reset         *resetRequest         `json:"reset,omitempty"`
	MoveClock     *clockRequest         `json:"moveClock,omitempty"`
	Forget        []UUID                `json:"forgetTopics,omitempty"`
}

// addPartitionsRequest asks to grow a topic to Count partitions.
type addPartitionsRequest struct {
	ID           UUID      `json:"id"`
	Count        int32     `json:"count"`
	Assignments  [][]int32 `json:"assignments"` // if null, the controller places them
	ValidateOnly bool      `json:"validateOnly,omitempty"`
}

// alteration is a request to change a resource's configurations by operations or, if Replaces is set, to replace them.
type alteration struct {
	Resource     Resource          `json:"resource"`
	Ops          []ConfigOp        `json:"ops,omitempty"`
	Replace      map[string]string `json:"replace,omitempty"`
	Replaces     bool              `json:"replaces,omitempty"`
	ValidateOnly bool              `json:"validateOnly,omitempty"`
}

type producerIDsRequest struct {
	Broker int32 `json:"broker"`
}

// An outcome is the leader's response to a change.
type outcome struct {
	Offset int64        `json:"offset"` // of the image that contains the change
	Topic  *Topic       `json:"topic,omitempty"`
	IDs    *producerIDs `json:"producerIds,omitempty"`
	// Refused holds, for a change with several items, the error of each item in order.
	Refused []refused `json:"refused,omitempty"`
	// ACLs lists the rules that each filter removed. It is null if the change was not about ACLs.
	ACLs [][]acl.Rule `json:"acls"`

	refused // the error that rejected the whole change
}

const (
	// changeRetry is the pause before a change is retried while the metadata has no leader, and leaderWait bounds these retries.
	changeRetry = 20 * time.Millisecond
	leaderWait  = 5 * time.Second
	// changeTimeout bounds a change whose caller has no deadline. It is the default of request.timeout.ms, after which
	// Kafka's clients stop waiting for the response.
	changeTimeout = 30 * time.Second
)

// change is like submit, but waits at most changeTimeout if ctx has no deadline.
func (m *Metadata) change(ctx context.Context, c change) (outcome, error) {
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, changeTimeout)
		defer cancel()
	}
	return m.submit(ctx, c)
}

// submit sends c to the metadata's leader, on this or another node, and returns the outcome once this node has
// applied it. While there is no leader, or no connection to it, it retries for up to leaderWait. Only ctx limits the wait for
// the commit.
//
// Errors: those of the change, NOT_CONTROLLER, and REQUEST_TIMED_OUT if the change may still take effect.
func (m *Metadata) submit(ctx context.Context, c change) (outcome, error) {
	began := time.Now()
	wasRegistered := false
	if c.Unregister != nil {
		_, wasRegistered = m.Image().Broker(c.Unregister.Broker)
	}
	for again := false; ; again = true {
		out, err := m.changeOnce(ctx, c)
		if again && wasRegistered && errors.Is(err, kerr.BrokerIDNotRegistered) {
			return out, nil // an earlier attempt succeeded, and the leader stepped down because it was that broker
		}
		if !errors.Is(err, kerr.NotController) || m.cfg.Forward == nil || time.Since(began) >= leaderWait {
			return out, err
		}
		select {
		case <-time.After(changeRetry):
		case <-ctx.Done():
			return out, err
		}
	}
}

func (m *Metadata) changeOnce(ctx context.Context, c change) (outcome, error) {
	leader := m.cfg.Leader()
	if m.cfg.Forward == nil || leader == m.cfg.NodeID || leader < 0 {
		return m.decide(ctx, c)
	}
	out, err := m.forward(ctx, leader, c)
	if err != nil {
		return out, err
	}
	if c.Unregister != nil && c.Unregister.Broker == m.cfg.NodeID {
		return out, nil // this node may never receive the change
	}
	return out, m.awaitImage(ctx, out.Offset)
}

// forward sends c to the leader on another node and returns its outcome. A call that fails after it was sent returns
// REQUEST_TIMED_OUT and is not retried, because the leader may still have made the change.
func (m *Metadata) forward(ctx context.Context, leader int32, c change) (out outcome, err error) {
	request, err := json.Marshal(c)
	if err != nil {
		return out, fmt.Errorf("metadata: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go m.cancelWhenReplaced(ctx, cancel, leader)
	response, err := m.cfg.Forward(ctx, leader, request)
	if errors.Is(err, kerr.NotController) {
		return out, fmt.Errorf("metadata: no connection to the leader, node %d: %w", leader, err)
	}
	if err != nil {
		return out, fmt.Errorf("metadata: the leader, node %d, does not respond: %w: %w", leader, err, kerr.RequestTimedOut)
	}
	if err := json.Unmarshal(response, &out); err != nil {
		return out, fmt.Errorf("metadata: response from node %d: %w", leader, err)
	}
	return out, out.err()
}

// cancelWhenReplaced calls cancel if the node leader is no longer known as the metadata's leader. It checks every
// leaderWait until ctx is done. A leader that has lost its majority would otherwise hold a change until its lease ends.
func (m *Metadata) cancelWhenReplaced(ctx context.Context, cancel context.CancelFunc, leader int32) {
	for {
		select {
		case <-time.After(leaderWait):
		case <-ctx.Done():
			return
		}
		if m.cfg.Leader() != leader {
			cancel()
		}
	}
}

// A remoteError is a Kafka error with a message that must be kept verbatim, because it is another node's or Kafka's own.
type remoteError struct {
	text  string
	cause error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.cause }

// refusal returns an error that wraps code and whose text is exactly the formatted message, so that it can match Kafka's wording.
func refusal(code *kerr.Error, format string, args ...any) error {
	return remoteError{text: fmt.Sprintf(format, args...), cause: code}
}

// Serve handles a JSON-encoded change that another node has forwarded to this leader, and returns the encoded outcome.
// A rejection of the change is part of the outcome, not an error.
func (m *Metadata) Serve(ctx context.Context, request []byte) ([]byte, error) {
	var c change
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, fmt.Errorf("metadata: a change that is none: %w", err)
	}
	out, err := m.decide(ctx, c)
	if err != nil {
		out = outcome{refused: refusedBy(err)}
	}
	return json.Marshal(out)
}

// awaitImage blocks until this node has applied the metadata up to offset. It returns REQUEST_TIMED_OUT if ctx is done first.
func (m *Metadata) awaitImage(ctx context.Context, offset int64) error {
	for {
		changed := m.Changed()
		if m.Image().Offset >= offset {
			return nil
		}
		if err := m.shard.View(ctx, func(*view) {}); err != nil { // applies everything that is committed here
			return err
		}
		if m.Image().Offset >= offset {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("metadata: this node has not caught up with offset %d: %w", offset, kerr.RequestTimedOut)
		}
	}
}

// decide validates c against the newest image, appends the resulting commands to the metadata log, and returns the
// outcome. This node must be the leader.
func (m *Metadata) decide(ctx context.Context, c change) (out outcome, err error) {
	in := decisionInput{id: NewUUID(), time: time.Now().UnixMilli(), random: rand.Int(), fenced: m.fenced(c)}
	err = m.update(ctx, func(img *Image) (commands []command, err error) {
		switch {
		case c.CreateTopic != nil:
			topic, err := decideTopic(img, *c.CreateTopic, m.cfg.Rules, in)
			if out.Topic = &topic; err != nil || c.CreateTopic.ValidateOnly {
				return nil, err
			}
			return []command{{CreateTopic: &topic}}, nil
		case c.DeleteTopic != nil:
			return decideDelete(img, *c.DeleteTopic, in.time)
		case c.AddPartitions != nil:
			g := c.AddPartitions
			added, err := decideGrow(img, g.ID, g.Count, g.Assignments, in)
			if err != nil || g.ValidateOnly {
				return nil, err
			}
			return []command{{AddPartition: &addPartitions{ID: g.ID, Partitions: added}}}, nil
		case c.Moves != nil:
			commands, out.Refused = decideMoves(img, *c.Moves)
			return commands, nil
		case c.Moved != nil:
			return decideMoved(img, *c.Moved), nil
		case c.Recover != nil:
			return decideRecovery(img, *c.Recover)
		case c.AlterConfigs != nil:
			return m.decideAlteration(img, *c.AlterConfigs)
		case c.SetFeature != nil:
			return decideFeature(img, c.SetFeature.Name, c.SetFeature.Level)
		case c.Features != nil:
			return decideUpdates(img, *c.Features, m.cfg.NodeID)
		case c.Quotas != nil:
			commands, out.Refused = decideQuotas(img, *c.Quotas)
			return commands, nil
		case len(c.Scram) > 0:
			commands, out.Refused = decideScram(img, c.Scram)
			return commands, nil
		case c.ACLs != nil:
			commands, out.ACLs, err = decideACLs(img, *c.ACLs)
			return commands, err
		case c.Register != nil:
			return decideRegister(img, *c.Register)
		case c.Unregister != nil:
			return decideUnregister(img, c.Unregister.Broker)
		case c.ProducerIDs != nil:
			out.IDs, err = decideProducerIDs(img, c.ProducerIDs.Broker, firstProducerID(m.cfg.FirstProducerID, in.time))
			return []command{{ProducerIDs: out.IDs}}, err
		case c.Reset != nil:
			commands, err = decideReset(img, m.resetFeatures(img), in.time)
			return append(commands, decideFirstEpoch(img, c.Reset.HighestEpoch)...), err
		case len(c.Forget) > 0:
			return decideForget(img, c.Forget, in.time), nil
		case c.MoveClock != nil:
			return decideClock(img, *c.MoveClock, in.time)
		default:
			return nil, nil
		}
	})
	out.Offset = m.Image().Offset
	return out, err
}

// fenced returns, by broker id, whether each broker is unresponsive or stopping. It returns nil unless c places new partitions.
func (m *Metadata) fenced(c change) map[int32]bool {
	if m.cfg.Fenced == nil || c.CreateTopic == nil && c.AddPartitions == nil {
		return nil
	}
	fenced := map[int32]bool{}
	for _, b := range m.Image().Brokers() {
		fenced[b.ID] = m.cfg.Fenced(b.ID)
	}
	return fenced
}

func (m *Metadata) decideAlteration(img *Image, a alteration) (commands []command, err error) {
	if a.Replaces {
		commands, err = decideReplaced(img, m.cfg.Rules, a.Resource, a.Replace)
	} else {
		commands, err = decideConfigs(img, m.cfg.Rules, a.Resource, a.Ops)
	}
	if a.ValidateOnly {
		commands = nil
	}
	return commands, err
}
