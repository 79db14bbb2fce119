package registry

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/schema"
)

// The records of _schemas are JSON. Their keys must be the same bytes as those of Confluent's registry, or compaction
// would keep both. So the order of the fields matters. Source: SchemaRegistryKey, SchemaRegistrySerializer.
const (
	schemaKey        = "SCHEMA"
	configKey        = "CONFIG"
	modeKey          = "MODE"
	contextKey       = "CONTEXT"
	deleteSubjectKey = "DELETE_SUBJECT" // soft-deletes all versions up to a given one
	clearSubjectKey  = "CLEAR_SUBJECT"  // removes the soft-deleted versions
	noopKey          = "NOOP"           // Confluent's registry writes it without a value, to find the end of the topic; see highestIDs
)

// schemaMagic is the version of the keys of schemas; that of all others is 0.
const schemaMagic = 1

// defaultTenant is in the keys of contexts. Only Confluent Cloud has others.
const defaultTenant = "default"

// A key is the key of a record in _schemas.
type key struct {
	Type    string `json:"keytype"`
	Tenant  string `json:"tenant,omitempty"`
	Context string `json:"context,omitempty"`
	Subject string `json:"subject,omitempty"` // empty for a setting of the default context
	Version int    `json:"version,omitempty"`
	Magic   int    `json:"magic"`
}

// A version is one version of a subject's schema. It is both the value of a record and the body of a response.
type version struct {
	Subject    string             `json:"subject,omitempty"`
	Version    int                `json:"version,omitempty"`
	ID         int                `json:"id,omitempty"`
	MD5        string             `json:"md5,omitempty"` // only in records
	GUID       string             `json:"guid,omitempty"`
	Kind       schema.Kind        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   *metadata          `json:"metadata,omitempty"`
	RuleSet    json.RawMessage    `json:"ruleSet,omitempty"` // only Confluent Enterprise stores one
	Text       string             `json:"schema,omitempty"`
	MaxID      int                `json:"maxId,omitempty"`
	Time       int64              `json:"ts,omitempty"` // of the record, in ms
	Deleted    *bool              `json:"deleted,omitempty"`
	// OptionsKept is only in records, and only for a Protobuf text that could have custom
	// options and has none. Such a text without this field may have been stored without its options.
	OptionsKept bool `json:"oncelogOptionsKept,omitempty"`

	identity           *hash // cached by identityOf; nil until needed
	descriptorIdentity *hash // cached by descriptorIdentityOf
	sum                *hash // of a stored version, so that lists need not read each text
}

func (v *version) isDeleted() bool { return v.Deleted != nil && *v.Deleted }

func (v *version) in() subject { return parseSubject(v.Subject) }

// A mark is the record value for the deletion of a subject, for a mode, or for a context.
type mark struct {
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	Mode    string `json:"mode,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Context string `json:"context,omitempty"`
}

// A change is one record to store. A nil value deletes the key.
type change struct {
	key   key
	value any
}

func putVersion(v *version) change {
	return change{key{Type: schemaKey, Subject: v.Subject, Version: v.Version, Magic: schemaMagic}, v}
}

func dropVersion(v *version) change {
	one := putVersion(v)
	one.value = nil
	return one
}

func putConfig(s subject, c *config) change {
	return change{key{Type: configKey, Subject: s.String()}, c}
}

func putMode(s subject, mode string) change {
	return change{key{Type: modeKey, Subject: s.String()}, mark{Subject: s.String(), Mode: mode}}
}

// dropSetting returns the tombstone for a subject's config or mode. kind is configKey or modeKey.
func dropSetting(kind string, s subject) change {
	return change{key: key{Type: kind, Subject: s.String()}}
}

// encode returns the change as a record with a JSON key and value.
func (c change) encode() (one store.Record, err error) {
	if one.Key, err = compact(c.key); err == nil && c.value != nil {
		one.Value, err = compact(c.value)
	}
	return one, err
}

// compact encodes value as compact JSON without escaping HTML, as Java does.
func compact(value any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return nil, fmt.Errorf("write JSON: %w", err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
