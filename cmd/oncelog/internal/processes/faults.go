package processes

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
)

// Check returns an error unless the rule is an outage (kill, pause or isolate) with a valid target. Other faults need
// access to a broker's internals, which are in another process.
func (p *Brokers) Check(rule fault.Rule) error {
	if !rig.IsOutage(rule.Act) {
		return fmt.Errorf("%s needs brokers that share a process: start oncelog dev --faults without --processes", rule.Act)
	}
	return rig.CheckTarget(rule, p.Nodes())
}

// Do applies the outage of a rule to its Target. It returns a description and a function that ends the outage.
func (p *Brokers) Do(ctx context.Context, rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	node, err := p.Target(ctx, e)
	if err != nil {
		return "", nil, err
	}
	return p.outages.Begin(p, rule.Act, node)
}

// Target returns the event's broker or, if it names none, the leader of its first partition.
func (p *Brokers) Target(ctx context.Context, e fault.Event) (int32, error) {
	if e.Node < 0 && len(e.Parts) > 0 {
		return p.leader(ctx, e.Parts[0].Topic, max(e.Parts[0].Partition, 0))
	}
	return e.Node, nil
}

// Client creates a Kafka client that connects directly to the brokers.
func (p *Brokers) Client() (*kgo.Client, error) {
	return kgo.NewClient(append(p.Access.Options(), kgo.SeedBrokers(p.Bootstrap()...), kgo.ClientID("oncelog"))...)
}

// leader returns the id of a partition's leader according to the brokers' metadata, or an error if it has none.
func (p *Brokers) leader(ctx context.Context, topic string, partition int32) (int32, error) {
	client, err := p.Client()
	if err != nil {
		return -1, err
	}
	defer client.Close()
	meta, err := kadm.NewClient(client).Metadata(ctx, topic)
	if err != nil {
		return -1, err
	}
	one, known := meta.Topics[topic].Partitions[partition]
	if !known || one.Leader < 0 {
		return -1, fmt.Errorf("%s-%d has no leader at the moment", topic, partition)
	}
	return one.Leader, nil
}
