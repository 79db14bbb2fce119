package proxy

import (
	"cmp"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// commitAPIs lists the requests that a traffic.Tracker follows.
var commitAPIs = []kmsg.Key{
	kmsg.OffsetCommit, kmsg.ShareAcknowledge, kmsg.ShareFetch, kmsg.InitProducerID, kmsg.TxnOffsetCommit, kmsg.EndTxn,
}

// delayingActs lists the faults after which a successful response can arrive late.
var delayingActs = []fault.Act{fault.Delay, fault.Hold, fault.Reorder, fault.Pause, fault.SlowDisk}

// tracksCommit reports whether the tracker needs the request r. Any rule can affect a commit: it may delay an earlier
// response on the same connection, or kill the broker.
func (p *Proxy) tracksCommit(r protocol.Request) bool {
	if !slices.Contains(commitAPIs, kmsg.Key(r.Key)) {
		return false
	}
	return len(p.faults.List()) > 0 || p.mayWaitForBroker(r) || traffic.Of(p.faults).HasUnconfirmed()
}

// beginCommit passes the decoded request of e to the tracker. It returns nil unless that is a commit to be tracked.
func (p *Proxy) beginCommit(e *exchange, message kmsg.Request) *traffic.Attempt {
	if !p.tracksCommit(e.request) {
		return nil
	}
	tracker := traffic.Of(p.faults)
	r := traffic.Request{API: kmsg.Key(e.request.Key), Client: e.event.ClientID}
	r.TransactionalID = e.event.TransactionalID
	if len(e.event.Groups) > 0 {
		r.Group = e.event.Groups[0]
	}
	switch message := message.(type) {
	case *kmsg.OffsetCommitRequest:
		r.Member = message.MemberID != ""
	case *kmsg.EndTxnRequest:
		r.Abort = !message.Commit
	case *kmsg.ShareAcknowledgeRequest, *kmsg.ShareFetchRequest:
		// ShareFetch is a long poll, for whose response a wait must not wait without a reason.
		if !e.event.Acknowledges || r.API == kmsg.ShareFetch && e.hit == nil && len(tracker.Report(r.Subject).Commits) == 0 {
			return nil
		}
		r.Member = true
	}
	for _, part := range e.event.Parts {
		r.Partitions = append(r.Partitions, traffic.Partition{Topic: part.Topic, Index: part.Partition})
	}
	if e.hit != nil {
		r.Rule = traffic.Rule{ID: e.hit.RuleID, Act: string(e.hit.Act)}
		r.Delayed = slices.Contains(delayingActs, e.hit.Act)
		r.Member = r.Member && !removesMember(e.hit) // an empty group then does not show that the client has ended
	}
	return tracker.Begin(r)
}

// stall records for the waits that the fault of hit puts off the outcome of its request, until the caller calls end.
func (p *Proxy) stall(hit *fault.Hit) (end func()) { return p.stallRequest(&hit.Event, hit) }

// stallRequest is like stall, for any request e that the fault of hit affects.
func (p *Proxy) stallRequest(e *fault.Event, hit *fault.Hit) (end func()) {
	s := traffic.Stalled{Client: e.ClientID, API: kmsg.Key(e.Key), Groups: e.Groups, Rule: traffic.Rule{ID: hit.RuleID, Act: string(hit.Act)}}
	for _, part := range e.Parts {
		s.Topics = append(s.Topics, part.Topic)
	}
	s.Topics = slices.Compact(s.Topics)
	return traffic.Of(p.faults).Stall(s)
}

// indefinitely stands for the duration of a Hold rule without for=.
const indefinitely = 24 * time.Hour

// beginWrite passes the request of e to the tracker if it is a traffic.Write. If a rule will send it to the broker later,
// it returns a function to call once the broker has executed it, and otherwise nil.
func (p *Proxy) beginWrite(e *exchange) (executed func()) {
	if e.request.Key != keyProduce {
		return nil
	}
	w := writeOf(e.event)
	traffic.Of(p.faults).SeeWrite(w)
	if e.hit == nil {
		return nil
	}
	switch rule := e.hit.Rule; {
	case rule.Act == fault.Duplicate:
		w.Due, w.Copied, w.Repeated = w.Due.Add(rule.After), w.ProducerID < 0, w.ProducerID >= 0
	case rule.Act == fault.Hold, rule.Act == fault.Delay && rule.At != "response":
		w.Due = w.Due.Add(cmp.Or(rule.For, indefinitely))
	case rule.Act != fault.Reorder: // which ends with the retry
		return nil
	}
	w.Rule = traffic.Rule{ID: e.hit.RuleID, Act: string(e.hit.Act)}
	return traffic.Of(p.faults).HoldWrite(w)
}

// writeOf describes the Produce request e, which is due now.
func writeOf(e *fault.Event) traffic.Write {
	w := traffic.Write{Client: e.ClientID, Conn: e.Conn, ProducerID: e.ProducerID, Due: time.Now(), TransactionalID: e.TransactionalID}
	for _, part := range e.Parts {
		w.Topics = append(w.Topics, part.Topic)
	}
	w.Topics = slices.Compact(w.Topics)
	return w
}

// commitOutcome returns the outcome that the commit of e has once the broker's response frame has been passed on.
func (e *exchange) commitOutcome(frame []byte) traffic.State {
	if e.commit == nil || e.hit != nil && e.hit.Act == fault.Error {
		return traffic.Failed
	}
	switch response, err := decodeResponse(e.request, frame); {
	case err != nil:
		return traffic.Failed // the client cannot read it either
	case outcomeOf(response) == "ok":
		return traffic.Succeeded
	case slices.ContainsFunc(ErrorCodes(response), func(code string) bool { return slices.Contains(undecidedCodes, code) }):
		return traffic.Failed
	}
	return traffic.Rejected
}

// writeResponse sends the client the whole response frame of e. If that confirms an OffsetCommit, it first reports the success.
func (e *exchange) writeResponse(client io.Writer, frame []byte) error {
	if e.confirm != nil {
		if response, err := decodeResponse(e.request, frame); err == nil && outcomeOf(response) == "ok" {
			e.confirm()
		}
	}
	_, err := client.Write(frame)
	return err
}

// undecidedCodes are the codes in a failed response with which the broker may still have stored the commit, or a part of it.
var undecidedCodes = []string{"NONE", "REQUEST_TIMED_OUT", "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"}

// asksForCommits reports whether the response to r gets a traffic.Report.
func asksForCommits(r protocol.Request) bool {
	return r.Key == int16(kmsg.FindCoordinator) && r.ClientName() == traffic.WaitClientID
}

// reportCommits adds a traffic.Report to each coordinator that the broker has named. So it takes the permission to describe
// the group or the transactional ID.
func (p *Proxy) reportCommits(request *fault.Event, response *kmsg.FindCoordinatorResponse) {
	for i := range response.Coordinators {
		c := &response.Coordinators[i]
		switch {
		case c.ErrorCode != 0:
		case len(request.Groups) > 0:
			traffic.Of(p.faults).Report(traffic.Subject{Group: c.Key}).Write(&c.UnknownTags)
		case request.TransactionalID != "":
			traffic.Of(p.faults).Report(traffic.Subject{TransactionalID: c.Key}).Write(&c.UnknownTags)
		}
	}
}

// reportWrites adds a traffic.Report to each topic for which a rule holds Produce requests.
func (p *Proxy) reportWrites(r protocol.Request, response *kmsg.MetadataResponse) {
	if r.ClientName() != traffic.WaitClientID {
		return
	}
	for i, topic := range response.Topics {
		if topic.ErrorCode != 0 || topic.Topic == nil {
			continue
		}
		if report := traffic.Of(p.faults).HeldWrites(*topic.Topic); len(report.Commits) > 0 {
			report.Write(&response.Topics[i].UnknownTags)
		}
	}
}
