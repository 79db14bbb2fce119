package protocol

import "strings"

// IsChangelog reports whether topic is named like the backup of a state store of Kafka Streams or Quix Streams. The engine
// reads it only to restore the store, and commits no offsets for it.
func IsChangelog(topic string) bool {
	return strings.HasSuffix(topic, "-changelog") || strings.HasPrefix(topic, "changelog__")
}

// IsRepartition reports whether topic is named like one that Kafka Streams or Quix Streams writes and reads itself, to
// group records by a new key.
func IsRepartition(topic string) bool {
	return strings.HasSuffix(topic, "-repartition") || strings.HasPrefix(topic, "repartition__")
}
