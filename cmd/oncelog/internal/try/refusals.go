package try

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/protocol/event"
)

// maxRefusals is how often the broker must refuse an essential request in the same way to end the baseline run. After the first
// time, a client may still fall back to another version.
const maxRefusals = 3

// essentialAPIs lists the requests without which a program cannot read, write or commit. It may well go on without others, such
// as CreateTopics.
var essentialAPIs = []kmsg.Key{
	kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat,
	kmsg.InitProducerID,
}

// settingErrors lists the errors that last until a setting of the client is changed.
var settingErrors = []error{kerr.InvalidSessionTimeout, kerr.InvalidTransactionTimeout, kerr.UnsupportedAssignor}

// refusals tracks the requests of the baseline run that the broker has refused, and that no retry can cure.
type refusals struct {
	read      uint64         // the number of the last event that was checked
	counts    map[string]int // by description
	essential string         // describes the last refusal of one of essentialAPIs
}

// describeRefusal returns the reason and the remedy if e is a refusal that no retry can cure, and otherwise "".
func describeRefusal(e *event.Event) string {
	switch {
	case e.Kind != event.Refused:
	case e.Action == "version":
		return story.InLine(e.Reason) + ". Upgrade the client library, or set it to a newer version of Kafka"
	case slices.Contains(settingErrors, kerr.ErrorForCode(e.Code)):
		reason := strings.TrimRight(e.CodeName()+": "+story.InLine(e.Reason), ":. ")
		return fmt.Sprintf("%s got %s. Change that setting of the client", kmsg.NameForKey(e.API), reason)
	}
	return ""
}

// checkRefusals reports each new kind of refusal in the baseline run at once. It returns an error if the program keeps repeating
// an essential request that is refused.
func (t *trial) checkRefusals() error {
	r := &t.baseline.refusals
	for t.learned == nil && r.read < t.cluster.events.Last() {
		events := make([]event.Event, 64)
		n, _ := t.cluster.events.Read(r.read, events)
		for i := range events[:n] {
			r.read = events[i].N
			if text := r.add(&events[i]); r.counts[text] == 1 && t.baseline.advise != nil {
				t.baseline.advise("The broker has refused a request: " + text + ".")
			}
		}
	}
	if r.counts[r.essential] >= maxRefusals {
		return &programError{r.String()}
	}
	return nil
}

// add counts e if it is a refusal, and returns its description.
func (r *refusals) add(e *event.Event) string {
	text := describeRefusal(e)
	if text == "" {
		return ""
	}
	if r.counts == nil {
		r.counts = map[string]int{}
	}
	r.counts[text]++
	if slices.Contains(essentialAPIs, kmsg.Key(e.API)) {
		r.essential = text
	}
	return text
}

// String explains why the program cannot do its work. It requires r.essential.
func (r *refusals) String() string { return "the broker refused a request: " + r.essential }
