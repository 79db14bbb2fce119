package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/protocol"
)

// An Overview lists the topics, groups and subjects of a cluster, each sorted by name. Numbers that are not known are -1.
type Overview struct {
	Run       string            `json:"run"` // as in the State
	Topics    []TopicOverview   `json:"topics"`
	Groups    []GroupOverview   `json:"groups"`
	Subjects  []SubjectOverview `json:"subjects"`
	AllGroups bool              `json:"all_groups"` // false: some groups may be missing, because of a broker or a permission
	Registry  string            `json:"registry"`   // "ok", "none" if no schema registry is configured, or "failed"
	Changes   bool              `json:"changes"`    // the console may change topics, records and offsets
	Problems  bool              `json:"problems"`   // /api/problems is served
	Warnings  []string          `json:"warnings"`   // failed queries, with their errors
}

// A notFound is the error for a name that does not exist.
type notFound struct{ error }

// A badRequest is the error for a missing or malformed parameter.
type badRequest struct{ error }

func (s *Server) handleOverview() {
	s.mux.HandleFunc("GET /api/overview", serveJSON(s.overview))
	s.mux.HandleFunc("GET /api/topic", serveJSON(s.topicOverview))
	s.mux.HandleFunc("GET /api/group", serveJSON(s.groupOverview))
	s.mux.HandleFunc("GET /api/subject", serveJSON(s.subjectOverview))
	s.mux.HandleFunc("GET /api/history", serveJSON(s.history))
}

// serveJSON returns a handler that responds with the result of get as JSON. An error becomes 404 for notFound, 400 for
// badRequest, 503 for errNoBroker, and otherwise 502.
func serveJSON(get func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result, err := get(r)
		switch {
		case errors.As(err, new(notFound)):
			fail(w, http.StatusNotFound, err.Error())
		case errors.As(err, new(badRequest)):
			fail(w, http.StatusBadRequest, err.Error())
		case errors.Is(err, errNoBroker):
			fail(w, http.StatusServiceUnavailable, err.Error())
		case err != nil:
			fail(w, http.StatusBadGateway, err.Error())
		default:
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(result) // the client has gone if this fails
		}
	}
}

func requiredParameter(r *http.Request, name string) (string, error) {
	if !r.URL.Query().Has(name) {
		return "", badRequest{fmt.Errorf("%s is missing: add ?%[1]s=orders", name)}
	}
	return r.URL.Query().Get(name), nil
}

func (s *Server) overview(r *http.Request) (any, error) {
	switch r.URL.Query().Get("fresh") {
	case "true":
		s.changes.Add(1)
	case "", "false":
	default:
		return nil, badRequest{errors.New("fresh must be true or false")}
	}
	return s.Overview(r.Context())
}

// Overview returns the topics, groups and subjects of the cluster, as GET /api/overview does.
func (s *Server) Overview(ctx context.Context) (*Overview, error) {
	found, err := s.survey(ctx, nil)
	if err != nil {
		return nil, err
	}
	o := &Overview{
		Run:    s.run,
		Topics: make([]TopicOverview, len(found.topics)), Groups: make([]GroupOverview, len(found.groups)),
		Subjects: found.subjects.all, Registry: found.subjects.status, AllGroups: found.allGroups,
		Changes: s.cfg.Records != nil, Problems: s.cfg.Problems != nil, Warnings: append([]string{}, found.warnings...),
	}
	if err := found.subjects.err; err != nil {
		o.Warnings = append(o.Warnings, "schemas: "+err.Error())
	}
	for i, t := range found.topics {
		t.Logs = nil
		o.Topics[i] = t
	}
	for i, g := range found.groups {
		g.Clients, g.Offsets = nil, nil
		o.Groups[i] = g
	}
	return o, nil
}

// topicWithGroups returns a topic with its partitions and groups, but without settings.
func (s *Server) topicWithGroups(ctx context.Context, name string) (*TopicOverview, error) {
	found, err := s.survey(ctx, func(v *survey) bool { return v.topic(name) != nil })
	if err != nil {
		return nil, err
	}
	if found.topic(name) == nil {
		return nil, notFound{fmt.Errorf("topic %s does not exist, or the console has no permission to describe it", name)}
	}
	t := *found.topic(name)
	t.AllGroups = found.allGroups
	for _, g := range found.groups {
		var here []GroupPartition
		for _, o := range g.Offsets {
			if o.Topic == name {
				here = append(here, o)
			}
		}
		if len(here) > 0 || g.Error != "" {
			g.Clients, g.Offsets = nil, here
			summarizeGroup(&g)
			t.Groups = append(t.Groups, g)
		}
	}
	return &t, nil
}

func (s *Server) topicOverview(r *http.Request) (any, error) {
	name, err := requiredParameter(r, "name")
	if err != nil {
		return nil, err
	}
	t, err := s.topicWithGroups(r.Context(), name)
	if err != nil {
		return nil, err
	}
	if t.Settings, err = s.settings(r.Context(), name); err != nil {
		t.Warnings = append(t.Warnings, "settings: "+err.Error())
	}
	if slices.ContainsFunc(t.Logs, func(l LogOverview) bool { return len(l.Replicas) == 2 }) {
		if t.TwoReplicas, err = s.showsOncelog(r.Context()); err != nil {
			t.Warnings = append(t.Warnings, "whether two replicas survive a failure: "+err.Error())
		}
	}
	return t, nil
}

// showsOncelog reports whether the brokers run in this process or list their pages, which only oncelog does.
func (s *Server) showsOncelog(ctx context.Context) (bool, error) {
	if s.cfg.Inside != nil {
		return true, nil
	}
	response, err := s.askAnyNode(ctx, pagelookup.Request())
	if err != nil {
		return false, err
	}
	_, listed, err := pagelookup.OfBroker.Read(response.(*kmsg.ApiVersionsResponse))
	return listed, err
}

// askAnyNode sends a request to a broker that is likely to respond.
func (s *Server) askAnyNode(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	if err := s.lockView(ctx); err != nil {
		return nil, err
	}
	defer s.viewMu.Unlock()
	if err := s.connectSurveyor(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, surveyStepTime)
	defer cancel()
	return s.surveyor.anyNode().Request(ctx, request)
}

// settings returns the configuration of a topic, sorted by name, with the settings that the topic overrides first.
func (s *Server) settings(ctx context.Context, topic string) (all []Setting, err error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	resource := protocol.Append(&request.Resources)
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	response, err := s.askAnyNode(ctx, request)
	if err != nil {
		return nil, err
	}
	var defaults []Setting
	for _, r := range response.(*kmsg.DescribeConfigsResponse).Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		slices.SortFunc(r.Configs, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return cmp.Compare(a.Name, b.Name) })
		for _, c := range r.Configs {
			changed := c.Source == kmsg.ConfigSourceDynamicTopicConfig
			if one := (Setting{Name: c.Name, Value: protocol.ValueOr(c.Value, ""), Changed: changed}); changed {
				all = append(all, one)
			} else {
				defaults = append(defaults, one)
			}
		}
	}
	return append(all, defaults...), nil
}

func (s *Server) groupOverview(r *http.Request) (any, error) {
	name, err := requiredParameter(r, "name")
	if err != nil {
		return nil, err
	}
	found, err := s.survey(r.Context(), func(v *survey) bool { return v.group(name) != nil })
	switch {
	case err != nil:
		return nil, err
	case found.group(name) != nil:
		return found.group(name), nil
	case !found.allGroups:
		return nil, fmt.Errorf("group %s was not found, but the console cannot list all groups", name)
	}
	return nil, notFound{fmt.Errorf("group %s does not exist, or the console has no permission to describe it", name)}
}

func (s *Server) history(r *http.Request) (any, error) {
	if s.cfg.History == nil {
		return nil, notFound{errors.New("this server does not explain records")}
	}
	name, err := requiredParameter(r, "topic")
	if err != nil {
		return nil, err
	}
	partition, badPartition := strconv.ParseUint(r.URL.Query().Get("partition"), 10, 31)
	offset, badOffset := strconv.ParseUint(r.URL.Query().Get("offset"), 10, 62)
	if badPartition != nil || badOffset != nil {
		return nil, badRequest{errors.New("partition and offset must be numbers from 0 on, such as &partition=0&offset=6")}
	}
	copies := cmp.Or(r.URL.Query().Get("copies"), "true")
	if copies != "true" && copies != "false" {
		return nil, badRequest{errors.New("copies must be true or false")}
	}
	t, err := s.topicWithGroups(r.Context(), name)
	if err != nil {
		return nil, err
	}
	history, err := s.cfg.History(r.Context(), t, int32(partition), int64(offset), copies == "true")
	if history == nil && err == nil {
		return nil, notFound{fmt.Errorf("%s-%d has no record at offset %d", name, partition, offset)}
	}
	return history, err
}
