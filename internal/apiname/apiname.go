// Package apiname has the names that Apache Kafka gives to its API keys and errors. Some of
// franz-go's differ. Labels and JSON use the names of kmsg for API keys.
package apiname

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var toKafka = strings.NewReplacer(
	"SASL", "Sasl", "SCRAM", "Scram", "ACL", "Acl", "ISR", "Isr", "ID", "Id", "PartitionAssignments", "PartitionReassignments",
)

// Of returns Kafka's name of an API key, such as InitProducerId.
func Of(key int16) string { return toKafka.Replace(kmsg.NameForKey(key)) }

// NotLeader is Kafka's name of error 6 since version 2.6. Package kerr has the name from before.
const NotLeader = "NOT_LEADER_OR_FOLLOWER"

// OfError returns Kafka's name of an error code, such as NOT_ENOUGH_REPLICAS. code must not be 0.
func OfError(code int16) string { return InErrorText(kerr.TypedErrorForCode(code).Message) }

// InErrorText returns text, which may quote errors of package kerr, with Kafka's names for them.
func InErrorText(text string) string {
	return strings.ReplaceAll(text, kerr.NotLeaderForPartition.Message, NotLeader)
}
