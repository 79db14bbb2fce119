package registry

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/protocol/record"
)

// A Use is a schema that the keys or values of a topic name, by its id or by its GUID.
type Use struct {
	Topic   string
	Subject string   // in which serializers look first: TOPIC-key or TOPIC-value
	ID      int      // 0 if the records have a GUID
	GUID    [16]byte // if ID is 0
}

// Excerpt returns the offsets of those records of _schemas that a registry needs for some topics: all versions and the
// settings of the given subjects, a version for each use, the versions that these reference, and the settings that they
// inherit. It leaves out records that later ones have replaced, and returns nothing if no version is needed.
func Excerpt(records []record.Record, subjects []string, uses []Use) (offsets []int64) {
	e := excerpt{view: newView([16]byte{}), versions: map[place]bool{}, others: map[key]bool{}}
	newest := map[key]record.Record{}
	for _, r := range records {
		var k key
		if json.Unmarshal(r.Key, &k) != nil || e.view.apply(r) != nil {
			continue // a registry skips it too
		}
		newest[key{Type: k.Type, Context: k.Context, Subject: k.Subject, Version: k.Version}] = r
	}
	for _, name := range subjects {
		e.addSettings(parseSubject(name).scopes()) // they may name an alias
		e.addSubject(parseSubject(e.view.withoutAlias(name)))
	}
	for _, u := range uses {
		e.addUse(u)
	}
	if len(e.versions) == 0 {
		return nil
	}
	for k, r := range newest {
		isNeeded := e.others[k] || k.Type == schemaKey && e.versions[place{k.Subject, k.Version}]
		if isNeeded && r.Value != nil {
			offsets = append(offsets, r.Offset)
		}
	}
	slices.Sort(offsets)
	return offsets
}

// An excerpt is a part of a view. With each version, it has all versions that this one references.
type excerpt struct {
	view     *view
	versions map[place]bool
	others   map[key]bool // the keys of settings, contexts and deletions, without a tenant and a magic number
}

// addVersion adds a version with its references. It does nothing for nil.
func (e *excerpt) addVersion(v *version) {
	if v == nil || e.versions[place{v.Subject, v.Version}] {
		return
	}
	e.versions[place{v.Subject, v.Version}] = true
	e.others[key{Type: deleteSubjectKey, Subject: v.Subject}] = true
	e.others[key{Type: contextKey, Context: v.in().context}] = true
	e.addSettings(subject{context: v.in().context}.scopes())
	for _, to := range v.referred() {
		e.addVersion(e.view.version(to.Subject, to.Version, withDeleted))
	}
}

func (e *excerpt) addSettings(scopes []string) {
	for _, scope := range scopes {
		e.others[key{Type: configKey, Subject: scope}] = true
		e.others[key{Type: modeKey, Subject: scope}] = true
	}
}

func (e *excerpt) addSubject(s subject) {
	e.addSettings(s.scopes())
	for _, v := range e.view.subjects[s.String()] {
		e.addVersion(v)
	}
}

// addUse adds the schema that a deserializer would get for u, as findID and getSchemaByGUID look for it: the topic's
// subject in the first context in which that has the schema, or else one version of another subject.
func (e *excerpt) addUse(u Use) {
	own := parseSubject(e.view.withoutAlias(u.Subject))
	var elsewhere map[string]int
	for _, s := range e.view.everywhere(own) {
		id := cmp.Or(u.ID, e.view.hashes[hashIn{s.context, u.GUID}])
		with := e.view.ids[idIn{s.context, id}]
		if _, isOwn := with[s.String()]; isOwn {
			e.addSubject(s)
			return
		}
		if elsewhere == nil && (s == own || u.ID == 0) {
			elsewhere = with
		}
	}
	if elsewhere == nil {
		return
	}
	name := slices.MinFunc(slices.Sorted(maps.Keys(elsewhere)), func(a, b string) int {
		return e.distance(u.Topic, place{a, elsewhere[a]}) - e.distance(u.Topic, place{b, elsewhere[b]})
	})
	e.addVersion(e.view.version(name, elsewhere[name], withDeleted))
}

// distance ranks the versions that have a schema of a topic's records. The lowest reveals least about other topics.
func (e *excerpt) distance(topic string, p place) int {
	name := parseSubject(p.Subject).name
	switch {
	case e.versions[p]:
		return 0
	case strings.HasSuffix(name, "-key"), strings.HasSuffix(name, "-value"): // another topic's
		return 3
	case strings.HasPrefix(name, topic+"-"): // TopicRecordNameStrategy
		return 1
	}
	return 2
}
