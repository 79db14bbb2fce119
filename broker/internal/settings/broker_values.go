package settings

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/quota"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
)

// fsyncPolicy validates a value of oncelog.fsync: never, always or interval=DURATION.
func fsyncPolicy(v any) error {
	text, ok := strings.CutPrefix(v.(string), "interval=")
	if !ok {
		return oneOf("never", "always", "interval=DURATION")(v)
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return err
	}
	if d <= 0 {
		return errors.New("the interval must be positive")
	}
	return nil
}

// FsyncPolicy returns the mode and the interval of oncelog.fsync, which has already been validated.
func (s *Broker) FsyncPolicy() (replication.Fsync, time.Duration) {
	before, after, _ := strings.CutLast(s.fsync, "=")
	interval, err := time.ParseDuration(after)
	if err != nil {
		interval = 0
	}
	return replication.Fsync(before), interval
}

// CleanerPause returns log.cleaner.backoff.ms, but at least 1 ms, so that compaction always lets other work run between its passes.
func (s *Broker) CleanerPause() time.Duration { return max(s.cleanerBackoff, time.Millisecond) }

// perIPLimits validates a comma-separated list of address:limit entries.
func perIPLimits(v any) error {
	for _, entry := range auth.SplitList(v.(string)) {
		address, limit, ok := strings.CutLast(entry, ":")
		if n, err := strconv.Atoi(strings.TrimSpace(limit)); !ok || address == "" || err != nil || n < 0 {
			return kafkaerr.New(kerr.InvalidConfig, "%q is not of the form address:limit", entry)
		}
	}
	return nil
}

// ConnectionsFor returns the maximum number of connections from ip: its override, or else max.connections.per.ip.
func (s *Broker) ConnectionsFor(ip string) int {
	for _, entry := range auth.SplitList(s.maxPerIPOverrides) {
		address, limit, ok := strings.CutLast(entry, ":")
		if n, err := strconv.Atoi(strings.TrimSpace(limit)); ok && err == nil && acl.PlainHost(strings.TrimSpace(address)) == acl.PlainHost(ip) {
			return n
		}
	}
	return int(s.maxConnectionsPerIP)
}

// QuotaWindow returns the window over which the rates of clients are measured.
func (s *Broker) QuotaWindow() quota.Window {
	return quota.Window{Samples: int(s.quotaSamples), Size: time.Duration(s.quotaSampleSeconds) * time.Second}
}

// MutationWindow returns the window over which created and deleted partitions are counted.
func (s *Broker) MutationWindow() quota.Window {
	return quota.Window{Samples: int(s.mutationSamples), Size: time.Duration(s.mutationSampleSeconds) * time.Second}
}

// throttleKeys returns the rates that kafka-reassign-partitions --throttle sets. Source: QuotaConfig.brokerQuotaConfigs.
func throttleKeys() (keys []key[Broker]) {
	for _, name := range []string{
		"follower.replication.throttled.rate", "leader.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second",
	} {
		keys = append(keys, key[Broker]{name: name, typ: typeLong, def: maxLong, dynamic: true, lenient: true, unlisted: true,
			check: atLeast(0), doc: "Has no effect: replication is not throttled."})
	}
	return keys
}

// groupProtocols validates group.coordinator.rebalance.protocols. Source: KafkaConfig.groupCoordinatorRebalanceProtocols.
func groupProtocols(v any) error {
	if err := listOf("consumer", "classic", "share", "streams")(v); err != nil {
		return err
	}
	if !slices.Contains(v.([]string), "classic") {
		return errors.New("the list must contain classic")
	}
	return nil
}

// AllowsConsumerProtocol reports whether groups may use the protocol of KIP-848.
func (s *Broker) AllowsConsumerProtocol() bool {
	return slices.Contains(s.rebalanceProtocols, "consumer")
}

// rackAwareSelector is the one value of replica.selector.class that has an effect.
const rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

// SelectsByRack reports whether leaders send consumers to the replica in their rack.
func (s *Broker) SelectsByRack() bool {
	return strings.TrimSpace(s.replicaSelector) == rackAwareSelector
}

// authorizerClasses lists the Kafka authorizer classes whose rules this broker implements.
var authorizerClasses = []string{
	"org.apache.kafka.metadata.authorizer.StandardAuthorizer", "kafka.security.authorizer.AclAuthorizer",
	"kafka.security.auth.SimpleAclAuthorizer",
}

// knownAuthorizer validates authorizer.class.name, which must be empty or one of authorizerClasses.
func knownAuthorizer(v any) error {
	if class := v.(string); class != "" && !slices.Contains(authorizerClasses, class) {
		return kafkaerr.New(kerr.InvalidConfig, "the only supported authorizer is %s", authorizerClasses[0])
	}
	return nil
}
