package await

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A confirmation is a wait for the clients of a group or a transactional ID to learn that their commits have succeeded.
type confirmation struct {
	*Cluster
	subject traffic.Subject
	topics  []string // of a group

	retry time.Duration // traffic.RetryTime, or less if the timeout is short; it begins again when a producer aborts or restarts
	last  int64         // the number of the newest request at the first poll, or -1; later commits do not count, but retries do
	open  []traffic.Unconfirmed
}

// awaitCommits waits until the commits that the broker has stored have had a successful response,
// which a fault can prevent, or until their clients have had the time to repeat them.
//
// It covers only the commits that had begun at its first poll, so a client that commits all the
// time cannot prolong it.
func (c *Cluster) awaitCommits(ctx context.Context, subject traffic.Subject, topics []string) (*confirmation, error) {
	w := &confirmation{Cluster: c, subject: subject, topics: topics, retry: min(traffic.RetryTime, timeLeft(ctx)/2), last: -1}
	return w, c.until(ctx, w.done, w.missing)
}

func timeWasOver(context.Context) string { return "the time was over" }

// note calls Note for the commits that are unconfirmed after a successful wait. A correct service
// may ignore a commit that has failed.
//
// A client that still waits for its response fails the wait instead, because the test has not seen
// how it reacts.
func (w *confirmation) note() {
	for _, text := range w.texts() {
		w.notef("%s", text)
	}
}

func (w *confirmation) missing(context.Context) string {
	return cmp.Or(strings.Join(w.texts(), "; "), "the time was over before the last commit could be checked")
}

// texts describes the first few unconfirmed commits.
func (w *confirmation) texts() (texts []string) {
	for _, u := range w.open {
		if text := w.text(u); len(texts) < maxNamed && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

func (w *confirmation) done(ctx context.Context) (bool, error) {
	report, err := w.report(ctx)
	if err != nil {
		return false, err
	}
	if w.last < 0 {
		w.last = report.Last
	}
	w.open = slices.DeleteFunc(report.Commits, func(u traffic.Unconfirmed) bool {
		return u.First > w.last || u.Topic != "" && !slices.Contains(w.topics, u.Topic)
	})
	if ofMember := func(u traffic.Unconfirmed) bool { return u.Member }; slices.ContainsFunc(w.open, ofMember) {
		group, err := progress.Describe(ctx, w.Client, w.subject.Group)
		if err != nil {
			return false, err
		}
		if len(group.Members) == 0 { // not by member ID, which changes when a client joins again
			w.open = slices.DeleteFunc(w.open, ofMember)
		}
	}
	return !slices.ContainsFunc(w.open, func(u traffic.Unconfirmed) bool {
		if u.AnyGroup {
			return false
		}
		return u.State == traffic.Waiting || u.State == traffic.Failed && u.Idle < w.retry ||
			u.State == traffic.Held && u.Due < timeLeft(ctx)
	}), nil
}

// report returns the unconfirmed commits, from w.Faults or else from a fault proxy between the client and the brokers.
func (w *confirmation) report(ctx context.Context) (traffic.Report, error) {
	if w.Faults != nil {
		return traffic.Of(w.Faults).Report(w.subject), nil
	}
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorKeys = []string{w.subject.Group}
	if id := w.subject.TransactionalID; id != "" {
		request.CoordinatorType, request.CoordinatorKeys = 1, []string{id}
	}
	response, err := request.RequestWith(ctx, w.Client)
	if err != nil {
		return traffic.Report{}, err
	}
	if len(response.Coordinators) != 1 {
		return traffic.Report{}, fmt.Errorf("the broker has named %d coordinators instead of 1", len(response.Coordinators))
	}
	if err := kerr.ErrorForCode(response.Coordinators[0].ErrorCode); err != nil {
		return traffic.Report{}, err
	}
	return traffic.Read(&response.Coordinators[0].UnknownTags)
}

// text describes a commit that is unconfirmed at the end of the wait.
func (w *confirmation) text(u traffic.Unconfirmed) string {
	request := fmt.Sprintf("its %s request", u.API)
	if w.subject.Group != "" && !u.AnyGroup {
		request += " for group " + w.subject.Group
	}
	if u.Rule.ID != "" {
		request += fmt.Sprintf(", which rule %s (%s) has hit", u.Rule.ID, u.Rule.Act)
	}
	const unchecked = "If it does its work again later, the test does not see that"
	advice := ""
	if w.subject.Group != "" {
		advice = ": write one more input record, and wait again"
	}
	if u.AnyGroup {
		return fmt.Sprintf("client %s may not know the outcome of %s. The wait has seen no offsets of %s in that transaction, "+
			"and has not waited for it. If it belongs to your service, wait for the transaction too", u.Client, request, w.subject.Group)
	}
	switch u.State {
	case traffic.Held:
		return fmt.Sprintf("rule %s (%s) still holds a Produce request of client %s. If that stores duplicates, the test does not see them",
			u.Rule.ID, u.Rule.Act, u.Client)
	case traffic.Waiting:
		return fmt.Sprintf("client %s is still waiting for the response to %s. The test does not see how it reacts: "+
			"give the client a shorter timeout than the wait", u.Client, request)
	case traffic.Late:
		return fmt.Sprintf("client %s may have given up before it got the late response to %s. %s%s", u.Client, request, unchecked, advice)
	}
	return fmt.Sprintf("client %s has seen a failure of %s, and has not repeated it with success. %s%s", u.Client, request, unchecked, advice)
}
