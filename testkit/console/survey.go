package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/apiname"
)

const (
	// surveyAge is how long a survey is reused.
	surveyAge = time.Second
	// surveyStepTime bounds each step of a survey: the groups, the logs and their ends.
	surveyStepTime = 3 * time.Second
	// maxSurveyPartitions and maxSurveyGroups bound a survey. The limit on groups is for each broker.
	maxSurveyPartitions, maxSurveyGroups = 20_000, 5000
	// maxGroupPartitions bounds the partitions of all groups together.
	maxGroupPartitions = 200_000
)

// A survey is the source of the Overview and of the details of topics and groups. Unlike a State it has no batches, so it can
// cover a large cluster. It does not change once it is complete.
type survey struct {
	began, ended time.Time
	changes      uint64 // Server.changes when it began
	topics       []TopicOverview
	groups       []GroupOverview
	subjects     subjectList
	allGroups    bool
	warnings     []string
}

// A surveyor is a view with the limits of a survey, and the newest survey.
type surveyor struct {
	*view
	newest *survey
}

func (v *survey) topic(name string) *TopicOverview {
	if i, ok := slices.BinarySearchFunc(v.topics, name, func(t TopicOverview, name string) int { return cmp.Compare(t.Name, name) }); ok {
		return &v.topics[i]
	}
	return nil
}

func (v *survey) group(name string) *GroupOverview {
	if i, ok := slices.BinarySearchFunc(v.groups, name, func(g GroupOverview, name string) int { return cmp.Compare(g.Name, name) }); ok {
		return &v.groups[i]
	}
	return nil
}

// connectSurveyor connects to the cluster if necessary, and creates s.surveyor, which collects and caches the overview
// of all topics and groups. The caller must hold viewMu.
func (s *Server) connectSurveyor() error {
	if err := s.connect(); err != nil {
		return err
	}
	if s.surveyor == nil {
		s.surveyor = &surveyor{view: newView(s.view.client, &s.cfg, s.ledgers)}
		s.surveyor.limits = limits{maxSurveyPartitions, maxSurveyGroups}
	}
	return nil
}

// survey returns a recent snapshot of the cluster's topics, groups and schema subjects, from the cache if possible. If
// contains is not nil and returns false for the cached one, it returns one that was begun after the call, because the
// caller looks for a name that may be new.
func (s *Server) survey(ctx context.Context, contains func(*survey) bool) (*survey, error) {
	if s.cfg.allSilent() {
		return nil, errNoBroker
	}
	called := time.Now()
	if err := s.lockView(ctx); err != nil {
		return nil, err
	}
	defer s.viewMu.Unlock()
	if err := s.connectSurveyor(); err != nil {
		return nil, err
	}
	next := &survey{began: time.Now(), changes: s.changes.Load()}
	if last := s.surveyor.newest; last != nil && last.changes == next.changes {
		if time.Since(last.ended) < surveyAge && (contains == nil || contains(last) || last.began.After(called)) {
			return last, nil
		}
		next.subjects = last.subjects
	}
	var registry sync.WaitGroup
	if time.Since(next.subjects.at) >= subjectsAge {
		registry.Go(func() { next.subjects = s.listSubjects(s.ctx) })
	}
	err := s.surveyor.fill(s.ctx, next) // not ctx: other clients may wait for the same survey
	registry.Wait()
	if err != nil {
		return nil, fmt.Errorf("the cluster did not respond: %w", err)
	}
	next.ended = time.Now()
	s.surveyor.newest = next
	return next, nil
}

// fill queries the brokers, and stores their topics and groups in into. It queries groups before logs, so that an
// offset beyond the end of its log is never the result of a race.
func (v *surveyor) fill(ctx context.Context, into *survey) error {
	first, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	metadata, err := v.metadata(first)
	if err != nil {
		return err
	}
	state := new(State)
	nodes := v.nodes(metadata)
	logs := map[TopicAndPart]*led{}
	for _, l := range v.layOut(state, metadata, nodes, nil) {
		l.internal = true // the survey does not decode records
		logs[TopicAndPart{Topic: l.topic, Partition: l.partition}] = l
	}
	for _, n := range nodes {
		if n.silent = !v.mayRespond(n.id); n.silent {
			n.failed = append(n.failed, fmt.Errorf("it is %s", v.cfg.Inside.State(n.id)))
		}
	}
	queryAll(ctx, nodes, func(n *node) []queryStep { return []queryStep{{"groups", n.queryGroups}} })
	queryAll(ctx, nodes, func(n *node) []queryStep { return []queryStep{{"offsets", n.queryOffsets}, {"sizes", n.querySizes}} })
	for _, n := range nodes {
		state.Groups = append(state.Groups, n.groups...)
	}
	if v.cfg.Inside != nil {
		v.addShareDeliveries(state)
		queryAll(ctx, nodes, func(n *node) []queryStep { return []queryStep{{"counts", n.countRecords}} })
	}
	wanted := shortLags(state.Groups, logs)
	queryAll(ctx, nodes, func(n *node) []queryStep {
		return []queryStep{{"the ends of logs", func(ctx context.Context) error { return n.queryEnds(ctx, wanted) }}}
	})
	into.warnings, into.allGroups = state.Warnings, true
	v.noteNodes(into, nodes)
	into.addTopics(state.Topics, logs)
	into.addGroups(state.Groups, logs)
	return nil
}

// queryAll runs the queries that steps returns for each broker in nodes that still responds, concurrently across
// brokers, and waits for them.
func queryAll(ctx context.Context, nodes []*node, steps func(*node) []queryStep) {
	var all sync.WaitGroup
	for _, n := range nodes {
		if !n.silent {
			all.Go(func() { n.queryEach(ctx, surveyStepTime, steps(n)) })
		}
	}
	all.Wait()
}

// noteNodes records in v.up the brokers that have responded, and adds all brokers' errors to the warnings of into.
func (v *surveyor) noteNodes(into *survey, nodes []*node) {
	v.up = nil
	for _, n := range nodes {
		if !n.silent {
			v.up = append(v.up, n.id)
		}
		into.allGroups = into.allGroups && n.allGroups
		for _, err := range n.failed {
			into.warnings = append(into.warnings, apiname.InErrorText(fmt.Sprintf("broker %d: %v", n.id, err)))
		}
	}
}

// querySizes sends DescribeLogDirs, and stores the size of each log that the broker leads.
func (n *node) querySizes(ctx context.Context) error {
	response, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, n) // no topics means all
	if err != nil {
		return err
	}
	if response.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
		n.allGroups = false // without this permission, ListGroups silently leaves out the groups that the user may not describe
	}
	for _, dir := range response.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if l := n.find(t.Topic, p.Partition); l != nil && !p.IsFuture {
					l.size = p.Size
				}
			}
		}
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

// known reports whether the leader has returned the start and the end of the log. l may be nil.
func (l *led) known() bool { return l != nil && l.LogStartOffset >= 0 && l.HighWatermark >= 0 }

func (v *survey) addTopics(topics []Topic, logs map[TopicAndPart]*led) {
	var unknown []*led
	for _, t := range topics {
		one := TopicOverview{Name: t.Name, ID: t.ID, Internal: t.Internal || t.Name == "_schemas", Partitions: len(t.Partitions) + t.Omitted}
		if t.Omitted > 0 {
			one.Records, one.Count, one.Bytes = -1, -1, -1
		}
		for _, p := range t.Partitions {
			l := logs[TopicAndPart{Topic: t.Name, Partition: p.Partition}]
			records := max(p.HighWatermark-p.LogStartOffset, 0)
			if !l.known() {
				records, unknown = -1, append(unknown, l)
			}
			one.Records, one.Bytes = addKnown(one.Records, records), addKnown(one.Bytes, l.size)
			one.Count = addKnown(one.Count, l.exactCount())
			one.Logs = append(one.Logs, LogOverview{
				Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR,
				Start: p.LogStartOffset, Stable: p.LastStableOffset, End: p.HighWatermark, Bytes: l.size,
			})
			if t.Name == "__consumer_offsets" && !l.known() {
				v.allGroups = false // the metadata leaves out a coordinator that is down
			}
		}
		v.topics = append(v.topics, one)
	}
	if len(unknown) > 0 {
		l := unknown[0]
		why := "its leader is not available"
		if l.err != nil {
			why = apiname.InErrorText(l.err.Error())
		}
		v.warnings = append(v.warnings, fmt.Sprintf("partitions without known offsets: %d; %s-%d: %s", len(unknown), l.topic, l.partition, why))
	}
}

// addKnown returns a + b, or -1 if either is negative, which means unknown.
func addKnown(a, b int64) int64 {
	if a < 0 || b < 0 {
		return -1
	}
	return a + b
}
