package registry

import (
	"maps"
	"slices"
	"strings"
)

// The modes determine what can be written to a subject. Source: Mode.
const (
	readWrite        = "READWRITE"
	readOnly         = "READONLY"
	readOnlyOverride = "READONLY_OVERRIDE" // an older name for READONLY in the global context
	importMode       = "IMPORT"            // clients choose the ids, and compatibility is not checked
	forwardMode      = "FORWARD"           // the same, for the copy that another registry writes
)

var modes = []string{readWrite, readOnly, readOnlyOverride, importMode, forwardMode}

// modeOf returns the mode that was set for exactly this subject or context, or "". The top level and the global context
// default to READWRITE.
func (v *view) modeOf(s subject) string {
	if mode := v.modes[s.String()]; mode != "" {
		return mode
	}
	if s.String() == "" || s.context == globalContext {
		return readWrite
	}
	return ""
}

// modeFor returns the effective mode of a subject: its own, otherwise its context's, otherwise the global one, otherwise READWRITE.
func (v *view) modeFor(s subject) string {
	for _, scope := range s.scopes() {
		if mode := v.modes[scope]; mode != "" {
			return mode
		}
	}
	return readWrite
}

// imports reports whether the subject's effective mode is IMPORT or FORWARD, in which clients copy schemas from another registry.
func (v *view) imports(s subject) bool {
	mode := v.modeFor(s)
	return mode == importMode || mode == forwardMode
}

func (v *view) checkWritable(s subject) error {
	if mode := v.modeFor(s); mode == readOnly || mode == readOnlyOverride {
		return fail(codeOperationNotPermitted, "Subject %s in context %s is in read-only mode", s, s.prefix())
	}
	return nil
}

// checkMode returns an error if the subject's mode forbids registering a schema. id is the schema id that the client
// requests, or 0 for any.
func (v *view) checkMode(s subject, id int) error {
	if err := v.checkWritable(s); err != nil {
		return err
	}
	if id > 0 && !v.imports(s) {
		return fail(codeOperationNotPermitted, "Subject %s in context %s is not in import mode", s, s.prefix())
	}
	if id == 0 && v.modeFor(s) != readWrite {
		return fail(codeOperationNotPermitted, "Subject %s in context %s is not in read-write mode", s, s.prefix())
	}
	return nil
}

// A modeBody is the JSON body of requests and responses about a mode.
type modeBody struct {
	Mode string `json:"mode,omitempty"`
}

func getMode(v *view, r *request) (any, []change, error) {
	s := r.subject()
	mode := v.modeOf(s)
	if r.is("defaultToGlobal") {
		mode = v.modeFor(s)
	}
	if mode == "" {
		return nil, nil, fail(codeSubjectLevelModeNotConfigured, "Subject '%s' does not have subject-level mode configured", s)
	}
	return modeBody{mode}, nil, nil
}

func putModeOf(v *view, r *request) (any, []change, error) {
	s := r.subject()
	var sent modeBody
	if err := r.decode(&sent); err != nil {
		return nil, nil, err
	}
	if !s.isValid(forSettings) {
		return nil, nil, fail(codeInvalidSubject, "The specified subject '%s' is not a valid.", s)
	}
	mode := strings.ToUpper(sent.Mode)
	switch {
	case mode == "":
		return sent, []change{dropSetting(modeKey, s)}, nil
	case !slices.Contains(modes, mode):
		return nil, nil, errWrongMode
	case mode == forwardMode && s != subject{context: globalContext}:
		return nil, nil, errForwardSubject
	}
	var changes []change
	if mode == importMode && v.modeFor(s) != importMode && !r.is("force") {
		var err error
		if changes, err = v.emptied(s); err != nil {
			return nil, nil, err
		}
	}
	return sent, append(changes, putMode(s, mode)), nil
}

// emptied returns the changes that permanently delete the soft-deleted versions of a subject or context, so that
// imported schemas can use their ids. It fails if any version is not deleted or is still referenced.
func (v *view) emptied(s subject) (changes []change, err error) {
	if v.has(s, withoutDeleted) {
		return nil, fail(codeOperationNotPermitted, "Cannot import since found existing subjects")
	}
	for _, name := range v.names(s.covers, withDeleted) {
		for _, one := range v.subjects[name] {
			if len(v.referrers(one, withDeleted)) > 0 {
				return nil, errReferenced(one)
			}
			changes = append(changes, dropVersion(one))
		}
	}
	return append(changes, change{key{Type: clearSubjectKey, Subject: s.String()}, mark{Subject: s.String()}}), nil
}

func deleteMode(v *view, r *request) (any, []change, error) {
	s := r.subject()
	old := v.modeOf(s)
	if old == "" && !r.is("recursive") {
		return nil, nil, errNoSubject(s)
	}
	changes := []change{dropSetting(modeKey, s)}
	if r.is("recursive") && s.name == "" {
		for _, name := range slices.Sorted(maps.Keys(v.modes)) {
			if other := parseSubject(name); other.context == s.context && other != s {
				changes = append(changes, dropSetting(modeKey, other))
			}
		}
	}
	return modeBody{old}, changes, nil
}
