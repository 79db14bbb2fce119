package cluster

import (
	"encoding/base64"
	"fmt"
	"uuid"
)

// A UUID is a topic id or another 128-bit identifier, in Kafka's byte order.
type UUID [16]byte

// MetadataTopicID is the reserved id of __cluster_metadata. Source:
// org.apache.kafka.common.Uuid.METADATA_TOPIC_ID.
var MetadataTopicID = UUID{15: 1}

// encoding is Kafka's text encoding of ids: 22 characters, no padding.
var encoding = base64.RawURLEncoding.Strict()

// NewUUID returns a random (version 4) id whose text does not begin with '-', which a command line would mistake for an
// option. Source: Uuid.randomUuid.
func NewUUID() UUID {
	for {
		if id := UUID(uuid.NewV4()); id.String()[0] != '-' {
			return id
		}
	}
}

// String returns the id in URL-safe base64 without padding, as Kafka's tools show it.
func (id UUID) String() string { return encoding.EncodeToString(id[:]) }

// ParseUUID parses an id in Kafka's text form: 22 characters of URL-safe base64.
func ParseUUID(text string) (UUID, error) {
	b, err := encoding.DecodeString(text)
	if err != nil || len(b) != len(UUID{}) {
		return UUID{}, fmt.Errorf("%q is not a uuid", text)
	}
	return UUID(b), nil
}

// MarshalText implements encoding.TextMarshaler.
func (id UUID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *UUID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseUUID(string(text))
	return err
}
