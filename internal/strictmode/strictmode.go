// Package strictmode has what the programs that start brokers share about the strict mode: how it is turned on, and where its
// guide is. The mode itself is in package broker.
package strictmode

import (
	"fmt"
	"os"
	"strings"

	"github.com/oncelog/oncelog/internal/manual"
)

const (
	// Setting is the broker setting that turns the mode on.
	Setting = "oncelog.strict"
	// Variable is the environment variable that gives Setting its default.
	Variable = "ONCELOG_STRICT"
	// RuleClientID is the client id of the requests that make a broker's coordinators ready; see package unready.
	RuleClientID = "oncelog-fault-rule"

	// Guide is the address of the guide to the mode.
	Guide = manual.URL + "guides/strict.md"
)

// ApplyVariable sets Setting in properties if the environment variable turns the mode on, unless properties has that setting.
// It returns an error if the variable has another value than 1, true, 0, false or the empty string.
func ApplyVariable(properties map[string]string) error {
	if _, isSet := properties[Setting]; isSet {
		return nil
	}
	switch value := os.Getenv(Variable); strings.ToLower(strings.TrimSpace(value)) {
	case "1", "true":
		properties[Setting] = "true"
	case "", "0", "false":
	default:
		return fmt.Errorf("%s must be 1 or 0, not %q", Variable, value)
	}
	return nil
}

// IsOn reports whether a broker with these properties runs in the strict mode.
func IsOn(properties map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(properties[Setting]), "true")
}
