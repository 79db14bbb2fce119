package registry

import (
	"cmp"
	"crypto/md5"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
)

// lenient is the value for the parameter isNew that tolerates the mistakes of stored schemas.
const lenient = false

// parse parses the schema of a version, together with all schemas that it references. If isNew is set, it rejects
// mistakes that older registries accepted, and references to deleted versions. In a version that is not yet stored, it
// replaces references to "latest" with the version number. Source: AbstractSchemaProvider.resolveReferences.
func (v *view) parse(of *version, isNew bool) (*schema.Schema, error) {
	if err := v.ended(); err != nil {
		return nil, err
	}
	found := resolver{view: v, deleted: !isNew, known: map[string]bool{}, added: map[*version]bool{}}
	if v.version(of.Subject, of.Version, withDeleted) != of {
		found.sent = of
	}
	err := found.add(of)
	if err != nil {
		return nil, fail(codeInvalidSchema, "Invalid schema of type %s, details: %v", of.Kind, err)
	}
	read := schema.ParseStored
	if isNew {
		read = schema.Parse
	}
	parsed, err := read(of.Kind, of.Text, found.schemas)
	if err != nil {
		return nil, fail(codeInvalidSchema, "Invalid schema of type %s, details: %v", of.Kind, err)
	}
	return parsed, nil
}

// A resolver collects the schemas that a schema references, each after its own dependencies.
type resolver struct {
	view    *view
	deleted bool
	known   map[string]bool // by the names in references
	added   map[*version]bool
	sent    *version // the schema that is parsed, unless the view stores it
	schemas []schema.Named
}

func (r *resolver) add(of *version) error {
	if r.added[of] {
		return nil
	}
	r.added[of] = true
	for i := range of.References {
		reference := &of.References[i]
		if reference.Name == "" || reference.Subject == "" || reference.Version == 0 {
			return fail(codeInvalidSchema, "a reference must have a name, a subject and a version")
		}
		from := of.in().within(reference.Subject)
		found := r.view.version(from.String(), int(reference.Version), r.deleted)
		if found == nil {
			return fail(codeInvalidSchema, `No schema reference found for subject "%s" and version %d`, from, reference.Version)
		}
		if of == r.sent { // a stored version never changes: responses that are being sent share its references
			reference.Version = schema.Number(found.Version)
		}
		if r.known[reference.Name] {
			continue
		}
		r.known[reference.Name] = true
		if err := r.add(found); err != nil {
			return err
		}
		r.schemas = append(r.schemas, schema.Named{Name: reference.Name, Text: found.Text})
	}
	return nil
}

// A candidate is a schema that a client sends, in the form in which the registry would store it.
type candidate struct {
	version
	parsed *schema.Schema
	// For Protobuf; see isOtherFormOf.
	legacyText     string
	fromDescriptor bool
}

// newCandidate parses a schema that a client sent, and returns it with the canonical or, if normalize is set,
// normalized text that the registry would store. isNew selects strict parsing.
func (v *view) newCandidate(sent version, normalize, isNew bool) (*candidate, error) {
	sent.References = slices.Clone(sent.References)
	parsed, err := v.parse(&sent, isNew)
	if err != nil {
		return nil, err
	}
	c := &candidate{version: sent, parsed: parsed, legacyText: parsed.LegacyText(normalize)}
	c.fromDescriptor = isDescriptor(sent.Kind, sent.Text)
	c.OptionsKept = parsed.ResemblesLegacy()
	c.identity = new(hash(md5.Sum([]byte(parsed.Identity()))))
	c.Text = parsed.Canonical()
	if normalize {
		c.Text = parsed.Normalized()
		slices.SortStableFunc(c.References, func(a, b schema.Reference) int {
			return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
		})
		c.References = slices.Compact(c.References)
	}
	return c, nil
}

// is reports whether c, a schema that a client sent, counts as the same schema as the stored version old, including its
// metadata and references. Source: ParsedSchema.canLookup.
func (c *candidate) is(old *version, v *view) bool {
	requested, has := c.Metadata.property(versionProperty), old.Metadata.property(versionProperty)
	if requested != "" && requested != has && (has != "" || requested != strconv.Itoa(old.Version)) {
		return false
	}
	if c.Kind != old.Kind || !c.Metadata.equal(old.Metadata) {
		return false
	}
	// Avro's clients send one schema with all referenced types inlined.
	if len(c.References) > 0 && !slices.Equal(c.References, old.References) {
		return false
	}
	return *c.identity == v.identityOf(old) || c.Kind == schema.Protobuf && c.isOtherFormOf(old, v)
}

// identityOf returns a hash that is equal for two versions with the same schema, even if their texts differ, as when an
// older registry stored another text. The result is cached, because a new schema is compared with all versions of its
// subject.
func (v *view) identityOf(old *version) hash {
	if old.identity == nil {
		text := old.Text
		if parsed, err := v.parse(old, lenient); err == nil {
			text = parsed.Identity()
		} else if v.ended() != nil {
			return hash{}
		}
		old.identity = new(hash(md5.Sum([]byte(text))))
	}
	return *old.identity
}

// check tests the new schema c for compatibility with the earlier versions, at the level and within the compatibility
// group that the config with sets. It returns the reasons why c is incompatible, or none.
func (v *view) check(c *candidate, with *config, earlier []*version) ([]string, error) {
	if group := with.CompatibilityGroup; group != nil {
		mine := c.Metadata.property(*group)
		earlier = slices.DeleteFunc(slices.Clone(earlier), func(one *version) bool { return one.Metadata.property(*group) != mine })
	}
	level := schema.Level(with.level())
	if !strings.HasSuffix(string(level), "_TRANSITIVE") && len(earlier) > 1 {
		earlier = earlier[len(earlier)-1:]
	}
	if level == schema.None {
		return nil, nil
	}
	for _, one := range slices.Backward(earlier) { // one at a time: parsed, a schema can take fifty times the memory of its text
		parsed, err := v.parse(one, lenient)
		if err != nil {
			return nil, err
		}
		if messages := schema.Check(level, c.parsed, []schema.Version{{Number: one.Version, Schema: parsed}}); len(messages) > 0 {
			return messages, nil
		}
	}
	return nil, nil
}
