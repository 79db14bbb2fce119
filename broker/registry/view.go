package registry

import (
	"encoding/json"
	"log/slog"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/protocol/record"
)

const avro = schema.Avro // the default schema type

// A view is the state built from the records of _schemas, up to a position. Only apply changes it. Source:
// InMemoryCache, KafkaStoreMessageHandler.
type view struct {
	at       store.Position
	subjects map[string][]*version // all versions of each subject, including deleted ones, oldest first
	ids      map[idIn]map[string]int
	hashes   map[hashIn]int
	maxIDs   map[string]int // by context; includes removed schemas, even those of an earlier topic
	configs  map[string]*config
	modes    map[string]string
	contexts map[string]bool // without the default one

	storedMaxIDs map[string]int              // by context, in the last record with highestIDs
	referring    map[place]map[*version]bool // the versions that refer to each one

	ended func() error // returns an error when the request that is being decided has ended; long searches then stop
}

// Ids are assigned separately in each context.
type (
	idIn struct {
		context string
		id      int
	}
	hashIn struct {
		context string
		hash    hash
	}
)

func newView(topic [16]byte) *view {
	return &view{
		at: store.Position{Topic: topic}, subjects: map[string][]*version{}, ids: map[idIn]map[string]int{}, hashes: map[hashIn]int{},
		maxIDs: map[string]int{}, configs: map[string]*config{}, modes: map[string]string{}, contexts: map[string]bool{},
		referring: map[place]map[*version]bool{},
	}
}

// renewed returns an empty registry state for the schemas topic with the given id. It keeps only the highest schema ids
// of v: running programs cache ids, so they must not be reused for other schemas.
func (v *view) renewed(topic [16]byte) *view {
	next := newView(topic)
	next.maxIDs = v.maxIDs
	return next
}

// read applies the _schemas records in a that the registry state v does not have yet, and logs and skips those that it
// cannot apply. gaps reports whether offsets were missing among them.
//
// Errors: ErrCorrupt of package record.
func (v *view) read(a store.Answer, logger *slog.Logger) (gaps bool, err error) {
	expected := v.at.Offset
	for raw := a.Batches; len(raw) > 0; {
		batch, err := record.Peek(raw)
		if err != nil {
			return false, err
		}
		raw = raw[batch.Size():]
		for r, err := range batch.Records(nil) {
			if err != nil {
				return false, err
			}
			if r.Offset < v.at.Offset {
				continue
			}
			expected++
			if batch.IsControl() {
				continue
			}
			if err := v.apply(r); err != nil { // Confluent's registry also skips it
				logger.Warn("a record in "+store.Topic+" is not one of a schema registry", "offset", r.Offset, "error", err)
			}
		}
		v.at.Offset = max(v.at.Offset, batch.NextOffset())
	}
	if len(a.Batches) == 0 { // compaction has removed the remaining records
		v.at.Offset = a.End.Offset
	}
	return v.at.Offset != expected, nil
}

// apply updates the registry state v with one record of the _schemas topic.
func (v *view) apply(r record.Record) error {
	var k key
	if err := json.Unmarshal(r.Key, &k); err != nil {
		return err
	}
	switch k.Type {
	case schemaKey:
		return v.applyVersion(k, r)
	case configKey:
		return applySetting(v.configs, k.Subject, r.Value, new(config))
	case noopKey:
		return v.applyHighestIDs(r.Value)
	}
	var value mark
	if r.Value != nil {
		if err := json.Unmarshal(r.Value, &value); err != nil {
			return err
		}
	}
	switch {
	case k.Type == modeKey && r.Value == nil:
		delete(v.modes, k.Subject)
	case k.Type == modeKey:
		v.modes[k.Subject] = value.Mode
	case k.Type == contextKey && r.Value == nil:
		delete(v.contexts, k.Context)
	case k.Type == contextKey:
		v.contexts[k.Context] = true
	case k.Type == deleteSubjectKey:
		for _, one := range v.subjects[value.Subject] {
			if one.Version <= value.Version {
				one.Deleted = new(true)
			}
		}
	case k.Type == clearSubjectKey && r.Value != nil:
		v.clear(parseSubject(value.Subject))
	}
	return nil
}

// applySetting unmarshals text into value and stores it in settings under name. If text is nil, it deletes the entry.
func applySetting[T any](settings map[string]*T, name string, text []byte, value *T) error {
	if text == nil {
		delete(settings, name)
		return nil
	}
	settings[name] = value
	return json.Unmarshal(text, value)
}

func (v *view) applyHighestIDs(text []byte) error {
	v.storedMaxIDs = nil
	if text == nil {
		return nil
	}
	var value highestIDs
	err := json.Unmarshal(text, &value)
	v.storedMaxIDs = value.ByContext
	for context, id := range value.ByContext {
		v.maxIDs[context] = max(v.maxIDs[context], id)
	}
	return err
}

func (v *view) applyVersion(k key, r record.Record) error {
	if r.Value == nil {
		v.remove(k.Subject, k.Version)
		return nil
	}
	one := &version{Kind: avro}
	if err := json.Unmarshal(r.Value, one); err != nil {
		return err
	}
	one.Subject = k.Subject
	one.Version = k.Version
	one.Time = r.Timestamp
	context := one.in().context
	if other := v.anyWithID(context, one.ID); other != nil && other.Text != one.Text {
		return fail(codeStoreError, "the id %d belongs to another schema", one.ID)
	} else if other != nil {
		one.Text = other.Text // one copy for all subjects
	}
	v.remove(k.Subject, k.Version)
	at, _ := slices.BinarySearchFunc(v.subjects[k.Subject], k.Version, compareVersion)
	v.subjects[k.Subject] = slices.Insert(v.subjects[k.Subject], at, one)
	id := idIn{context, one.ID}
	if v.ids[id] == nil {
		v.ids[id] = map[string]int{}
	}
	v.ids[id][k.Subject] = k.Version
	one.sum = new(one.hash())
	v.hashes[hashIn{context, one.hash()}] = one.ID
	v.maxIDs[context] = max(v.maxIDs[context], one.ID)
	for _, to := range one.referred() {
		if v.referring[to] == nil {
			v.referring[to] = map[*version]bool{}
		}
		v.referring[to][one] = true
	}
	return nil
}

func compareVersion(v *version, number int) int { return v.Version - number }

// remove permanently removes the version with the given number of the subject name from the registry state and its indexes.
func (v *view) remove(name string, number int) {
	all := v.subjects[name]
	at, found := slices.BinarySearchFunc(all, number, compareVersion)
	if !found {
		return
	}
	id := idIn{all[at].in().context, all[at].ID}
	if v.ids[id][name] == number {
		delete(v.ids[id], name)
	}
	if len(v.ids[id]) == 0 {
		delete(v.ids, id)
	}
	for _, to := range all[at].referred() {
		delete(v.referring[to], all[at])
		if len(v.referring[to]) == 0 {
			delete(v.referring, to)
		}
	}
	v.subjects[name] = slices.Delete(all, at, at+1)
	if len(v.subjects[name]) == 0 {
		delete(v.subjects, name)
	}
}

// clear removes the soft-deleted versions of a subject, or of all subjects in a context.
func (v *view) clear(of subject) {
	for _, name := range v.names(of.covers, withDeleted) {
		for _, one := range slices.Clone(v.subjects[name]) {
			if one.isDeleted() {
				v.remove(name, one.Version)
			}
		}
	}
}

// Values for the parameter deleted, which selects whether soft-deleted versions count.
const (
	withDeleted    = true
	withoutDeleted = false
)

// names returns the sorted names of the subjects that wanted accepts. Subjects whose versions are all soft-deleted are
// included only if deleted is set.
func (v *view) names(wanted func(subject) bool, deleted bool) []string {
	all := slices.Sorted(maps.Keys(v.subjects))
	return slices.DeleteFunc(all, func(name string) bool {
		return !wanted(parseSubject(name)) || !deleted && v.latest(name) == nil
	})
}

// has reports whether the subject s has any version or, if s is a context, whether any subject in it does. Soft-deleted
// versions count only if deleted is set.
func (v *view) has(s subject, deleted bool) bool {
	if s.name != "" {
		return len(v.subjects[s.String()]) > 0 && (deleted || v.latest(s.String()) != nil)
	}
	return len(v.names(s.covers, deleted)) > 0
}

// latest returns the newest version of a subject that is not deleted, or nil.
func (v *view) latest(name string) *version {
	for _, one := range slices.Backward(v.subjects[name]) {
		if !one.isDeleted() {
			return one
		}
	}
	return nil
}

// latestVersion is the version number that requests the newest version.
const latestVersion = -1

// version returns the version of a subject with the given number, which may be latestVersion, or nil. A soft-deleted
// version is returned only if deleted is set and the number is explicit.
func (v *view) version(name string, number int, deleted bool) *version {
	if number == latestVersion {
		return v.latest(name)
	}
	all := v.subjects[name]
	at, found := slices.BinarySearchFunc(all, number, compareVersion)
	if !found || all[at].isDeleted() && !deleted {
		return nil
	}
	return all[at]
}

// byID returns a version with the given id in a context, or nil. If several subjects have the id, it uses the first in
// alphabetical order.
func (v *view) byID(context string, id int) *version {
	with := v.ids[idIn{context, id}]
	if len(with) == 0 {
		return nil
	}
	name := slices.Min(slices.Collect(maps.Keys(with)))
	return v.version(name, with[name], withDeleted)
}

// anyWithID returns, in constant time, a version of any subject with the given schema id in a context, or nil.
func (v *view) anyWithID(context string, id int) *version {
	for name, number := range v.ids[idIn{context, id}] {
		return v.version(name, number, withDeleted)
	}
	return nil
}

// everywhere returns the subjects that s can refer to: s itself and, if s is in the default context, the same name in
// every other context.
func (v *view) everywhere(s subject) []subject {
	all := []subject{s}
	if s.context == defaultContext {
		for _, context := range slices.Sorted(maps.Keys(v.contexts)) {
			all = append(all, subject{context, s.name})
		}
	}
	return all
}

// referrers returns, in any order, the schema versions that have a reference to the version to. Soft-deleted versions
// are included only if deleted is set.
func (v *view) referrers(to *version, deleted bool) (all []*version) {
	for one := range v.referring[place{to.Subject, to.Version}] {
		if deleted || !one.isDeleted() {
			all = append(all, one)
		}
	}
	return all
}

// referred returns the subjects and versions that v references.
func (v *version) referred() (all []place) {
	for _, r := range v.References {
		all = append(all, place{v.in().within(r.Subject).String(), int(r.Version)})
	}
	return all
}
