// Package checkers has the client ids of oncelog conformance and oncelog verify, and recognizes the names that they choose. Both
// commands check a broker by making mistakes on purpose, so the reports for applications leave these out.
package checkers

import (
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// The client ids. Suite and Verify also stand for their commands.
const (
	Suite       = "oncelog-conformance"
	SuiteClient = "oncelog-conformance-client" // of the suite's kgo clients, which choose their own requests
	Verify      = "oncelog-verify"
)

// VerifyWorker returns the client id of a member of verify's share group, whose session has a name such as "share-3/0".
func VerifyWorker(session string) string { return Verify + "/" + session }

// suitePrefix matches the run, the case and the attempt, with which each name of the suite begins.
const suitePrefix = `oncelog-[0-9a-f]{8}-[a-z0-9-]+-\d+-`

var (
	quotaClient  = lazy.Regexp(`^` + suitePrefix + `client\d+$`)
	verifyWorker = lazy.Regexp(`^` + Verify + `/[a-z-]+(-\d+)?/\d+$`)
	suiteName    = lazy.Regexp(`^(dlq\.)?` + suitePrefix + `([a-z]+\d+(-orders)?|[abgh])$`) // a case for prefixes adds the suffix; sequences use letters
	verifyName   = lazy.Regexp(`^(dlq\.)?` + Verify + `-[0-9a-f]{1,16}(-[a-z0-9-]+)?$`)     // with the seed
)

// OfClient returns Suite or Verify if that command uses the client id, and otherwise "".
func OfClient(id string) string {
	switch {
	case !strings.HasPrefix(id, "oncelog-"):
		return ""
	case id == Suite, id == SuiteClient, quotaClient().MatchString(id):
		return Suite
	case id == Verify, verifyWorker().MatchString(id):
		return Verify
	}
	return ""
}

// OfName returns Suite or Verify if that command gives such a name to a topic, a group or a transactional id, and otherwise "".
func OfName(name string) string {
	switch {
	case !strings.Contains(name, "oncelog-"):
		return ""
	case verifyName().MatchString(name):
		return Verify
	case suiteName().MatchString(name):
		return Suite
	}
	return ""
}

// IsSuiteUser reports whether a principal, such as User:alice, is a user that the suite has created.
func IsSuiteUser(principal string) bool {
	name, isUser := strings.CutPrefix(principal, "User:")
	return isUser && OfName(name) == Suite
}

// IsOfCase reports whether the suite has chosen a name for one of the cases below an id, such as produce/codec.
func IsOfCase(name, id string) bool {
	return OfName(name) == Suite && strings.HasPrefix(name[len("oncelog-01234567-"):], strings.ReplaceAll(id, "/", "-")+"-")
}
