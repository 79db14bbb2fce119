package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
)

// maxStored limits a schema in bytes, as the producer of Confluent's registry does (max.request.size).
const maxStored = 1 << 20

// A sentSchema is the body of requests about a schema.
type sentSchema struct {
	Version    schema.Number  `json:"version"` // 0 for any, -1 for the latest
	ID         *schema.Number `json:"id"`      // only in the modes IMPORT and FORWARD
	Kind       schema.Kind    `json:"schemaType"`
	References referenceList  `json:"references"`
	Metadata   *metadata      `json:"metadata"`
	Text       string         `json:"schema"`
}

// maxReferences limits the references in a request. More than these do not fit into maxStored.
const maxReferences = 30_000

// A referenceList is counted before it is decoded, because an element can take twenty times the memory of its JSON.
type referenceList []schema.Reference

func (l *referenceList) UnmarshalJSON(text []byte) error {
	var counted []struct{}
	if err := json.Unmarshal(text, &counted); err != nil {
		return err
	}
	if len(counted) > maxReferences {
		return fmt.Errorf("it has %d references; at most %d are allowed", len(counted), maxReferences)
	}
	return json.Unmarshal(text, (*[]schema.Reference)(l))
}

// id returns the schema id that the client requests, or 0 for any.
func (s *sentSchema) id() int {
	if s.ID == nil || *s.ID < 0 {
		return 0
	}
	return int(*s.ID)
}

// isEmpty reports whether the request has no schema text. It may still carry new metadata for the latest version.
func (s *sentSchema) isEmpty() bool { return strings.TrimSpace(s.Text) == "" }

func (s *sentSchema) version(of subject) version {
	return version{Subject: of.String(), Kind: cmp.Or(s.Kind, avro), References: s.References, Metadata: s.Metadata, Text: s.Text}
}

// sent decodes the request's body. It also returns the effective config of the subject in the path, and whether the
// query or that config requires normalization.
func (r *request) sent(v *view) (sent sentSchema, with *config, normalize bool, err error) {
	err = r.decode(&sent)
	with = v.configFor(r.subject())
	return sent, with, r.is("normalize") || with.Normalize != nil && *with.Normalize, err
}

// registerSchema handles the registration of a schema: it checks compatibility and returns the new version with the
// records to store. If the subject already has the schema, it returns that version and stores nothing. Source:
// KafkaSchemaRegistry.register.
func registerSchema(v *view, r *request) (any, []change, error) {
	s := r.subject()
	sent, with, normalize, err := r.sent(v)
	if err != nil {
		return nil, nil, err
	}
	if !s.isValid(forSchemas) {
		return nil, nil, fail(codeInvalidSubject, "The specified subject '%s' is not a valid.", s)
	}
	if !sent.isEmpty() && with.DefaultMetadata == nil && with.OverrideMetadata == nil {
		c, err := v.newCandidate(sent.version(s), normalize, lenient)
		if err != nil {
			return nil, nil, err
		}
		if known := v.find(c, withoutDeleted, sent.Version == latestVersion); known != nil && sent.accepts(known) {
			return r.registered(v, &sent, known, nil)
		}
	}
	if err := v.checkMode(s, sent.id()); err != nil {
		return nil, nil, err
	}
	next, known, err := v.next(&sent, s, with, normalize)
	if err != nil {
		return nil, nil, err
	}
	if known != nil {
		return r.registered(v, &sent, known, nil)
	}
	if !v.imports(s) {
		messages, err := v.check(next, with, v.living(s))
		if err != nil {
			return nil, nil, err
		}
		if len(messages) > 0 {
			return nil, nil, errIncompatible(s, messages)
		}
	}
	changes, err := v.store(next, s)
	if err != nil {
		return nil, nil, err
	}
	return r.registered(v, &sent, &next.version, changes)
}

// accepts reports whether the existing version known satisfies the id and version number that the client requested. A
// version number without an id always requests a new version.
func (s *sentSchema) accepts(known *version) bool {
	if s.id() == 0 {
		return s.Version <= 0
	}
	return s.id() == known.ID && (s.Version <= 0 || int(s.Version) == known.Version)
}

// registered returns the handler's result for a registration: the version one, without its subject, timestamp and
// deleted flag, and the changes to store.
func (r *request) registered(v *view, sent *sentSchema, one *version, changes []change) (any, []change, error) {
	resp, _, err := r.format(v, one)
	if err != nil {
		return nil, nil, err
	}
	out := resp.(*version)
	out.Subject = ""
	out.Time = 0
	out.Deleted = nil
	if isDescriptor(sent.Kind, sent.Text) && r.query.Get("format") == "" {
		out.Text = "" // the Python client would cache the text and mistake it for a serialized file
	}
	return out, changes, nil
}

// living returns the versions of a subject that are not deleted, oldest first.
func (v *view) living(s subject) []*version {
	return slices.DeleteFunc(slices.Clone(v.subjects[s.String()]), (*version).isDeleted)
}

// next builds the new version for a registration, filling in what the client omits from the latest version and the
// config. If the subject already has the resulting schema, it returns that version as known instead.
func (v *view) next(sent *sentSchema, s subject, with *config, normalize bool) (next *candidate, known *version, err error) {
	number := 1
	if all := v.subjects[s.String()]; len(all) > 0 {
		number = all[len(all)-1].Version + 1
	}
	filled := sent.version(s)
	if latest := v.latest(s.String()); !v.imports(s) {
		if sent.isEmpty() && latest != nil {
			filled.Text = latest.Text
			filled.Kind = latest.Kind
			filled.References = latest.References
		}
		filled.Metadata = with.complete(filled.Metadata, latest)
		if filled.Metadata.property(versionProperty) != "" || sent.Version != 0 {
			filled.Metadata = filled.Metadata.numbered(number)
		}
	}
	if strings.TrimSpace(filled.Text) == "" {
		return nil, nil, errEmptySchema
	}
	if next, err = v.newCandidate(filled, normalize, sent.id() == 0 && with.validates()); err != nil {
		return nil, nil, err
	}
	if sent.Version == 0 {
		if known := v.find(next, withoutDeleted, anyVersion); known != nil && sent.accepts(known) {
			return nil, known, nil
		}
	}
	next.Version = number
	if sent.Version > 0 {
		next.Version = int(sent.Version)
	}
	if next.Version != number && !v.imports(s) {
		return nil, nil, fail(codeInvalidSchema, "Version is not one more than previous version")
	}
	next.ID = sent.id()
	return next, nil, nil
}

// anyVersion is the value for the parameter onlyLatest of view.find that searches all versions.
const anyVersion = false

// find returns the version of the candidate's subject that has the same schema, or nil. deleted includes soft-deleted
// versions, and onlyLatest considers only the latest version.
func (v *view) find(c *candidate, deleted, onlyLatest bool) *version {
	context := c.in().context
	if id, ok := v.hashes[hashIn{context, c.hash()}]; ok && !onlyLatest {
		if number, ok := v.ids[idIn{context, id}][c.Subject]; ok {
			if found := v.version(c.Subject, number, deleted); found != nil {
				return found
			}
		}
	}
	for _, old := range slices.Backward(v.subjects[c.Subject]) {
		if old.isDeleted() && (!deleted || onlyLatest) {
			continue
		}
		if c.is(old, v) {
			return old
		}
		if onlyLatest || v.ended() != nil {
			return nil
		}
	}
	return nil
}

// store returns the changes that store a new version. Unless the client chose an id, it sets next.ID to the id of the
// same schema in another subject, or to a new id.
func (v *view) store(next *candidate, s subject) (changes []change, err error) {
	if id, ok := v.hashes[hashIn{s.context, next.hash()}]; ok && next.ID == 0 && v.byID(s.context, id) != nil {
		next.ID = id
	}
	if next.ID == 0 {
		next.ID = v.maxIDs[s.context] + 1
	}
	if other := v.byID(s.context, next.ID); other != nil && other.hash() != next.hash() {
		return nil, fail(codeOperationNotPermitted, "Overwrite new schema with id %d in context %s is not permitted.", next.ID, s.prefix())
	}
	if s.context != defaultContext && !v.contexts[s.context] {
		named := mark{Tenant: defaultTenant, Context: s.context}
		changes = append(changes, change{key{Type: contextKey, Tenant: defaultTenant, Context: s.context}, named})
	}
	for _, old := range v.subjects[s.String()] { // keep only one version number per id
		if old.isDeleted() && old.ID == next.ID && old.Version < next.Version && len(v.referrers(old, withDeleted)) == 0 {
			changes = append(changes, dropVersion(old))
		}
	}
	stored := next.version
	stored.Deleted = new(bool)
	one := putVersion(&stored)
	if record, err := one.encode(); err != nil || len(record.Value) > maxStored {
		return nil, cmp.Or[error](err, errTooLarge)
	}
	if err := next.parsed.CheckStored(next.Text); err != nil {
		return nil, fail(codeInvalidSchema, "Invalid schema of type %s, details: %v", next.Kind, err)
	}
	return append(changes, one), nil
}

// lookUpSchema responds with the version of a subject that has the schema in the request's body.
func lookUpSchema(v *view, r *request) (any, []change, error) {
	sent, with, normalize, err := r.sent(v)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range v.everywhere(r.subject()) {
		if sent.isEmpty() || v.ended() != nil {
			break
		}
		c, err := v.newCandidate(sent.version(s), normalize, lenient)
		if err != nil && s == r.subject() {
			return nil, nil, err
		}
		if err != nil {
			continue // its references are in another context
		}
		found := v.find(c, r.is("deleted"), anyVersion)
		if latest := v.latest(s.String()); found == nil && latest != nil {
			// It may have been registered with metadata that the client does not send.
			c.Metadata = with.complete(c.Metadata, latest)
			found = v.find(c, r.is("deleted"), anyVersion)
		}
		if found != nil {
			return r.format(v, found)
		}
	}
	if !v.has(r.subject(), r.is("deleted")) {
		return nil, nil, errNoSubject(r.subject())
	}
	return nil, nil, errNoSchema
}

// A compatibility is the response to a compatibility check.
type compatibility struct {
	IsCompatible bool      `json:"is_compatible"`
	Messages     *[]string `json:"messages,omitempty"` // only with verbose=true
}

func checkWithSubject(v *view, r *request) (any, []change, error) {
	return r.checkWith(v, v.living(r.subject()))
}

func checkWithVersion(v *view, r *request) (any, []change, error) {
	number, err := r.version()
	if err != nil {
		return nil, nil, err
	}
	old := v.version(r.subject().String(), number, withoutDeleted)
	if old == nil && number == latestVersion {
		return r.checkWith(v, nil)
	}
	if old == nil {
		return nil, nil, errNoVersion(number)
	}
	return r.checkWith(v, []*version{old})
}

func (r *request) checkWith(v *view, earlier []*version) (any, []change, error) {
	sent, with, normalize, err := r.sent(v)
	if err != nil {
		return nil, nil, err
	}
	var messages []string
	c, err := v.newCandidate(sent.version(r.subject()), normalize, with.validates())
	switch {
	case err == nil:
		if messages, err = v.check(c, with, earlier); err != nil {
			return nil, nil, err
		}
	case r.is("verbose"):
		messages = []string{err.Error()}
	default:
		return nil, nil, err
	}
	resp := compatibility{IsCompatible: len(messages) == 0}
	if r.is("verbose") {
		messages = append([]string{}, messages...)
		resp.Messages = &messages
	}
	return resp, nil, nil
}
