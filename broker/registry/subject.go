package registry

import (
	"strings"
	"unicode"
)

// A qualified name is :.context:subject. Without a context, a subject is in the default one. Source: QualifiedSubject.
const (
	defaultContext = "."
	globalContext  = ".__GLOBAL" // its config and mode apply to all contexts that have none
	anyContext     = ":*:"
)

// A subject is a name with its context.
type subject struct {
	context string // such as .staging
	name    string // empty for the whole context
}

// parseSubject parses a qualified name, :.context:subject. A name without a context is in the default context.
func parseSubject(text string) subject {
	if rest, ok := strings.CutPrefix(text, anyContext); ok {
		return subject{"*", rest}
	}
	if !strings.HasPrefix(text, ":.") {
		return subject{defaultContext, text}
	}
	context, name, _ := strings.Cut(text[1:], ":")
	return subject{context, name}
}

func (s subject) String() string { return s.prefix() + s.name }

// prefix returns the qualifier of the subject's context, such as ":.staging:", or "" for the default context.
func (s subject) prefix() string {
	if s.context == defaultContext {
		return ""
	}
	return ":" + s.context + ":"
}

// within parses name as a subject relative to s: a name without a context is placed in the context of s.
func (s subject) within(name string) subject {
	other := parseSubject(name)
	if other.context == defaultContext {
		other.context = s.context
	}
	return other
}

// covers reports whether other is s itself or, if s is a context, a subject in it. The default and global contexts
// cover all subjects.
func (s subject) covers(other subject) bool {
	everywhere := s.context == defaultContext || s.context == globalContext
	return s == other || s.name == "" && (everywhere || s.context == other.context)
}

// Values for the parameter onlySettings of subject.isValid.
const (
	forSettings = true
	forSchemas  = false
)

// isValid reports whether schemas may be registered under this name or, if onlySettings is set, whether settings may
// be. The global context allows only settings.
func (s subject) isValid(onlySettings bool) bool {
	switch {
	case strings.ContainsFunc(s.String(), unicode.IsControl), s.name == "__GLOBAL", s.name == "__EMPTY":
		return false
	}
	return onlySettings || s.context != globalContext
}
