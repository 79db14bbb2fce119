package registry

import (
	"crypto/md5"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
)

// isDescriptor reports whether a text is a Protobuf file in base64.
func isDescriptor(kind schema.Kind, text string) bool {
	text = strings.TrimSpace(text)
	if kind != schema.Protobuf || text == "" {
		return false
	}
	_, err := base64.StdEncoding.DecodeString(text)
	return err == nil
}

// isOtherFormOf reports whether a Protobuf candidate is the same schema as a stored version although their texts
// differ: the stored text is that of the same input without its custom options, or the candidate
// is the version's descriptor, which has full names and a message for each map.
func (c *candidate) isOtherFormOf(old *version, v *view) bool {
	if c.legacyText == old.Text && !old.OptionsKept {
		return true
	}
	return c.fromDescriptor && *c.identity == v.descriptorIdentityOf(old)
}

// descriptorIdentityOf returns the identity hash that a stored Protobuf version has when a client sends it back as a
// serialized descriptor (format=serialized). The result is cached.
func (v *view) descriptorIdentityOf(old *version) hash {
	if old.descriptorIdentity == nil {
		serialized := *old
		serialized.References = slices.Clone(old.References)
		if parsed, err := v.parse(old, lenient); err == nil {
			serialized.Text = parsed.Formatted("serialized")
		}
		text := old.Text // as in identityOf, a version that cannot be parsed is only the same as its text
		if parsed, err := v.parse(&serialized, lenient); err == nil {
			text = parsed.Identity()
		} else if v.ended() != nil {
			return hash{}
		}
		old.descriptorIdentity = new(hash(md5.Sum([]byte(text))))
	}
	return *old.descriptorIdentity
}
