package schema

import (
	"fmt"
	"slices"
	"strings"
)

// A Level is a compatibility level: it specifies which versions of a schema must be able to read each other's records.
type Level string

// The levels, as the registry's API names them.
const (
	None               Level = "NONE"
	BackwardLatest     Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	ForwardLatest      Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	FullLatest         Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// Levels returns all compatibility levels.
func Levels() []Level {
	return []Level{None, BackwardLatest, BackwardTransitive, ForwardLatest, ForwardTransitive, FullLatest, FullTransitive}
}

// A Version is a schema that a subject already has.
type Version struct {
	Number int // 0 if it has none
	Schema *Schema
}

// otherKind is the registry's message for two schemas of different kinds, such as Avro and Protobuf.
const otherKind = "Incompatible because of different schema type"

// maxQuoted limits how much of an old schema a message quotes, in characters.
const maxQuoted = 10 * 1024

// Check returns the reasons why next, a new schema of a subject, violates the compatibility level, or nil if it is
// compatible. earlier lists the subject's versions from oldest to newest. The messages are those of the registry's
// verbose responses.
func Check(level Level, next *Schema, earlier []Version) []string {
	if level == None {
		return nil
	}
	direction, transitive := strings.CutSuffix(string(level), "_TRANSITIVE")
	for _, old := range slices.Backward(earlier) {
		messages := compare(direction, next, old)
		if len(messages) > 0 {
			return append(messages, fmt.Sprintf("{validateFields: 'false', compatibility: '%s'}", level))
		}
		if !transitive {
			break
		}
	}
	return nil
}

// compare returns the incompatibility messages for next against one earlier version. direction is BACKWARD, FORWARD or FULL.
func compare(direction string, next *Schema, old Version) (messages []string) {
	if next.Kind != old.Schema.Kind {
		return []string{otherKind}
	}
	if direction != string(BackwardLatest) {
		for _, found := range Backward(old.Schema, next) {
			messages = append(messages, found.Message("old", "new"))
		}
	}
	// In a full check, the registry quotes the old schema only if the new one cannot read it.
	quotes := direction == string(ForwardLatest) && len(messages) > 0
	if direction != string(ForwardLatest) {
		for _, found := range Backward(next, old.Schema) {
			messages = append(messages, found.Message("new", "old"))
			quotes = true
		}
	}
	if quotes {
		messages = append(messages, quote(old)...)
	}
	return messages
}

// quote returns the messages that identify an incompatible earlier version: its number and its possibly truncated text.
func quote(old Version) (messages []string) {
	if old.Number != 0 {
		messages = append(messages, fmt.Sprintf("{oldSchemaVersion: %d}", old.Number))
	}
	text := old.Schema.Canonical()
	if runes := []rune(text); len(runes) > maxQuoted {
		return append(messages, fmt.Sprintf("{oldSchema: <truncated> '%s...'}", string(runes[:maxQuoted])))
	}
	return append(messages, fmt.Sprintf("{oldSchema: '%s'}", text))
}
