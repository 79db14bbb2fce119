package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// loadFiles is the number of file descriptors that are reserved for the connections that write the topics after a reset.
const loadFiles = 8

// CheckAfterReset implements [Broker.CheckAfterReset].
func (b *core) CheckAfterReset(ctx context.Context, rules TopicRules, topics []NewTopic) (index int, err error) {
	if !b.ResetAllowed() {
		return -1, ErrResetDisabled
	}
	if err := b.checkOwnPermissions(); err != nil {
		return -1, err
	}
	brokers, capacities := len(b.image().Brokers()), b.fileCapacitiesAfterReset(ctx)
	partitions, replicas := 0, 0
	for i, t := range topics {
		spec, err := b.specAfterReset(rules.settings, t)
		if err == nil {
			err = b.checkReplicas(ctx, rules.settings, spec, brokers)
		}
		if err == nil {
			partitions += int(spec.Partitions)
			replicas += int(spec.Partitions) * int(spec.ReplicationFactor)
			err = checkFileCapacities(capacities, partitions, replicas)
		}
		if err != nil {
			return i, err
		}
	}
	return -1, nil
}

// checkOwnPermissions returns an error if the broker's own client depends on ACLs, which a reset deletes. That is the
// case if an authorizer denies by default and the client is not a super user.
func (b *core) checkOwnPermissions() error {
	if !b.authorizer.DeniesByDefault() {
		return nil
	}
	e, own := b.endpoints.At(0), b.Access().Client
	principal := protocol.Anonymous
	if settings.UsesSASL(e.Protocol) {
		principal = "User:" + own.User
	} else if own.TLS != nil && e.TLS.Server().ClientAuth != tls.NoClientCert {
		leaf, err := x509.ParseCertificate(own.TLS.Certificates[0].Certificate[0])
		if err == nil {
			principal, err = e.TLS.Principal(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}})
		}
		if err != nil {
			return fmt.Errorf("find the principal of the broker's certificate: %w", err)
		}
	}
	if !b.authorizer.IsSuperUser(principal) {
		return fmt.Errorf("the broker writes the data as %s, and a reset deletes all ACLs: add this principal to super.users", principal)
	}
	return nil
}

// specAfterReset returns the spec with which t would be created under the settings s.
func (b *core) specAfterReset(s *settings.Broker, t NewTopic) (cluster.TopicSpec, error) {
	if slices.Contains(coordinatorTopics, t.Name) && t.Replicas == 0 {
		if err := b.checkInternalReplicas(t.Name, s); err != nil {
			return cluster.TopicSpec{}, fmt.Errorf("%s cannot be created: %w", t.Name, err)
		}
	}
	if !cluster.IsInternal(t.Name) {
		return cluster.TopicSpec{
			Name: t.Name, Configs: t.Configs,
			Partitions: cmp.Or(t.Partitions, s.NumPartitions), ReplicationFactor: cmp.Or(t.Replicas, b.defaultReplicas(t.Name, s)),
		}, nil
	}
	if t.Name == shareTopic && b.requireShareGroups() != nil {
		return cluster.TopicSpec{}, fmt.Errorf("share groups are turned off: the feature %s must be 1 or 2", cluster.ShareVersion)
	}
	spec, err := internalSpec(t.Name, s)
	if err != nil {
		return spec, err
	}
	spec.ReplicationFactor, _ = b.internalReplicas(t.Name, s)
	if err := settings.CheckTopic(spec.Configs, s); err != nil {
		return spec, fmt.Errorf("the broker's settings do not allow to create %s: %w", t.Name, err)
	}
	return spec, nil
}

// checkReplicas returns an error unless the cluster has enough brokers for the topic's replication factor, and enough
// of them are running for its min.insync.replicas. It waits briefly for missing brokers.
func (b *core) checkReplicas(ctx context.Context, s *settings.Broker, spec cluster.TopicSpec, brokers int) error {
	if spec.ReplicationFactor < 1 || int(spec.ReplicationFactor) > brokers {
		return fmt.Errorf("topic %s would have %d replicas (default.replication.factor), but the cluster has %s",
			spec.Name, spec.ReplicationFactor, phrase.Count(brokers, "broker"))
	}
	resolved, err := settings.ForTopic(spec.Configs, s)
	if err != nil {
		return err
	}
	needed := int(min(resolved.MinInSyncReplicas, spec.ReplicationFactor))
	for began := time.Now(); 1+len(b.heardPeers()) < needed; { // a broker that a fault has stopped may just be returning
		if time.Since(began) > peerWaitTime || !sleep.For(ctx, coordinatorRetry) {
			return fmt.Errorf("topic %s needs %d running brokers (min.insync.replicas), but the cluster has %d",
				spec.Name, needed, 1+len(b.heardPeers()))
		}
	}
	return nil
}

// fileCapacitiesAfterReset estimates the free file descriptors of each running broker after a Reset, which frees those
// of the current topics. It returns nil if this broker has no limit.
func (b *core) fileCapacitiesAfterReset(ctx context.Context) []fileCapacity {
	b.fileCounter.forget() // a cached count may predate the opening of the current topics
	defer b.fileCounter.forget()
	capacities, replicas := b.fileCapacities(ctx), 0
	for _, t := range b.topics.load().names {
		for _, p := range t.Partitions {
			replicas += len(p.Replicas)
		}
	}
	sharing := map[string]int{} // number of brokers in each process
	for _, capacity := range capacities {
		sharing[capacity.Process]++
	}
	for i, capacity := range capacities { // checkFileCapacities sums Wanted for each process and subtracts it from Free
		brokers := sharing[capacity.Process]
		capacities[i].Wanted += loadFiles + (capacity.Excess+brokers-1)/brokers - replicas/len(capacities)*filesPerReplica
	}
	return capacities
}
