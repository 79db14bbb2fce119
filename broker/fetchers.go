package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file connects requests to package fetching, which finds out whether the members of a group fetch.

// track records the partitions of a Fetch in the broker's fetch tracker, once they have been checked. It reports
// whether records are withheld for any of them: after a cluster reset, which deletes all topics and groups, a former
// group member would otherwise read the new topic from its old offset, and then again once it has rejoined.
func (r *fetchReply) track(ctx context.Context, maxWait time.Duration) (holds bool) {
	if r.conn == nil {
		return false
	}
	r.tracked = r.b.fetches.fetchers.Begin(r.conn.ID, r.request.ClientName(), maxWait)
	f := &r.tracked
	defer f.End(len(r.items))
	for i := range r.items {
		if item := &r.items[i]; item.partition != nil {
			item.held = f.Add(item.name(), item.topic.ID, item.isValid())
			holds = holds || item.held
		} else if item.topic != nil {
			f.Leave(item.name())
		}
	}
	return holds && r.releaseRejoined(ctx, f)
}

// releaseRejoined stops withholding records from a consumer for those partitions whose group it has rejoined since the
// cluster was reset (all topics and groups deleted). It reports whether any partitions are still withheld.
func (r *fetchReply) releaseRejoined(ctx context.Context, f *fetching.Fetch) (holds bool) {
	evidence, err := new(fetching.Evidence), error(nil)
	clients := map[string]bool{f.Client: true}
	mayBeFirst := slices.ContainsFunc(r.b.fetches.fetchers.Balances(clients), func(b fetching.Balance) bool { return b.Unfetched > 0 })
	if !f.New || mayBeFirst || len(r.b.peers()) > 0 { // with a single broker, a consumer keeps its connection
		evidence, err = r.b.fetchEvidence(ctx, clients)
	}
	if err != nil { // usually the coordinators are still loading; the next fetch retries
		r.b.logger.Debug("cannot find out whether a consumer has rejoined since the reset", "client", f.Client, "error", err)
	}
	for i := range r.items {
		item := &r.items[i]
		if item.held && (evidence.IsNewReader(f, item.name()) || err == nil && evidence.MayRelease(f, item.name())) {
			f.Release(item.name(), item.isValid())
			item.held = false
		}
		holds = holds || item.held
	}
	return holds
}

func (i *fetchItem) name() fetching.Partition {
	return fetching.Partition{Topic: i.topic.Name, Index: i.part.key.partition}
}

// isValid reports whether the item has no error and does not diverge, so that the client can keep its position.
func (i *fetchItem) isValid() bool { return i.err == nil && !i.diverging }

// track records in the broker's fetch tracker that this member of a share group fetches the request's partitions.
func (r *shareFetchReply) track(group, member string) {
	if r.request.Conn == nil {
		return
	}
	f := r.b.fetches.fetchers.Begin(r.request.Conn.ID, r.request.ClientName(), 0)
	f.Group, f.Member = group, member
	set := r.b.topics.load()
	for i := range r.items {
		item := &r.items[i]
		if t := set.ids[item.part.Topic]; t != nil && t.has(item.part.Partition) && item.missing == nil {
			f.Add(fetching.Partition{Topic: t.Name, Index: item.part.Partition}, t.ID, true)
		}
	}
	f.End(len(r.items))
}

// noteMemberChange records in the broker's fetch tracker that the client of a request joins or leaves a group, or that
// its partitions change.
func (b *core) noteMemberChange(ctx context.Context) {
	b.fetches.fetchers.NoteChange(protocol.RequestFrom(ctx).ClientName())
}

// noteMember records that the connection of the request in ctx acts as a member of a consumer group. If the request
// joined the group, joined is its arrival time, and otherwise zero. It does nothing unless cluster resets
// (oncelog.reset.enable) are allowed.
func (b *core) noteMember(ctx context.Context, group, member string, joined fetching.Stamp) {
	if r := protocol.RequestFrom(ctx); r.Conn != nil && b.ResetAllowed() {
		b.fetches.fetchers.NoteMember(r.Conn.ID, r.ClientName(), group, member, joined)
	}
}

// checkCommitter returns UNKNOWN_MEMBER_ID for an offset commit without a generation from a former member that has not
// rejoined since a cluster reset deleted all topics and groups. Its positions belong to deleted topics, and the
// coordinator would mistake it for a consumer that uses assign(). A commit with a generation is recorded as a member's
// request.
func (b *core) checkCommitter(ctx context.Context, req *kmsg.OffsetCommitRequest) error {
	if req.Generation >= 0 {
		b.noteMember(ctx, req.Group, req.MemberID, fetching.Stamp{})
	} else if conn := protocol.RequestFrom(ctx).Conn; conn != nil && b.fetches.fetchers.IsFormerMember(conn.ID, req.Group) {
		return kerr.UnknownMemberID
	}
	return nil
}

// noteReset notifies the fetch tracker if the metadata change from old to image was a cluster reset, which is the only
// change that deletes __consumer_offsets while clients are connected. It is called before requests see the new image.
func (b *core) noteReset(old *topicSet, image *cluster.Image) {
	if !old.settings.ResetEnabled {
		return
	}
	deleted := false
	if was := old.names[offsetsTopic]; was != nil {
		_, exists := image.TopicByID(was.ID)
		deleted = !exists
	} else if old.image.ClusterID == "" { // this broker was down during the reset
		deleted = slices.ContainsFunc(image.DeadTopics(), func(t cluster.DeadTopic) bool { return t.Name == offsetsTopic })
	}
	if deleted {
		b.fetches.fetchers.NoteReset()
	}
}

// reportFetchers adds the members that do not fetch their partitions, or the sessions of all, to a DescribeGroups
// response, if a tagged field of the request asks for them.
func (b *core) reportFetchers(ctx context.Context, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	if len(req.Groups) != 1 || !fetching.IsAsked(&req.UnknownTags) {
		return
	}
	var report fetching.Report
	var err error
	if fetching.AsksSessions(req) {
		report.Sessions, err = b.sessionsOf(ctx, req.Groups[0])
	} else {
		report.Members, err = b.laggingMembers(ctx, req.Groups[0])
	}
	if err != nil {
		report.Error = err.Error()
	}
	fetching.Respond(&resp.UnknownTags, report)
}

func (b *core) sessionsOf(ctx context.Context, group string) (map[string]fetching.Session, error) {
	members, err := b.groups.ClaimsOfGroup(ctx, group)
	sessions := map[string]fetching.Session{}
	for _, m := range members {
		sessions[m.Member] = m.Session
	}
	return sessions, err
}

func (b *core) laggingMembers(ctx context.Context, group string) (lagging []fetching.Lagging, err error) {
	members, err := b.groups.ClaimsOfGroup(ctx, group)
	if err != nil {
		return nil, err
	}
	clients := map[string]bool{}
	for _, m := range members {
		clients[m.Client] = true
	}
	evidence, err := b.fetchEvidence(ctx, clients)
	if err != nil {
		return nil, err
	}
	permissions := b.permissionsOf(ctx)
	for _, m := range members {
		one := fetching.Lagging{Member: m.Member, Client: m.Client}
		for _, p := range m.Partitions {
			verdict := evidence.Judge(m, p)
			if verdict == fetching.Fetches {
				continue
			}
			if one.Verdict != fetching.Polling {
				one.Verdict = verdict
			}
			if permissions.May(acl.Describe, acl.Topic, p.Topic) {
				one.Partitions = append(one.Partitions, p)
			}
		}
		if one.Verdict != "" {
			lagging = append(lagging, one)
		}
	}
	return lagging, b.endPolls(ctx, lagging)
}

// endPolls ends, on all running brokers, the waiting Fetch requests of those lagging group members whose verdict is
// Polling, so that their next request shows whether they fetch their assigned partitions.
//
// An early, empty response is valid. Counting the old poll could count a member that has left.
func (b *core) endPolls(ctx context.Context, lagging []fetching.Lagging) error {
	request := fetchersRequest{Clients: map[string]bool{}, EndPolls: true}
	for _, m := range lagging {
		if m.Verdict == fetching.Polling {
			request.Clients[m.Client] = true
		}
	}
	if len(request.Clients) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	errs := gather(slices.Values(append(b.heardPeers(), b.nodeID())), func(node int32) (error, bool) {
		_, err := b.fetchersOf(ctx, node, request)
		return err, err != nil
	})
	return errors.Join(slices.Collect(maps.Values(errs))...)
}

// A fetchersRequest is a call between brokers about some client ids. With EndPolls it ends their long polls, with
// Streams it returns their fetch streams, and otherwise it returns their claims and changes.
type fetchersRequest struct {
	Clients  map[string]bool `json:"clients"`
	Streams  bool            `json:"streams,omitempty"`
	EndPolls bool            `json:"endPolls,omitempty"`
}

type fetchersResponse struct {
	View  fetching.View   `json:"view"`
	Error kafkaerr.Remote `json:"error"`
}

// fetchEvidence collects from all running brokers which partitions the given client ids fetch and which they are
// assigned. It requests the fetches first, so that the group member behind each fetch is among the assignments, or its
// departure among the membership changes. On error, it also returns the partial result.
func (b *core) fetchEvidence(ctx context.Context, clients map[string]bool) (*fetching.Evidence, error) {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	type result struct {
		view           fetching.View
		sent, received fetching.Stamp
		err            error
	}
	all := fetching.View{Now: fetching.Now()}
	for _, request := range []fetchersRequest{{Clients: clients, Streams: true}, {Clients: clients}} {
		results := gather(slices.Values(append(b.heardPeers(), b.nodeID())), func(node int32) (result, bool) {
			sent := fetching.Now()
			view, err := b.fetchersOf(ctx, node, request)
			return result{view, sent, fetching.Now(), err}, true
		})
		for _, node := range slices.Sorted(maps.Keys(results)) {
			r := results[node]
			if r.err != nil {
				return fetching.NewEvidence(all), fmt.Errorf("broker %d: %w", node, r.err)
			}
			all.Merge(r.view, r.sent, r.received)
		}
	}
	return fetching.NewEvidence(all), nil
}

func (b *core) fetchersOf(ctx context.Context, node int32, r fetchersRequest) (fetching.View, error) {
	if node == b.nodeID() {
		return b.localFetchers(ctx, r)
	}
	response, err := b.askPeer[fetchersResponse](ctx, node, peerFetchers, r)
	return response.View, errors.Join(err, response.Error.Err(node))
}

func (b *core) localFetchers(ctx context.Context, r fetchersRequest) (view fetching.View, err error) {
	view.Now = fetching.Now()
	if r.EndPolls {
		b.fetches.fetchers.EndPolls(r.Clients)
		return view, nil
	}
	if r.Streams {
		view.Balances = b.fetches.fetchers.Balances(r.Clients)
		view.Streams = slices.DeleteFunc(b.fetches.fetchers.Streams(r.Clients), b.awaitsShareStart)
		for i, s := range view.Streams {
			_, exists := b.image().TopicByID(s.TopicID)
			view.Streams[i].Deleted = !exists
		}
		return view, nil
	}
	view.Claims, err = b.groups.ClaimsOfClients(ctx, r.Clients)
	view.Changed, view.Survivors = b.fetches.fetchers.Changes(r.Clients), b.fetches.fetchers.Survivors(r.Clients)
	return view, err
}

// awaitsShareStart reports whether s, a client's fetching of one partition, belongs to a share group whose start offset
// there is not chosen yet.
func (b *core) awaitsShareStart(s fetching.Stream) bool {
	if s.Group == "" {
		return false
	}
	_, _, started := b.shares.Records(delivery.Key{Group: s.Group, Topic: s.TopicID, Partition: s.Index})
	return !started
}
