package registry

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"uuid"
)

// versionProperty is the metadata property with which a client specifies a version.
const versionProperty = "confluent:version"

// A metadata holds the tags and properties that users attach to a schema.
type metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// mergeMetadata returns the union of its arguments, in which later values override earlier ones. It returns nil if all are nil.
func mergeMetadata(all ...*metadata) *metadata {
	var merged *metadata
	for _, m := range all {
		if m == nil {
			continue
		}
		if merged == nil {
			merged = &metadata{Tags: map[string][]string{}, Properties: map[string]string{}}
		}
		maps.Copy(merged.Tags, m.Tags)
		maps.Copy(merged.Properties, m.Properties)
		merged.Sensitive = append(merged.Sensitive, m.Sensitive...)
	}
	if merged != nil {
		merged.Sensitive = sorted(merged.Sensitive)
	}
	return merged
}

// sorted returns a sorted copy of words without duplicates.
func sorted(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }

// property returns the value of the named property, or "" if it is not set or m is nil.
func (m *metadata) property(name string) string {
	if m == nil {
		return ""
	}
	return m.Properties[name]
}

// numbered returns a copy of m with the property confluent:version set to version.
func (m *metadata) numbered(version int) *metadata {
	return mergeMetadata(m, &metadata{Properties: map[string]string{versionProperty: strconv.Itoa(version)}})
}

// equal reports whether m and other are equal, ignoring the property confluent:version.
func (m *metadata) equal(other *metadata) bool {
	return string(m.withoutVersion().appendTo(nil)) == string(other.withoutVersion().appendTo(nil))
}

func (m *metadata) withoutVersion() *metadata {
	if m.property(versionProperty) == "" {
		return m
	}
	without := mergeMetadata(m)
	delete(without.Properties, versionProperty)
	return without
}

// appendTo appends the bytes that the metadata contributes to a schema's hash.
func (m *metadata) appendTo(b []byte) []byte {
	if m == nil {
		return b
	}
	for _, name := range slices.Sorted(maps.Keys(m.Tags)) {
		b = append(b, name...)
		for _, tag := range sorted(m.Tags[name]) {
			b = append(b, tag...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.Properties)) {
		b = append(append(b, name...), m.Properties[name]...)
	}
	for _, name := range sorted(m.Sensitive) {
		b = append(b, name...)
	}
	return b
}

// A hash is the MD5 sum of a version's text, references and metadata. It is the same in all registries. Source: MD5.ofSchema.
type hash [md5.Size]byte

func (v *version) hash() hash {
	if v.sum != nil {
		return *v.sum
	}
	if known, err := base64.StdEncoding.DecodeString(v.MD5); err == nil && len(known) == md5.Size {
		return hash(known)
	}
	b := []byte(v.Text)
	for _, r := range v.References {
		b = append(append(b, r.Name...), r.Subject...)
		b = binary.BigEndian.AppendUint32(b, uint32(r.Version))
	}
	if v.Metadata != nil {
		b = v.Metadata.appendTo(append(b, 1))
	}
	return md5.Sum(b)
}

// guid returns the hash formatted as a UUID, as clients receive it.
func (h hash) guid() string { return uuid.UUID(h).String() }

// described returns a copy of v for a response: with its GUID and schema type, and without the fields that are only stored.
func (v *version) described() *version {
	out := *v
	out.GUID = v.hash().guid()
	out.MD5 = ""
	out.OptionsKept = false
	out.Kind = cmp.Or(out.Kind, avro)
	return &out
}
