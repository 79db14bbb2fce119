package traffic

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// WaitClientID is the client ID of waits. The proxy adds a Report to its FindCoordinator responses.
const WaitClientID = "oncelog-wait"

// A State is the progress of a commit request, as its client sees it.
type State string

// The states of a request. A Report contains only the first four.
const (
	Held      State = "held"      // a Write has not reached the broker yet
	Waiting   State = "waiting"   // there is no response yet
	Failed    State = "failed"    // the connection has ended, or a rule has responded with an error
	Late      State = "late"      // a successful response was delayed, so the client may have given up before
	Rejected  State = "rejected"  // the broker itself has responded with an error
	Succeeded State = "succeeded" // a successful response was sent to the client
)

// An Unconfirmed is a commit that the broker may have stored, although its client may not know that, or a Write.
type Unconfirmed struct {
	First  int64         `json:"first"` // the number of its first request; the other fields describe the last retry
	API    string        `json:"api"`
	Client string        `json:"client"`
	Topic  string        `json:"topic"`  // of the offsets; "" if it is unknown
	Member bool          `json:"member"` // the client is a member of the group
	Rule   Rule          `json:"rule"`
	State  State         `json:"state"`
	Idle   time.Duration `json:"idle"` // since the state changed, or the producer last took a step toward a retry
	Due    time.Duration `json:"due"`  // until a Held request goes on

	// AnyGroup marks a transaction without known offsets in the Report of a group, to which it may be unrelated.
	AnyGroup bool `json:"anyGroup"`
}

// A Rule identifies a fault rule. It is zero for a request that no rule has hit.
type Rule struct {
	ID  string `json:"id"`
	Act string `json:"act"`
}

// A Report lists the unconfirmed commits of a group or a transactional ID, oldest first.
type Report struct {
	Last    int64         `json:"last"` // the number of the newest request of any client
	Commits []Unconfirmed `json:"commits"`
}

// A Subject is either a group or a transactional ID.
type Subject struct{ Group, TransactionalID string }

// Report returns the unconfirmed commits of a subject. A Write counts for every group. So does a transaction without known
// offsets, until the rule that has hit it is removed: its offsets may have been sent before the first rule was added.
func (t *Tracker) Report(of Subject) Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pruneLocked()
	report := Report{Last: t.last}
	if of.Group != "" {
		report.Commits = t.copiedWritesLocked()
	}
	listed, now := map[Unconfirmed]bool{}, time.Now()
	for key, e := range t.entries {
		list := func(a *Attempt, first int64, state State) {
			anyGroup := of.Group != "" && a.anyGroup && !e.retired && (e.rule != Rule{} || state == Failed)
			u := Unconfirmed{
				First: first, API: a.API.Name(), Client: a.Client, Topic: key.Topic, Member: a.Member,
				Rule: e.rule, State: state, Idle: now.Sub(a.changed), AnyGroup: anyGroup,
			}
			if (key.Subject == of || anyGroup) && !listed[u] {
				listed[u] = true
				report.Commits = append(report.Commits, u)
			}
		}
		if e.forwarded > 0 && e.latest.state != Late {
			list(e.latest, e.first, e.latest.state)
		}
		if e.late != nil {
			list(e.late, e.lateFirst, Late)
		}
	}
	slices.SortFunc(report.Commits, func(a, b Unconfirmed) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Topic, b.Topic))
	})
	return report
}

// tag is the number of the tagged field that carries a Report. Kafka numbers its own fields from 0.
const tag = 20303

// Write stores r in a tagged field.
func (r Report) Write(tags *kmsg.Tags) {
	encoded, _ := json.Marshal(r) // this type always encodes
	tags.Set(tag, encoded)
}

// Read returns the Report in the tagged fields. It is empty if the response has not passed a fault proxy.
func Read(tags *kmsg.Tags) (r Report, err error) {
	tags.Each(func(key uint32, encoded []byte) {
		if key == tag {
			err = json.Unmarshal(encoded, &r)
		}
	})
	return r, err
}
