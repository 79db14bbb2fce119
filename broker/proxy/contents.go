package proxy

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/commits"
	"github.com/oncelog/oncelog/broker/internal/logfetch"
)

// This file finds out whether a fault has met records or new offsets, for the note on a rule that has hit only idle requests.

const (
	// checkTime bounds how long a fault waits until the broker has said whether it has records for a Fetch.
	checkTime = 2 * time.Second
	// checkBytes limits the records in that response. It is the clients' default for one partition.
	checkBytes = 1 << 20
)

func (p *Proxy) seeContent(hit *fault.Hit, content commits.Content) {
	commits.Of(p.faults).Targets.SeeContent(commits.Rule{ID: hit.RuleID, Act: hit.Act.Name()}, content)
}

// needsRecords reports whether hit is pointless unless its request is a fetch that has records.
func needsRecords(hit *fault.Hit) bool {
	isIdleShareFetch := kmsg.Key(hit.Event.Key) == kmsg.ShareFetch && !hit.Event.Acknowledges
	return hit.Rule.Match.Topic != "" && !hit.Act.Apart() && (hit.Event.Key == keyFetch || isIdleShareFetch)
}

// seeRecords records whether a fetch that hit affects has selected records. delivered has the partitions with records.
func (p *Proxy) seeRecords(hit *fault.Hit, delivered []fault.Part) {
	if slices.ContainsFunc(delivered, func(part fault.Part) bool { return selects(hit, part) }) {
		p.seeContent(hit, commits.Work)
	} else {
		p.seeContent(hit, commits.NoRecords)
	}
}

// recordCheck returns a function that asks the broker whether it has selected records for a request whose response hit will not see.
// The caller must call it when the fault ends, and the end of the rule waits for that. It does nothing unless hit needs records.
func (s *session) recordCheck(hit *fault.Hit, request kmsg.Request) (check func()) {
	fetch, ok := request.(*kmsg.FetchRequest)
	switch {
	case !needsRecords(hit) || !commits.Of(s.p.faults).Targets.NeedsCheck(hit.RuleID):
		return func() {}
	case !ok, s.loggedIn && s.p.config.Login == nil: // a ShareFetch of the proxy's own would acquire the records
		s.p.seeContent(hit, commits.Unchecked)
		return func() {}
	}
	probe := logfetch.NewRequest(fetch.IsolationLevel, checkBytes)
	probe.Version, probe.MaxWaitMillis = fetch.Version, 0
	for _, t := range fetch.Topics {
		for _, one := range t.Partitions {
			if part := s.p.partAt(place{t.Topic, t.TopicID, one.Partition}); selects(hit, part) {
				logfetch.Add(probe, part.Topic, t.TopicID, one.Partition, -1, one.FetchOffset, checkBytes)
			}
		}
	}
	mayHaveOthers, checked := fetch.SessionEpoch > 0 && hit.Rule.Match.Partition == nil, hit.HoldBack()
	return func() {
		defer checked()
		content := s.contentOf(probe)
		if content == commits.NoRecords && mayHaveOthers {
			content = commits.PartlyChecked
		}
		s.p.seeContent(hit, content)
	}
}

// contentOf sends a Fetch to the session's broker, on a connection of its own.
func (s *session) contentOf(probe *kmsg.FetchRequest) commits.Content {
	ctx, cancel := context.WithTimeout(s.p.ctx, checkTime)
	defer cancel()
	response, err := send[*kmsg.FetchResponse](ctx, s.p, s.p.upstreamOf(s.node), probe)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err == nil && slices.Contains(ErrorCodes(response), kerr.TopicAuthorizationFailed.Message) {
		err = kerr.TopicAuthorizationFailed // the client may have other permissions
	}
	if err != nil {
		s.p.logger.Info("could not check whether a Fetch would have got records", "node", s.node, "error", err)
		return commits.Unchecked
	}
	if delivered, _ := s.p.deliveredParts(response); len(delivered) > 0 {
		return commits.Work
	}
	return commits.NoRecords
}

// upstreamOf returns the address of a broker, or "" if it is not known.
func (p *Proxy) upstreamOf(id int32) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.nodes[id]; n != nil {
		return n.upstream
	}
	return ""
}
