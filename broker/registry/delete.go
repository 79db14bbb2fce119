package registry

import "slices"

// deleteVersion handles the deletion of one version of a subject, and returns the version number and the records to
// store. It fails if other schemas refer to the version. A version is soft-deleted first: records with its id can still
// be read, and the schema can be registered again. Only then can it be deleted with permanent=true.

func deleteVersion(v *view, r *request) (any, []change, error) {
	s := r.subject()
	number, err := r.version()
	if err != nil {
		return nil, nil, err
	}
	permanent := r.is("permanent")
	old := v.version(s.String(), number, withDeleted)
	switch {
	case old == nil && !v.has(s, withDeleted):
		return nil, nil, errNoSubject(s)
	case old == nil:
		return nil, nil, errNoVersion(number)
	case old.isDeleted() && !permanent:
		return nil, nil, fail(codeSchemaVersionSoftDeleted,
			"Subject '%s' Version %d was soft deleted.Set permanent=true to delete permanently", s, old.Version)
	}
	if err := v.checkWritable(s); err != nil {
		return nil, nil, err
	}
	if len(v.referrers(old, permanent)) > 0 {
		return nil, nil, errReferenced(old)
	}
	if permanent && !old.isDeleted() {
		return nil, nil, fail(codeSchemaVersionNotSoftDeleted,
			"Subject '%s' Version %d was not deleted first before being permanently deleted", s, old.Version)
	}
	if !permanent {
		deleted := *old
		deleted.Deleted = new(true)
		deleted.Time = 0
		return old.Version, []change{putVersion(&deleted)}, nil
	}
	changes := []change{dropVersion(old)}
	if len(v.subjects[s.String()]) == 1 {
		changes = append(changes, v.dropSettings(s)...)
	}
	return old.Version, changes, nil
}

// dropSettings returns the tombstones for the mode and config of a subject that is permanently deleted.
func (v *view) dropSettings(s subject) (changes []change) {
	if v.modes[s.String()] != "" {
		changes = append(changes, dropSetting(modeKey, s))
	}
	if v.configs[s.String()] != nil {
		changes = append(changes, dropSetting(configKey, s))
	}
	return changes
}

func deleteSubject(v *view, r *request) (any, []change, error) {
	s := r.subject()
	permanent := r.is("permanent")
	if !v.has(s, withDeleted) {
		return nil, nil, errNoSubject(s)
	}
	if !permanent && !v.has(s, withoutDeleted) {
		return nil, nil, fail(codeSubjectSoftDeleted, "Subject '%s' was soft deleted.Set permanent=true to delete permanently", s)
	}
	if err := v.checkWritable(s); err != nil {
		return nil, nil, err
	}
	all := v.living(s)
	if permanent {
		all = v.subjects[s.String()]
	}
	numbers := []int{}
	last := 0 // a context has no versions itself
	var changes []change
	for _, old := range all {
		byOthers := slices.ContainsFunc(v.referrers(old, permanent), func(by *version) bool { return by.Subject != old.Subject })
		if byOthers {
			return nil, nil, errReferenced(old)
		}
		if permanent && !old.isDeleted() {
			return nil, nil, fail(codeSubjectNotSoftDeleted, "Subject '%s' was not deleted first before being permanently deleted", s)
		}
		last = old.Version
		numbers = append(numbers, last)
		changes = append(changes, dropVersion(old))
	}
	if permanent {
		slices.Reverse(changes) // a version can refer to an earlier one
		return numbers, append(changes, v.dropSettings(s)...), nil
	}
	upTo := mark{Subject: s.String(), Version: last}
	return numbers, []change{{key{Type: deleteSubjectKey, Subject: s.String()}, upTo}}, nil
}

func deleteContext(v *view, r *request) (any, []change, error) {
	s := contextNamed(r.path["subject"])
	if v.has(s, withDeleted) {
		return nil, nil, fail(codeContextNotEmpty, "The specified context '%s' is not empty.", s)
	}
	return nil, []change{{key: key{Type: contextKey, Tenant: defaultTenant, Context: s.context}}}, nil
}
