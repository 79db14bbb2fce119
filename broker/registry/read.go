package registry

import (
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
)

// apiVersion is the version of Confluent's registry whose API this is.
const apiVersion = "8.3.1"

// maxSchemas is the largest number of schemas in one response (schema.search.max.limit).
const maxSchemas = 1000

func emptyResponse(*view, *request) (any, []change, error) { return struct{}{}, nil, nil }

func serverVersion(*view, *request) (any, []change, error) {
	return map[string]string{"version": apiVersion, "commitId": "oncelog"}, nil, nil
}

func clusterID(_ *view, r *request) (any, []change, error) {
	clusters := map[string]string{"kafka-cluster": r.cluster, "schema-registry-cluster": "schema-registry"}
	return map[string]any{"scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil, nil
}

// deployment responds with an empty list of the attributes that an operator can give to Confluent's registry.
func deployment(*view, *request) (any, []change, error) {
	return map[string][]string{"attributes": {}}, nil, nil
}

// listAssociations always responds with an empty list. Java's serializers request the associations of each topic, and
// log a warning if they get no list.
func listAssociations(*view, *request) (any, []change, error) { return []struct{}{}, nil, nil }

func listTypes(*view, *request) (any, []change, error) {
	return []schema.Kind{schema.JSON, schema.Protobuf, schema.Avro}, nil, nil
}

func listContexts(v *view, r *request) (any, []change, error) {
	all := append([]string{defaultContext}, slices.Sorted(maps.Keys(v.contexts))...)
	all = slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, r.query.Get("contextPrefix")) })
	return respondPage(r, all, 0)
}

// respondPage returns, as a handler's result, the part of all that the query parameters offset and limit select. If
// maxItems is positive, it caps the length.
func respondPage[T any](r *request, all []T, maxItems int) (any, []change, error) {
	part, err := page(r, all, maxItems)
	return part, nil, err
}

// wanted returns a filter for the subjects that start with prefix. The prefix can include a context or the start of
// one, such as :.prod, or :*: for all contexts.
func wanted(prefix string) func(subject) bool {
	requested := parseSubject(prefix)
	isPart := strings.HasPrefix(prefix, ":.") && strings.Count(prefix, ":") == 1
	return func(s subject) bool {
		if isPart {
			return strings.HasPrefix(s.context, requested.context)
		}
		return (requested.context == "*" || requested.context == s.context) && strings.HasPrefix(s.name, requested.name)
	}
}

func listSubjects(v *view, r *request) (any, []change, error) {
	prefix := anyContext
	if r.query.Has("subjectPrefix") {
		prefix = r.query.Get("subjectPrefix")
	}
	onlyDeleted := r.is("deletedOnly")
	names := v.names(wanted(prefix), onlyDeleted || r.is("deleted"))
	if onlyDeleted {
		names = slices.DeleteFunc(names, func(name string) bool { return v.latest(name) != nil })
	}
	return respondPage(r, names, 0)
}

// A listedVersion is an element of the list of all schemas.
type listedVersion struct {
	*version
	Aliases []string `json:"aliases,omitempty"`
}

// listSchemas lists the versions of the subjects with a prefix. With aliases=true, it also lists the subjects that have an alias
// with this prefix, and names these aliases. Source: allVersionsIncludingAliasesWithSubjectPrefix.
func listSchemas(v *view, r *request) (any, []change, error) {
	hasPrefix := wanted(r.query.Get("subjectPrefix"))
	var aliases map[string][]string
	if r.is("aliases") {
		aliases = v.aliases(hasPrefix)
	}
	var all []listedVersion
	for _, name := range v.names(func(s subject) bool { return hasPrefix(s) || aliases[s.String()] != nil }, withDeleted) {
		some := slices.DeleteFunc(slices.Clone(v.subjects[name]), func(one *version) bool { return one.isDeleted() && !r.is("deleted") })
		if r.is("latestOnly") && len(some) > 0 {
			some = some[len(some)-1:]
		}
		for _, one := range some {
			all = append(all, listedVersion{one, aliases[name]})
		}
	}
	part, err := page(r, all, maxSchemas)
	for i := range part {
		part[i].version = part[i].described()
	}
	return part, nil, err
}

// aliases returns, for each subject that has aliases matching wanted, the sorted names of these aliases.
func (v *view) aliases(wanted func(subject) bool) map[string][]string {
	all := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(v.configs)) {
		if target := v.withoutAlias(name); target != name && wanted(parseSubject(name)) {
			all[target] = append(all[target], name)
		}
	}
	return all
}

func listVersions(v *view, r *request) (any, []change, error) {
	s := r.subject()
	onlyDeleted := r.is("deletedOnly")
	if !v.has(s, r.is("deleted") || onlyDeleted) {
		return nil, nil, errNoSubject(s)
	}
	numbers := []int{}
	for _, one := range v.subjects[s.String()] {
		switch {
		case r.is("deletedAsNegative") && one.isDeleted():
			numbers = append(numbers, -one.Version)
		case r.is("deletedAsNegative"), onlyDeleted && one.isDeleted(), !onlyDeleted && (!one.isDeleted() || r.is("deleted")):
			numbers = append(numbers, one.Version)
		}
	}
	return respondPage(r, numbers, 0)
}

// find returns the version that the request's path identifies, or a not-found error. A subject without a context is
// looked up in all contexts. If deleted is set, soft-deleted versions count too.
func (r *request) find(v *view, deleted bool) (*version, error) {
	number, err := r.version()
	if err != nil {
		return nil, err
	}
	for _, s := range v.everywhere(r.subject()) {
		if one := v.version(s.String(), number, deleted); one != nil {
			return one, nil
		}
	}
	if !v.has(r.subject(), deleted) {
		return nil, errNoSubject(r.subject())
	}
	return nil, errNoVersion(number)
}

func getVersion(v *view, r *request) (any, []change, error) {
	found, err := r.find(v, r.is("deleted"))
	if err != nil {
		return nil, nil, err
	}
	return r.format(v, found)
}

// format returns the schema version found as a handler's result, applying the query parameters format and referenceFormat.
func (r *request) format(v *view, found *version) (any, []change, error) {
	out := found.described()
	if format := strings.TrimSpace(r.query.Get("format")); format != "" {
		parsed, err := v.parse(found, lenient)
		if err != nil {
			return nil, nil, err
		}
		out.Text = parsed.Formatted(format)
	}
	if r.query.Get("referenceFormat") == "qualified" {
		out.References = slices.Clone(out.References)
		for i := range out.References {
			out.References[i].Subject = found.in().within(out.References[i].Subject).String()
		}
	}
	return out, nil, nil
}

// A plainText is a result that is sent as it is, without JSON quoting.
type plainText string

func getVersionText(v *view, r *request) (any, []change, error) { return textOf(getVersion(v, r)) }

func textOf(resp any, _ []change, err error) (any, []change, error) {
	if err != nil {
		return nil, nil, err
	}
	return plainText(resp.(*version).Text), nil, nil
}

func listReferrers(v *view, r *request) (any, []change, error) {
	to, err := r.find(v, withDeleted)
	if err != nil {
		return nil, nil, err
	}
	ids := []int{}
	for _, one := range v.referrers(to, r.is("deleted")) {
		ids = append(ids, one.ID)
	}
	return respondPage(r, slices.Compact(slices.Sorted(slices.Values(ids))), maxSchemas)
}

// findID returns a version with the schema id in the request's path. A version of the subject in the query is
// preferred. If the query names no subject, or one in the default context, any subject of that context will do. Source:
// getSchemaKeyUsingContexts.
func (r *request) findID(v *view) (*version, error) {
	id, err := strconv.ParseInt(r.path["id"], 10, 32)
	if err != nil {
		return nil, errNotFound
	}
	s := parseSubject(r.query.Get("subject"))
	for _, one := range v.everywhere(s) {
		if number, ok := v.ids[idIn{one.context, int(id)}][one.String()]; ok {
			return v.version(one.String(), number, withDeleted), nil
		}
	}
	if s.name == "" || s.context == defaultContext {
		if one := v.byID(s.context, int(id)); one != nil {
			return one, nil
		}
	}
	return nil, errNoID(id)
}

func getSchema(v *view, r *request) (any, []change, error) {
	found, err := r.findID(v)
	if err != nil {
		return nil, nil, err
	}
	return r.describeSchema(v, found)
}

// describeSchema returns the result for a lookup by id: the formatted version without its id, and with the context's
// highest id if fetchMaxId is set.
func (r *request) describeSchema(v *view, found *version) (any, []change, error) {
	resp, _, err := r.format(v, found)
	if err != nil {
		return nil, nil, err
	}
	out := resp.(*version)
	out.ID = 0
	if r.is("fetchMaxId") {
		out.MaxID = v.maxIDs[found.in().context]
	}
	return out, nil, nil
}

func getSchemaText(v *view, r *request) (any, []change, error) { return textOf(getSchema(v, r)) }

// A place identifies a version of a subject.
type place struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// places returns the subjects and versions that have the schema id in the request's path, sorted by subject.
func (r *request) places(v *view) ([]place, error) {
	found, err := r.findID(v)
	if err != nil {
		return nil, errNoSchema
	}
	with := v.ids[idIn{found.in().context, found.ID}]
	var all []place
	for _, name := range slices.Sorted(maps.Keys(with)) {
		if v.version(name, with[name], r.is("deleted")) != nil {
			all = append(all, place{name, with[name]})
		}
	}
	return all, nil
}

func listVersionsOfID(v *view, r *request) (any, []change, error) {
	all, err := r.places(v)
	if err != nil {
		return nil, nil, err
	}
	return respondPage(r, all, 0)
}

func listSubjectsOfID(v *view, r *request) (any, []change, error) {
	all, err := r.places(v)
	if err != nil {
		return nil, nil, err
	}
	names := make([]string, len(all))
	for i, one := range all {
		names[i] = one.Subject
	}
	return respondPage(r, names, 0)
}

// An idInContext is an id, which is unique only in its context.
type idInContext struct {
	Context string `json:"context"`
	ID      int    `json:"id"`
}

// idsOfGUID returns, for each context that has it, the id of the schema with the GUID in the request's path.
func (r *request) idsOfGUID(v *view) []idInContext {
	all := []idInContext{}
	digits, err := hex.DecodeString(strings.ReplaceAll(r.path["guid"], "-", ""))
	if err != nil || len(digits) != len(hash{}) {
		return all
	}
	for _, s := range v.everywhere(subject{context: defaultContext}) {
		if id, ok := v.hashes[hashIn{s.context, hash(digits)}]; ok && v.byID(s.context, id) != nil {
			all = append(all, idInContext{s.context, id})
		}
	}
	return all
}

func getSchemaByGUID(v *view, r *request) (any, []change, error) {
	ids := r.idsOfGUID(v)
	if len(ids) == 0 {
		return nil, nil, errNoID(r.path["guid"])
	}
	resp, _, err := r.describeSchema(v, v.byID(ids[0].Context, ids[0].ID))
	if out, ok := resp.(*version); ok { // any subject can have it
		out.Subject = ""
		out.Version = 0
	}
	return resp, nil, err
}

func listIDsOfGUID(v *view, r *request) (any, []change, error) { return r.idsOfGUID(v), nil, nil }

func latestWithMetadata(v *view, r *request) (any, []change, error) {
	s := r.subject()
	names, values := r.query["key"], r.query["value"]
	for _, one := range slices.Backward(v.subjects[s.String()]) {
		fits := one.Metadata != nil && (!one.isDeleted() || r.is("deleted"))
		for i := range min(len(names), len(values)) {
			fits = fits && one.Metadata.property(names[i]) == values[i]
		}
		if fits {
			return r.format(v, one)
		}
	}
	if !v.has(s, r.is("deleted")) {
		return nil, nil, errNoSubject(s)
	}
	return nil, nil, errNoSchema
}
