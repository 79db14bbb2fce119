// Package phrase formats the phrases that the messages of several packages share: a shortened list, a name that does not exist,
// and wrapped text.
package phrase

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/spelling"
)

// FirstOf joins at most limit names with commas, and counts the others: "a, b and 3 more".
func FirstOf(names []string, limit int) string {
	return AndMore(strings.Join(names[:min(len(names), limit)], ", "), len(names)-limit)
}

// AndMore appends "and N more" to a list of names if more is positive.
func AndMore(list string, more int) string {
	if more <= 0 {
		return list
	}
	return fmt.Sprintf("%s and %d more", list, more)
}

// NoSuch returns the message that a name of some kind, such as a topic, does not exist. It ends with the result of [DidYouMean].
// For a group, it also suggests a name with a prefix or a suffix, which frameworks add.
func NoSuch(kind, name string, known []string) string {
	suggestion := DidYouMean(name, known)
	extends := func(other string) bool {
		return other != name && (strings.HasPrefix(other, name) || strings.HasSuffix(other, name))
	}
	if i := slices.IndexFunc(known, extends); suggestion == "" && kind == "group" && name != "" && i >= 0 {
		suggestion = "; did you mean " + known[i] + "?"
	}
	return fmt.Sprintf("%s %s does not exist%s", kind, name, suggestion)
}

// DidYouMean returns "; did you mean X?" with the other known name that is nearest to name, or "" if none is near.
func DidYouMean(name string, known []string) string {
	others := slices.DeleteFunc(slices.Clone(known), func(other string) bool { return other == name })
	if meant := spelling.Nearest(name, slices.Values(others)); meant != "" {
		return "; did you mean " + meant + "?"
	}
	return ""
}
