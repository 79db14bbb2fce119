package admin

import (
	"strings"
	"testing"
)

func TestPermissionsAreSpelledOut(t *testing.T) {
	for args, want := range map[string]string{
		"alice read table:a":     "a resource must be topic:NAME",
		"alice fly topic:a":      "a topic has the operations all, read, write",
		"alice write group:a":    "a group has the operations all, read, delete",
		"alice read topic:":      "the name of the resource is empty",
		"alice alter cluster:me": "kafka-cluster",
	} {
		if _, err := new(aclFlags).rules(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}
