package explain_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

func TestATimeoutHasNoWarningIfARuleHasDismissedItsMember(t *testing.T) {
	dismissal := func(member string) event.Event {
		return event.Event{Kind: event.Fault, Code: kerr.UnknownMemberID.Code, Member: member}
	}
	for name, c := range map[string]struct {
		before []event.Event
		after  time.Duration
		warns  bool
	}{
		"dismissed":       {[]event.Event{dismissal("a")}, 45 * time.Second, false},
		"another member":  {[]event.Event{dismissal("b")}, 45 * time.Second, true},
		"committed since": {[]event.Event{dismissal("a"), {Kind: event.Commit, Member: "a"}}, 45 * time.Second, true},
		"long ago":        {[]event.Event{dismissal("a")}, 2 * time.Minute, true},
	} {
		var warner explain.Warner
		for _, e := range c.before {
			warner.Warning(&e)
		}
		timeout := event.Event{Kind: event.Group, Action: event.Expire, Member: "a", At: int64(c.after)}
		if cause, _ := warner.Warning(&timeout); (cause != "") != c.warns {
			t.Errorf("%s: the warning is %q", name, cause)
		}
	}
}
