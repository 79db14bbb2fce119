package jsonschema

import "strings"

// messages are the registry's messages. A kind of change uses the first entry whose key is a substring of its name.
var messages = [...][2]string{
	{"TOO_COMPLEX", "The {reader} schema and the {writer} schema have too many parts to compare them"},
	{"ADDED_TO_OPEN", "The {reader} schema has an open content model and has a property or item at path '{path}' " +
		"which is missing in the {writer} schema"},
	{"ADDED_TO_UNOPEN", "The {reader} schema has an unopen content model and has a required property at path '{path}' " +
		"which is missing in the {writer} schema"},
	{"REMOVED_FROM_CLOSED", "The {reader} has a closed content model and is missing a property or item present at path '{path}' " +
		"in the {writer} schema"},
	{"REMOVED_NOT_COVERED", "A property or item is missing in the {reader} schema but present at path '{path}' " +
		"in the {writer} schema and is not covered by its partially open content model"},
	{"ADDED_NOT_COVERED", "The {reader} schema has a property or item at path '{path}' which is missing in the {writer} schema " +
		"and is not covered by its partially open content model"},
	{"_ADDED", "The keyword at path '{path}' in the {reader} schema is not present in the {writer} schema"},
	{"_REMOVED", "The keyword at path '{path}' in the {reader} schema is not present in the {writer} schema"},
	{"_INCREASED", "The value at path '{path}' in the {reader} schema is more than its value in the {writer} schema"},
	{"_EXPANDED", "The value at path '{path}' in the {reader} schema is more than its value in the {writer} schema"},
	{"_DECREASED", "The value at path '{path}' in the {reader} schema is less than its value in the {writer} schema"},
	{"_EXTENDED", "An array or combined type at path '{path}' has more elements in the {reader} schema than the {writer} schema"},
	{"SUM_TYPE_NARROWED",
		"An array or combined type at path '{path}' has fewer elements in the {reader} schema than the {writer} schema"},
	{"TYPE_NARROWED", "A type at path '{path}' is different between the {reader} schema and the {writer} schema"},
	{"_NARROWED", "An array or combined type at path '{path}' has fewer elements in the {reader} schema than the {writer} schema"},
	{"PATTERN_", "The value at path '{path}' is different between the {reader} and {writer} schema"},
	{"MULTIPLE_OF_", "The value at path '{path}' is different between the {reader} and {writer} schema"},
	{"DEPENDENCY_", "The value at path '{path}' is different between the {reader} and {writer} schema"},
	{"", "A type at path '{path}' is different between the {reader} schema and the {writer} schema"},
}

// message returns the registry's message template for a kind of change.
func message(kind string) string {
	for _, one := range messages {
		if kind != "SCHEMA_ADDED" && strings.Contains(kind, one[0]) {
			return `{errorType:"{type}", description:"` + one[1] + `'}`
		}
	}
	return `{errorType:"{type}", description:"'}`
}
